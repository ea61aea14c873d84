package proxy

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/maputil"
	"github.com/quorate/quorate/internal/base/outcome"
	"github.com/quorate/quorate/proxy/route"
)

// After an undeployment, an application's requests get 404, from the replica or from an application with a
// shorter path. Only the demand tells a failed redeployment from a retirement. The replica therefore
// remembers undeployed applications for as long as clients keep asking for them.

const (
	// An application is retired after a demandPeriod with fewer than minDemand requests.
	demandPeriod = 10 * time.Minute
	minDemand    = 10
)

// An undeployment is an application that a worker has removed. Other workers may still have it.
type undeployment struct {
	aliases []string
	checked time.Time    // the start of the current demandPeriod
	demand  atomic.Int64 // the requests since then
}

// undeployments holds the undeployments by path and host name.
type undeployments struct {
	records map[fsm.JVMRoute]*fsm.Node // each worker's last record; guarded by Proxy.mu

	mu     sync.RWMutex
	byPath map[fsm.Path]map[string]*undeployment
}

// applicationsOf returns the aliases of each application of a worker, which can be nil.
func applicationsOf(state *fsm.State, n *fsm.Node) map[appid.ID][]string {
	if n == nil || n.Removed != 0 {
		return nil
	}
	all := map[appid.ID][]string{}
	for _, v := range n.VHosts {
		host := appid.MainHost(state, v.Aliases, n.Route, n.Config.Host)
		for _, c := range v.Contexts {
			all[appid.ID{Host: host, Path: c.Path}] = v.Aliases
		}
	}
	return all
}

// followContexts notes the applications that a worker has gained or lost with the table t. Proxy.mu must be held.
func (p *Proxy) followContexts(r fsm.JVMRoute, t *route.Table) {
	u, next := &p.undeployed, t.Record(r)
	u.update(t.State(), u.records[r], next, p.stats)
	u.records[r] = next
	if next == nil {
		delete(u.records, r)
	}
}

// update follows the change of a worker's record.
func (u *undeployments) update(state *fsm.State, old, next *fsm.Node, s *stats) {
	if old != nil && next != nil && old.Removed == next.Removed && slices.EqualFunc(old.VHosts, next.VHosts, hasSamePaths) {
		return
	}
	before, after := applicationsOf(state, old), applicationsOf(state, next)
	u.mu.Lock()
	defer u.mu.Unlock()
	for id := range after {
		if _, had := before[id]; !had {
			delete(u.byPath[id.Path], id.Host)
		}
	}
	for id, aliases := range before {
		if _, has := after[id]; has || !s.hasHadUsers(id) {
			continue
		}
		if u.byPath[id.Path] == nil {
			u.byPath[id.Path] = map[string]*undeployment{}
		}
		u.byPath[id.Path][id.Host] = &undeployment{aliases: aliases, checked: time.Now()}
	}
}

func hasSamePaths(a, b fsm.VHost) bool {
	return slices.EqualFunc(a.Contexts, b.Contexts, func(x, y fsm.Context) bool { return x.Path == y.Path })
}

// hasHadUsers reports whether an application has had requests other than those of a scanner.
func (s *stats) hasHadUsers(id appid.ID) bool {
	c := s.outcomesOf(id)
	return c[outcome.Served]+c.Sum(outcome.Kind.FailsUser) > 0
}

// sweep forgets the retired applications. It also forgets those that have an outage, which ends when a
// worker returns or an operator retires the application.
func (u *undeployments) sweep(now time.Time, state *fsm.State) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, o := range state.Outages() {
		if len(u.byPath[o.Path]) == 0 {
			continue
		}
		maps.DeleteFunc(u.byPath[o.Path], func(_ string, x *undeployment) bool { return slices.Equal(x.aliases, o.Aliases) })
		delete(u.byPath[o.Path], appid.MainHost(state, o.Aliases, o.Worker, ""))
	}
	for path, byHost := range u.byPath {
		for host, x := range byHost {
			if now.Sub(x.checked) < demandPeriod {
				continue
			}
			if x.demand.Swap(0) < minDemand {
				delete(byHost, host)
			}
			x.checked = now
		}
		if len(byHost) == 0 {
			delete(u.byPath, path)
		}
	}
	u.byPath = maputil.Shrink(u.byPath)
}

// retire forgets the applications whose outage the commands have ended without a worker. An operator can
// do so before sweep has seen the outage.
func (u *undeployments) retire(results []fsm.Result) {
	for i := range results {
		for _, e := range results[i].Events {
			if e.Op == fsm.EventForgetApp && e.Route == "" {
				u.mu.Lock()
				maps.DeleteFunc(u.byPath[e.Context], func(_ string, x *undeployment) bool { return slices.Contains(x.aliases, e.Alias) })
				u.mu.Unlock()
			}
		}
	}
}

// Undeployed returns the applications that a worker has undeployed and that are not retired yet, in no
// particular order. Other workers may still have them. The result is at least as new as an earlier Table.
func (p *Proxy) Undeployed() (list []appid.ID) {
	u := &p.undeployed
	u.mu.RLock()
	defer u.mu.RUnlock()
	for path, byHost := range u.byPath {
		for host := range byHost {
			list = append(list, appid.ID{Host: host, Path: path})
		}
	}
	return list
}

func (u *undeployments) has(id appid.ID) bool {
	u.mu.RLock()
	defer u.mu.RUnlock()
	return u.byPath[id.Path][id.Host] != nil
}

// isInDemand reports whether clients have asked for an undeployed application in the current demandPeriod.
func (u *undeployments) isInDemand(id appid.ID) bool {
	u.mu.RLock()
	defer u.mu.RUnlock()
	x := u.byPath[id.Path][id.Host]
	return x != nil && x.demand.Load() > 0
}

// find returns the undeployed application that would have received a request, and counts the demand.
// matched is the path of the context that it went to instead, or "".
func (u *undeployments) find(t *route.Table, f *route.Request, matched fsm.Path) (id appid.ID, ok bool) {
	u.mu.RLock()
	defer u.mu.RUnlock()
	path := f.Path.Match[:min(len(f.Path.Match), fsm.MaxContext+1)]
	for len(u.byPath) > 0 && len(path) > len(matched) {
		for host, x := range u.byPath[fsm.Path(path)] {
			isCatchAll := host == "" && path == "/"
			if t.WouldSelect(f, path, x.aliases) && !(isCatchAll && mayBeScan(t, f)) {
				x.demand.Add(1)
				return appid.ID{Host: host, Path: fsm.Path(strings.Clone(path))}, true
			}
		}
		if len(path) == 1 {
			break
		}
		path = path[:max(1, strings.LastIndexByte(path, '/'))]
	}
	return id, false
}

// mayBeScan reports whether a request says nothing about the demand for a root context that every unknown
// path and host would select. Operators often remove the server's welcome page beside their applications.
func mayBeScan(t *route.Table, f *route.Request) bool {
	for range t.Deployments() {
		return len(f.Cookies) == 0 && f.Path.Match != "/"
	}
	return false
}
