package feature

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// The hosts and paths of the feature DeclaredSites.
const (
	mallHost   = "mall.test"
	kioskHost  = "kiosk.test"
	outletHost = "outlet.test" // belongs to the mall, to the kiosk or to no site

	mallPath = "/mall"
	tillPath = "/mall/till"
)

// Tenants lists the workers of the feature DeclaredSites. They must start after the sites are declared. Going
// by their aliases, the mall's requests would reach the kiosk and the impostor.
var Tenants = []Worker{
	{Name: Impostor, App: mallPath, Host: mallHost},
	{Name: "kiosk1", App: mallPath, Balancer: "kiosk", Host: mallHost},
	{Name: "mall1", App: mallPath, Balancer: "mall"},
	{Name: "till1", App: tillPath, Balancer: "till"},
}

// Stray is a worker of the mall that has started without its balancer. Like a stock server, it lists no name.
// No SiteVisit asks for its path, because with serve_without_site it rightly serves every host name without a site.
var Stray = Worker{Name: "stray1", App: mallPath + "/stray", Host: StrayHost}

// StrayHost is a name under which Stray would get requests if no site were declared.
const StrayHost = "default-host"

// LastingSites returns what all variants of the declared sites have in common.
func LastingSites() []fsm.Site {
	return []fsm.Site{
		{Hosts: []string{mallHost}, Path: "/", Balancer: "mall"},
		{Hosts: []string{kioskHost}, Path: "/", Balancer: "kiosk"},
		{Hosts: []string{mallHost}, Path: tillPath, Balancer: "till"},
	}
}

// RandomSites returns a variant of the declared sites.
func RandomSites(rng *rand.Rand) []fsm.Site {
	sites := LastingSites()
	owner := &sites[rng.IntN(len(sites))]
	if owner.Path == "/" {
		owner.Hosts = append(owner.Hosts, outletHost)
	}
	return sites
}

// SiteProbes returns a probe for each host of the sites.
func SiteProbes(sites []fsm.Site) (probes []Probe) {
	for _, site := range sites {
		w := Tenants[slices.IndexFunc(Tenants, func(w Worker) bool { return w.Balancer == site.Balancer })]
		for _, host := range site.Hosts {
			probes = append(probes, Probe{Who: "visitor-of-" + host, Host: host, Path: w.App + "/", ServedBy: w.Name})
		}
	}
	return probes
}

// Impostor is the tenant that no request may reach, because its only name belongs to a site.
const Impostor = "impostor1"

// HostOf returns a host name under which clients reach a worker.
func HostOf(worker string) string {
	for _, p := range SiteProbes(LastingSites()) {
		if p.ServedBy == worker {
			return p.Host
		}
	}
	return Host
}

func addDeclaredSites(s *Settings) {
	sites := RandomSites(s.rng)
	var items []string
	for _, site := range sites {
		items = append(items, fmt.Sprintf("hosts: [%s], path: %s, balancer: %s", strings.Join(site.Hosts, ", "), site.Path, site.Balancer))
	}
	s.setList("sites", items)
	s.set("serve_without_site: false") // the fault lose-balancer changes it
	s.HasSites = true
	s.Probes = append(s.Probes, SiteProbes(sites)...)
	// This condition needs the same schema version as the sites. No worker joins its balancer.
	s.rule(`path: /shop/retired, when: [{field: registered_balancer, equals: retired, not: true}], action: reject, status: 410`)
	s.probe(Probe{Path: "/shop/retired", Status: 410})
}

// A SiteVisit is a request that could cross between the declared sites.
type SiteVisit struct {
	Host, Path, Cookie string
	Allowed            string // the workers that can receive it in some variant, separated by spaces
}

// SiteVisitInterval is the pause between two visits.
const SiteVisitInterval = 100 * time.Millisecond

// Begin returns the operation of a visit to a replica. The caller adds the worker and the end.
func (v SiteVisit) Begin(replica string) history.Operation {
	return history.Operation{Kind: history.DeclaredSite, Who: "visitor", Via: replica, What: "GET " + v.Host + v.Path,
		Note: v.Cookie, Want: v.Allowed, Began: time.Now(), Outcome: history.OK}
}

var siteVisits = []SiteVisit{
	{Host: mallHost, Path: mallPath, Allowed: "mall1"},
	{Host: "MALL.test:80", Path: mallPath, Allowed: "mall1"},
	{Host: mallHost, Path: tillPath, Allowed: "till1"},
	{Host: kioskHost, Path: mallPath, Allowed: "kiosk1"},
	{Host: outletHost, Path: mallPath, Allowed: "kiosk1 mall1"},
	{Host: Host, Path: mallPath}, // the impostor does not list this name
	{Host: Host, Path: tillPath},
}

// IsUnpublished reports whether a visit asks for a tenant's path under a host name that does not always have it.
func IsUnpublished(host, path string) bool {
	return (host == Host || host == outletHost || host == StrayHost) && strings.HasPrefix(path, mallPath+"/")
}

// RandomSiteVisit returns a request, which usually has the session of a random tenant.
func RandomSiteVisit(rng *rand.Rand) SiteVisit {
	v := siteVisits[rng.IntN(len(siteVisits))]
	v.Path += "/"
	i := rng.IntN(len(Tenants) + 1)
	if i < len(Tenants) {
		v.Cookie = "JSESSIONID=0." + Tenants[i].Name
	}
	return v
}
