package route

import (
	"cmp"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
)

// FallbackBalancers returns the applications whose own balancer has lost them, and whose new sessions
// therefore go to a balancer that rules name only for other hosts. The values are the names of the latter.
func (t *Table) FallbackBalancers() map[appid.ID]string {
	forOtherHosts := map[string]bool{}
	for i := range t.rules.List {
		r := &t.rules.List[i]
		assignsHosts := r.BalancerName != "" && len(r.Hosts) > 0
		if assignsHosts && r.BalancerName != fsm.Lower(t.settings.DefaultBalancer) {
			forOtherHosts[r.BalancerName] = true
		}
	}
	if len(forOtherHosts) == 0 {
		return nil
	}
	found := map[appid.ID]string{}
	check := func(host, path string) {
		f, action, ok := t.sampleRequest(nil, cmp.Or(host, anyHost), path)
		ruleNamesBalancer := action != nil && action.BalancerName != ""
		if !ok || t.siteOf(&f) != nil || ruleNamesBalancer {
			return
		}
		d := Decide(t, &f)
		if d.Balancer != nil && d.Path == path && forOtherHosts[d.Balancer.Name] {
			found[appid.ID{Host: host, Path: fsm.Path(path)}] = d.Balancer.Name
		}
	}
	for id := range t.departedFromGeneralBalancers() {
		check(id.Host, string(id.Path))
	}
	t.paths.each(func(path string, g *pathGroup) {
		g.eachHostGroup(func(p *hostGroup) {
			if len(p.enabled) == 0 && !forOtherHosts[p.balancer.Name] {
				check(p.anyContext().ID().Host, path)
			}
		})
	})
	for _, a := range t.expected.all() {
		if a.balancer != "" && !forOtherHosts[a.balancer] {
			check(a.mainHost, a.path)
		}
	}
	return found
}

// departedFromGeneralBalancers returns the applications that have left a balancer that is meant for all
// hosts, and whose path is still in the table.
func (t *Table) departedFromGeneralBalancers() map[appid.ID]bool {
	departed := map[appid.ID]bool{}
	for d := range t.state.Departures() {
		_, isNamed := t.rules.Balancers[d.Balancer]
		if isNamed && d.Balancer != fsm.Lower(t.settings.DefaultBalancer) {
			continue
		}
		host := appid.MainHost(t.state, d.Aliases, d.Worker, d.Address)
		for _, c := range d.Contexts {
			if _, ok := t.paths.get(string(c.Path)); ok {
				departed[appid.ID{Host: host, Path: c.Path}] = true
			}
		}
	}
	return departed
}
