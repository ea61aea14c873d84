package company

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/route"
)

// The other situations that every run of TestSitesKeepTheirPromise must include.
const (
	checkedHarmlessChange = "a harmless change"
	checkedOldHarm        = "a harmless change beside an old harm"
	checkedLateHarm       = "a registration that causes a harm"
	checkedStray          = "a stray worker is not ready"
	checkedFailure        = "a site fails completely"
	checkedSmallSite      = "the site under a shared host fails completely"
)

const portalHost = "portal.example"

var (
	renamingTeams   = []string{"shop", "blog"}
	sharedBalancers = []string{"web", "web", "web", "apps"}
)

// A campus is one run of TestSitesKeepTheirPromise.
type campus struct {
	*cluster
	model      estate
	random     *rand.Rand
	counts     map[string]int
	lastWorker int
	transcript []string
	violation  *violation // the first
}

// TestSitesKeepTheirPromise checks the safeguards of sites.md:
//
//   - A change is refused exactly if it sends a request to another site, or past an access rule.
//   - The status warns exactly while requests reach another site.
//   - If a site fails completely, the status names it, and is not healthy.
//   - A worker whose requests a site takes is not ready.
func TestSitesKeepTheirPromise(t *testing.T) {
	c := startCluster(t)
	counts := map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+*sequences; seed++ {
		k := campus{cluster: c, random: rand.New(rand.NewPCG(seed, 2)), counts: counts}
		k.play()
		if k.violation == nil {
			continue
		}
		kind := "violation: " + k.violation.rule
		counts[kind]++
		if counts[kind] == 1 {
			t.Errorf("-first-seed %d: %s\n  %s\n%s", seed, k.violation.rule, strings.Join(k.transcript, "\n  "), k.violation.detail)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%8d %s", counts[name], name)
	}
	situations := []string{reachesDefaultHost, reachesOtherSite, escapesRule, coversPartOfSite,
		checkedHarmlessChange, checkedOldHarm, checkedLateHarm, checkedStray, checkedFailure, checkedSmallSite}
	for _, name := range situations {
		if *sequences >= defaultSequences && uint64(counts[name]) < *sequences/25 {
			t.Errorf("%q occurred only %d times", name, counts[name])
		}
	}
}

func (k *campus) play() {
	k.reset(layout{})
	k.model = estate{servers: map[string]server{}, sites: []fsm.Site{
		{Hosts: []string{portalHost}, Path: "/", Balancer: "home"},
		{Hosts: []string{portalHost}, Path: "/wiki", Balancer: "wiki"},
	}}
	k.must(k.applySettings(k.settingsOf(k.model)))
	for _, balancer := range []string{"home", "wiki"} {
		k.start(server{balancer: balancer, vhosts: [][]string{{"localhost"}}})
	}
	for range k.random.IntN(5) {
		k.register()
	}
	steps := []func(){k.register, k.register, k.declare, k.declare, k.addHost, k.addHost, k.replaceHost, k.reorder,
		k.deleteRules, k.addStray, k.disturb}
	for range 14 {
		if k.violation != nil {
			return
		}
		pick(k.random, steps)()
		k.checkStatus()
	}
}

func (k *campus) note(format string, args ...any) {
	k.transcript = append(k.transcript, fmt.Sprintf(format, args...))
}

func (k *campus) fail(rule, format string, args ...any) {
	if k.violation == nil {
		k.violation = &violation{rule: rule, detail: fmt.Sprintf(format, args...)}
	}
}

func (k *campus) settingsOf(e estate) *fsm.Settings {
	s := *k.state().Settings()
	s.Sites = e.clone().sites
	s.Rules = []fsm.Rule{{Hosts: []string{portalHost}, PathPrefix: "/wiki", ReplacePrefix: "/"}}
	for _, host := range e.redirected {
		s.Rules = append(s.Rules, fsm.Rule{Hosts: []string{host}, PathPrefix: "/", Action: "redirect", To: "https://moved.example/"})
	}
	for _, host := range e.renamed {
		changes := fsm.HeaderChanges{Set: []fsm.Header{{Name: "Host", Value: teamOf(host) + ".example"}}}
		s.Rules = append(s.Rules, fsm.Rule{Hosts: []string{host}, PathPrefix: "/", RequestHeaders: changes})
	}
	if len(e.restricted) > 0 {
		s.Rules = append(s.Rules, fsm.Rule{Hosts: slices.Clone(e.restricted), PathPrefix: adminPath, AllowClients: []string{"10.0.0.0/8"}})
	}
	return &s
}

func namesOf(team string) []string {
	return []string{team + ".example", "www." + team + ".example", "new." + team + ".example"}
}

// start registers a worker, and returns its route.
func (k *campus) start(s server) string {
	k.lastWorker++
	name := fmt.Sprintf("%s-%d", s.balancer, k.lastWorker)
	k.note("%s registers %v", name, s.vhosts)
	k.startWorker(name, s.vhosts[0]...)
	for _, aliases := range s.vhosts[1:] {
		k.send(name, fsm.Command{Op: fsm.OpEnable, Aliases: aliases, Contexts: []fsm.Path{"/"}})
	}
	k.model.servers[name] = s
	k.model.noteSiteVHosts()
	return name
}

// register starts a worker without aliases, with those of one team, or with several virtual hosts.
func (k *campus) register() {
	aliasesOf := func(team string) []string { return namesOf(team)[:1+k.random.IntN(2)] }
	vhosts := pick(k.random, [][][]string{
		{{"localhost"}},
		{aliasesOf("shop")},
		{aliasesOf("blog")},
		{append(aliasesOf("blog"), "localhost")},
		{{"localhost"}, aliasesOf("shop")},
		{{"localhost"}, aliasesOf("shop"), aliasesOf("blog")},
		{append(aliasesOf("blog"), "localhost"), aliasesOf("shop")},
		{append(aliasesOf("blog"), "localhost"), {"tool.example"}},
	})
	known := len(k.model.misdeliveries())
	k.start(server{balancer: pick(k.random, sharedBalancers), vhosts: vhosts})
	if len(k.model.misdeliveries()) > known {
		k.counts[checkedLateHarm]++
	}
}

// addStray starts a worker that has the alias of a site, but not its balancer.
func (k *campus) addStray() {
	site := k.model.siteOf(pick(k.random, renamingTeams))
	if site == nil {
		return
	}
	name := k.start(server{balancer: "stray", vhosts: [][]string{site.Hosts[:1]}})
	k.counts[checkedStray]++
	output, err := k.run("release " + name + " --timeout 1ns --wait-for " + site.Hosts[0] + "/")
	if err == nil || !strings.Contains(err.Error(), "not ready") {
		k.fail("a stray worker is ready", "%s%v", output, err)
	}
}

// disturb breaks a worker, takes it down, or stops it.
func (k *campus) disturb() {
	names := slices.Sorted(maps.Keys(k.model.servers))
	if len(names) == 0 {
		return
	}
	name := pick(k.random, names)
	s := k.model.servers[name]
	switch k.random.IntN(3) {
	case 0:
		k.note("%s responds with 500", name)
		s.isBroken = true
		k.model.servers[name] = s
	case 1:
		k.note("%s is down", name)
		k.send(name, fsm.Command{Op: fsm.OpStatus, Load: -1})
		s.isDown = true
		k.model.servers[name] = s
	default:
		k.note("%s stops", name)
		k.stopWorker(name)
		delete(k.model.servers, name)
	}
}

func (k *campus) declare() {
	team := pick(k.random, renamingTeams)
	if k.model.siteOf(team) != nil {
		return
	}
	next := k.model.clone()
	hosts := namesOf(team)[:1+k.random.IntN(2)]
	next.sites = append(next.sites, fsm.Site{Hosts: hosts, Path: "/", Balancer: pick(k.random, sharedBalancers)})
	if oneIn(k.random, 2) {
		next.restricted = append(next.restricted, hosts...)
	}
	k.change(next, true)
}

func (k *campus) addHost()     { k.editHosts(false) }
func (k *campus) replaceHost() { k.editHosts(true) }

// editHosts gives a site a new name, and sometimes takes a way out.
func (k *campus) editHosts(replacesFirst bool) {
	team := pick(k.random, renamingTeams)
	host := pick(k.random, namesOf(team))
	next := k.model.clone()
	site := next.siteOf(team)
	if site == nil || slices.Contains(site.Hosts, host) {
		return
	}
	if replacesFirst {
		next.redirected = append(next.redirected, site.Hosts[0])
		site.Hosts[0] = host
	} else {
		site.Hosts = append(site.Hosts, host)
	}
	switch k.random.IntN(7) {
	case 0:
		next.restricted = append(next.restricted, host)
	case 1:
		next.restricted = nil
	case 2:
		next.redirected = append(next.redirected, host)
	case 3:
		next.renamed = append(next.renamed, host)
	}
	isAliasElsewhere := false
	for _, s := range next.servers {
		isAliasElsewhere = isAliasElsewhere || (s.balancer != site.Balancer && s.hasAnyAlias(host))
	}
	k.change(next, replacesFirst || isAliasElsewhere)
}

func (k *campus) reorder() {
	next := k.model.clone()
	slices.Reverse(next.sites)
	for _, site := range next.sites {
		slices.Reverse(site.Hosts)
	}
	k.change(next, false)
}

// deleteRules deletes the rules that redirect a host or set its Host header.
func (k *campus) deleteRules() {
	next := k.model.clone()
	next.redirected = nil
	next.renamed = nil
	k.change(next, false)
}

// change applies the settings of next. After a refusal, the operator gives up or forces them. With
// mayLoseClients, the change can also be refused because it takes an application from its clients.
func (k *campus) change(next estate, mayLoseClients bool) {
	k.note("apply %v, restricted %v, redirected %v, Host set for %v", next.sites, next.restricted, next.redirected, next.renamed)
	next.noteSiteVHosts()
	harms := k.model.harmsOfChange(next)
	settings := k.settingsOf(next)
	refusal := k.requestSettings(settings, false)
	isForImpact := strings.Contains(refusal, "clients would no longer reach")
	for _, h := range harms {
		k.counts[h.kind]++
		if refusal == "" || isForImpact {
			k.fail("not refused: "+h.kind, "%v; response: %s", h, refusal)
		}
	}
	if len(harms) == 0 {
		k.counts[checkedHarmlessChange]++
		if len(next.misdeliveries()) > 0 {
			k.counts[checkedOldHarm]++
		}
		if refusal != "" && !(isForImpact && mayLoseClients) {
			k.fail("a harmless change is refused", "%s", refusal)
		}
	}
	if refusal != "" {
		if oneIn(k.random, 3) {
			k.note("the change is refused")
			return
		}
		k.note("the change is refused, and then forced")
		if refusal = k.requestSettings(settings, true); refusal != "" {
			k.fail("a forced change is refused", "%s", refusal)
		}
	}
	k.model = next
}

// visitSites returns a replica's counts of a minute's requests. The home page has most of them.
func (k *campus) visitSites() (list []errorrate.Application) {
	counts := map[appid.ID]errorrate.Application{}
	for _, site := range k.model.sites {
		requests := uint64(20)
		if site.Balancer == "home" {
			requests = 1000
		}
		path, _ := route.ParsePath(strings.TrimSuffix(site.Path, "/")+"/page", route.PathOptions{})
		for _, host := range site.Hosts {
			request := route.NewFacts(host, path, nil)
			d := route.Decide(k.table, &request)
			if d.Node == nil {
				continue
			}
			s := k.model.servers[d.Node.Route]
			if !s.receives(site) {
				k.fail("a request reaches an unexpected worker", "%s%s went to %s", host, site.Path, d.Node.Route)
			}
			id := k.table.ApplicationOf(&request, &d)
			count := counts[id]
			count.Host, count.Context = id.Host, string(id.Path)
			if s.isBroken {
				count.Outcomes[outcome.WorkerError] += requests
			} else {
				count.Outcomes[outcome.Served] += requests
			}
			count.SetOutcomes(count.Outcomes)
			counts[id] = count
		}
	}
	return slices.AppendSeq(list, maps.Values(counts))
}

func (k *campus) checkStatus() {
	status := k.fullStatus(k.visitSites())
	harms := k.model.misdeliveries()
	warns := slices.ContainsFunc(status.Problems, func(p api.Problem) bool { return p.Code == problem.AliasesDiffer })
	if warns != (len(harms) > 0) {
		k.fail(fmt.Sprintf("the status warns about aliases: %t", warns), "harms: %v; problems: %+v", harms, status.Problems)
	}
	named := map[string]bool{}
	for _, f := range status.Workers.Failing {
		named[f.Host+f.Context] = true
	}
	for _, u := range status.Workers.Unavailable {
		named[u.Host+u.Context] = true
	}
	isForwarded := func(host string) bool { return !slices.Contains(k.model.redirected, host) }
	for _, site := range k.model.sites {
		if !k.model.failsCompletely(site) || !slices.ContainsFunc(site.Hosts, isForwarded) {
			continue
		}
		k.counts[checkedFailure]++
		if site.Path != "/" {
			k.counts[checkedSmallSite]++
		}
		if url := site.Hosts[0] + site.Path; status.Cluster.Healthy || !named[url] {
			k.fail("the status misses a failed site", "%s; healthy: %t, named: %v", url, status.Cluster.Healthy, named)
		}
	}
}
