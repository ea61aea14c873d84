package config

import (
	"reflect"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/ruletext"
)

// The keys that a team can use. A new key is refused until it is listed here, because a team must not be able
// to reach another team's workers, read the replicas' or the pipeline's files, or weaken the operator's checks.
var (
	teamRuleKeys = []string{
		"hosts", "path_prefix", "path", "path_regex", "when", "ports", "methods", "clients", "scheme",
		"action", "status", "to", "keep_path", "body", "redirect_to_https",
		"allow_clients", "client_certificate", "auth", "rate_limit", "body_bytes", "response_timeout",
		"request_headers", "response_headers", "ajp_attributes", "error_pages", "replace_worker_errors",
		"compress", "cache", "trace", "judge",
	}
	// The identity headers of a rule are removed from the requests of all sites, and a url can be that of any worker.
	teamAuthKeys = []string{"type", "file", "realm", "users"}

	teamApplicationKeys = []string{
		"context", "hosts", "balancer", "min_workers", "health_check", "connect_check", "outlier_detection", "slow_start",
		"balancing", "locality", "session_timeout", "affinity_cookie", "affinity_cookie_domain",
		"route_cookie", "failover", "wait_worker", "protocol", "concurrency", "rollout",
	}
)

const askOperator = "ask the operator to put this item into " + operatorFile

// checkTeamKeys refuses the keys that only the operator can use. It must run before any file that they name is read.
func (l *loader) checkTeamKeys(t *team) {
	for _, i := range t.rules {
		l.refuseOtherKeys(indexPath(rulesKey, i), reflect.TypeFor[Rule](), teamRuleKeys)
		l.refuseOtherKeys(indexPath(rulesKey, i)+".auth", reflect.TypeFor[RuleAuth](), teamAuthKeys)
		l.cfg.Shared.Rules[i].ErrorPageFiles = nil
		for v := range l.cfg.Shared.Rules[i].values() {
			if v.carriesSubject() { // it is an identity header
				l.addError(v.path(indexPath(rulesKey, i)), "cannot contain $client_subject in a team's file", askOperator)
			}
		}
	}
	for _, i := range t.applications {
		l.refuseOtherKeys(indexPath(applicationsKey, i), reflect.TypeFor[Application](), teamApplicationKeys)
	}
}

func (l *loader) refuseOtherKeys(item string, section reflect.Type, allowed []string) {
	for _, f := range fieldsOf(section) {
		key := joinPath(item, f.name)
		if slices.Contains(allowed, f.name) || !l.cfg.Given(key) {
			continue
		}
		advice := askOperator
		if f.name == "error_page_files" {
			advice = "write the page into error_pages"
		}
		l.addError(key, "is not allowed in a team's file", advice)
	}
}

// checkTeams checks that each item of a team applies only to requests for that team's sites.
func (l *loader) checkTeams() {
	if len(l.teams) == 0 || l.hasError("shared.sites") {
		return
	}
	sites := indexSites(l.cfg.Shared.Sites)
	for _, t := range l.teams {
		for _, i := range t.rules {
			l.checkTeamRule(sites, t.balancer, i)
		}
		for _, i := range t.applications {
			l.checkTeamApplication(sites, t.balancer, i)
		}
	}
	l.warnOfExemptedHosts()
}

func (l *loader) checkTeamRule(sites *siteIndex, balancer string, index int) {
	r, item := &l.cfg.Shared.Rules[index], indexPath(rulesKey, index)
	if l.hasError(item) {
		return
	}
	requiresBalancer := func(c Condition) bool {
		return c.Field == ruletext.RegisteredBalancer && c.Equals == balancer && !c.Not
	}
	s := teamScope{
		balancer:   balancer,
		hosts:      r.Hosts,
		paths:      pathRange{r.PathPrefix, false},
		isConfined: slices.ContainsFunc(r.When, requiresBalancer),
		confineBy:  "when: [{field: registered_balancer, equals: " + balancer + "}]",
	}
	if r.Path != "" {
		s.paths = pathRange{r.Path, true}
	}
	l.checkTeamScope(sites, item, s)
}

