package route

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
	"github.com/quorate/quorate/proxy/route/internal/rules"
)

// Replicas of 0.8.0 and of this release must route alike, so a table is in transition until the upgrade is finalized:
//
//   - A name that nobody lists reaches all workers, and every claimed alias is listed.
//   - A balancer that a rule names also gets other requests, unless the rule reserves it for some clients.
//   - The settings of all matching rules apply, and only the balancer that has the URL determines the access rules.
//   - New sessions do not avoid a worker that lags.
//
// The code for that is in the files named transition*.go, and behind rules.Set.InTransition. It can be deleted when
// a rolling upgrade from 0.8.0 is no longer supported.

// InTransition reports whether the table routes like 0.8.0, because the upgrade is not finalized.
func (t *Table) InTransition() bool { return t.rules.InTransition }

// noteUnclaimed records the names of w that wait for a worker to accept new sessions. n is the record of w. An entry
// ends with the last virtual host that has the name.
func (b *builder) noteUnclaimed(w *worker, n *fsm.Node) {
	for _, v := range w.vhosts {
		for _, name := range b.state.UnclaimedHosts(n, v.raw) {
			b.unclaimed.put(b.cow, hostname.NormalizeAlias(name), struct{}{})
		}
	}
}

// isClaimedAlias is isListed for a name that is not remembered.
func (t *Table) isClaimedAlias(name string) bool {
	_, isUnclaimed := t.unclaimed.get(name)
	return t.hasAlias(name) && (!isUnclaimed || t.remembered.bytes >= fsm.MaxHostBytes)
}

// wouldReachOtherSite reports whether an unlisted name of the item a would reach a site of g that has none of the
// item's hosts, with or without "www". That is possible only in transition.
func (t *Table) wouldReachOtherSite(a *expectedApp, g *pathGroup, balancer string) bool {
	filter := contextFilter{checkExclusive: true, balancer: balancer}
	isOwn := func(name string) bool {
		isVariant := func(host string) bool { return strings.TrimPrefix(host, "www.") == strings.TrimPrefix(name, "www.") }
		return hostname.Matches(a.hosts, name) || slices.ContainsFunc(a.hosts, isVariant)
	}
	return t.InTransition() && slices.ContainsFunc(g.hostGroups, func(p hostGroup) bool {
		site := p.anyContext().ID().Host
		_, isUnclaimed := t.unclaimed.get(site)
		isReachableSite := filter.admits(&p) && site != "" && !isUnclaimed
		return isReachableSite && !slices.ContainsFunc(p.aliases.names, isOwn)
	})
}

// reservingRule returns a rule that reserves a balancer for other clients than the one of f, or nil. Such a rule
// covers the request's host, and its path before or after a rewrite, but did not select the request.
func (t *Table) reservingRule(b *Balancer, f *Request) *rules.Rule {
	reserving := t.rules.ReservingRules(b.Name)
	covers := func(r *rules.Rule) bool { return r.Covers(f.host, f.rulePath) || r.Covers(f.host, f.Path.Match) }
	if i := slices.IndexFunc(reserving, covers); i >= 0 {
		return reserving[i]
	}
	return nil
}

// isReserved reports whether the balancer of e is reserved for other clients. A session can stay there.
func (e *selection) isReserved(f *Request) bool {
	return e.table.InTransition() && e.filter.balancer == "" && !e.isMember && e.table.reservingRule(e.balancer, f) != nil
}

// addReservation records that a reserved balancer has the contexts of g, and reports whether one has.
func (tr *trace) addReservation(e *selection, f *Request, g *pathGroup) bool {
	for i := range g.hostGroups {
		p := &g.hostGroups[i]
		if r := e.table.reservingRule(p.balancer, f); r != nil && e.filter.balancer == "" && len(p.enabled) > 0 {
			tr.add("balancer", "only %s can serve %s, and %s reserves it for other clients", r.BalancerName, g.path, r.Name())
			return true
		}
	}
	return false
}