func (l *loader) checkTeamApplication(sites *siteIndex, balancer string, index int) {
	a := &l.cfg.Shared.Applications[index]
	item := indexPath(applicationsKey, index)
	if l.hasError(item) {
		return
	}
	if a.Balancer != "" && a.Balancer != balancer {
		l.addError(item+".balancer", "is not this team's balancer", "write "+balancer+", or move the item to the other team's file")
		return
	}
	if owner, isTCP := fsm.Path(a.Context).TCPBalancer(); isTCP {
		if owner != balancer {
			l.addError(item+".context", "belongs to the balancer "+owner, "write "+string(fsm.TCPPath(balancer))+", or move the item to the other team's file")
		}
		return
	}
	l.checkTeamScope(sites, item, teamScope{
		balancer:   balancer,
		hosts:      a.Hosts,
		paths:      pathRange{a.Context, true},
		isConfined: a.Balancer == balancer,
		confineBy:  "balancer: " + balancer,
	})
	if a.CookieDomain == "" {
		return
	}
	for _, other := range slices.Concat(sites.byHost[a.CookieDomain], sites.overlapping("*."+a.CookieDomain)) {
		if other.site.Balancer != balancer {
			l.addError(item+".affinity_cookie_domain", "includes "+other.describe(), askOperator)
			return
		}
	}
}

// A teamScope is the requests that an item of a team's file applies to.
type teamScope struct {
	balancer string // the team's
	hosts    []string
	paths    pathRange

	isConfined bool   // the item applies only to the balancer's applications, whatever its hosts and paths
	confineBy  string // the key and value that would achieve this
}

func (l *loader) checkTeamScope(sites *siteIndex, item string, s teamScope) {
	if len(s.hosts) == 0 && !s.isConfined {
		l.addError(item, "would apply to the sites of all teams", "add the hosts of your site, or "+s.confineBy)
	}
	for k, written := range s.hosts {
		key := indexPath(item+".hosts", k)
		if written == "*" || ruletext.IsHostPattern(written) {
			l.addError(key, "can match the sites of other teams", "list the hosts of your site, or replace hosts with "+s.confineBy)
			continue
		}
		host, base := canonicalSiteHost(written), s.paths.base()
		site := sites.find(host, base)
		switch {
		case site == nil:
			l.addError(key, "no site has "+host+base, "use the hosts and the path of your site, or ask the operator to add this host to shared.sites")
		case site.Balancer != s.balancer:
			l.addError(key, host+base+" belongs to the balancer "+site.Balancer,
				"use the hosts and the path of your site, or replace hosts with "+s.confineBy)
		case !s.isConfined:
			if other, found := sites.findOtherTeam(host, s.paths, s.balancer); found {
				l.addError(key, "also applies to "+other.describe(), "narrow the host or the path, or add "+s.confineBy)
			}
		}
	}
}

// warnOfExemptedHosts warns if only a team's rule lists a host, because the operator's rules for "*" then no longer
// apply to that host.
func (l *loader) warnOfExemptedHosts() {
	rules := l.cfg.Shared.Rules
	var ofTeams []int
	for _, t := range l.teams {
		ofTeams = append(ofTeams, t.rules...)
	}
	if len(ofTeams) == 0 {
		return
	}
	ofOperator := rules[:ofTeams[0]]
	catchAll := slices.IndexFunc(ofOperator, func(r Rule) bool { return slices.Contains(r.Hosts, "*") })
	if catchAll < 0 {
		return
	}
	isListed := map[string]bool{}
	for _, r := range ofOperator {
		for _, host := range r.Hosts {
			isListed[canonicalSiteHost(host)] = true
		}
	}
	place := l.cfg.positions.find(indexPath(rulesKey, catchAll)).place
	for _, i := range ofTeams {
		for k, written := range rules[i].Hosts {
			host := canonicalSiteHost(written)
			if !slices.ContainsFunc(hostAndWildcards(host), func(name string) bool { return isListed[name] }) {
				isListed[host] = true // warn once
				l.warn(indexPath(indexPath(rulesKey, i)+".hosts", k), `exempts this host from the rule for "*" at `+place+
					"; if that is intended, list the host in a rule of "+operatorFile)
			}
		}
	}
}

// A pathRange is one path, or a value of path_prefix.
type pathRange struct {
	path    string
	isExact bool
}

func (p pathRange) contains(path string) bool {
	if p.isExact {
		return path == p.path
	}
	return ruletext.Within(path, p.path)
}

// base returns the longest path that has the whole range at or below it. For /shop/old*, that is /shop/.
func (p pathRange) base() string {
	if p.isExact || !strings.HasSuffix(p.path, "*") {
		return p.path
	}
	return p.path[:strings.LastIndexByte(p.path, '/')+1]
}
