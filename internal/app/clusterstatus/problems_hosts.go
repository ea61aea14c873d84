package clusterstatus

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/proxy/route"
)

// maxHostProblems limits the problems of one code, because preview environments leave many names behind.
const maxHostProblems = 5

func ignoresHosts(t *route.Table) bool { return t.State().Settings().UseAlias == "false" }

// unregisteredHostProblems reports the remembered host names that no worker registers.
func unregisteredHostProblems(a *analysis) (list []admin.Problem) {
	if ignoresHosts(a.Table) {
		return nil
	}
	add := func(name, effect string) {
		summary := "no worker registers the host name " + name
		list = append(list, admin.Problem{Code: problem.HostUnregistered, Host: name, Alias: name, Summary: summary, Detail: summary + ", so " + effect})
	}
	keepers := workersOfKeptHosts(a.State)
	for _, name := range slices.Sorted(maps.Keys(keepers)) {
		add(name, "its requests reach only "+textfmt.Some(keepers[name], 3)+", which had it before")
	}
	for _, name := range refusedHosts(a) {
		add(name, "its requests are refused")
	}
	if more := len(list) - maxHostProblems; more > 0 {
		list = list[:maxHostProblems]
		list[maxHostProblems-1].Detail += "; `quorate hosts` lists further names"
	}
	return list
}

// workersOfKeptHosts returns the workers that keep each name that no worker registers.
func workersOfKeptHosts(s *fsm.State) map[string][]string {
	keepers := map[string][]string{}
	eachAlias := func(visit func(n *fsm.Node, alias string)) {
		for _, n := range s.Nodes() {
			for i := range n.VHosts {
				for _, alias := range n.VHosts[i].Aliases {
					visit(n, alias)
				}
			}
		}
	}
	eachAlias(func(n *fsm.Node, alias string) {
		if n.KeepsHost(alias) {
			keepers[alias] = append(keepers[alias], string(n.Route))
		}
	})
	if len(keepers) == 0 {
		return nil
	}
	eachAlias(func(n *fsm.Node, alias string) {
		if !n.KeepsHost(alias) {
			delete(keepers, fsm.CanonicalHost(alias))
		}
	})
	return keepers
}

// refusedHosts returns some of the names without a worker that nothing else answers or reports: neither a
// rule, nor a worker for all hosts, nor an outage.
func refusedHosts(a *analysis) (names []string) {
	if vacant, _ := a.Table.HostUsage(); vacant == 0 {
		return nil
	}
	hasOutage := map[string]bool{}
	for _, o := range a.State.Outages() {
		for _, alias := range o.Aliases {
			hasOutage[fsm.CanonicalHost(alias)] = true
		}
	}
	path, _ := route.ParsePath("/-", route.PathOptions{})
	for _, h := range a.Table.RememberedHosts() {
		if h.Registered || hasOutage[h.Name] || len(names) > maxHostProblems {
			continue
		}
		f := route.NewFacts(strings.Replace(h.Name, "*", "-", 1), path, nil)
		f.Method, f.HTTPS = http.MethodGet, true
		if d := route.Decide(a.Table, &f); d.Why == route.NoContext || d.Why == route.NotAllowed || d.Why == route.NoCertificate {
			names = append(names, h.Name)
		}
	}
	return names
}

// fallbackProblems reports the applications whose clients reach a balancer that is meant for other hosts.
func fallbackProblems(a *analysis) (list []admin.Problem) {
	balancers := a.Table.FallbackBalancers()
	ids := slices.SortedFunc(maps.Keys(balancers), appid.ID.Compare)
	for _, id := range ids[:min(len(ids), maxHostProblems)] {
		summary := fmt.Sprintf("the balancer %s receives the traffic of %s", balancers[id], id)
		list = append(list, admin.Problem{Code: problem.BalancerFallback, Host: id.Host, Context: string(id.Path), Summary: summary,
			Detail: summary + ", although a rule names it for another host, because the application's own balancer no longer accepts new sessions"})
	}
	return list
}

// hostLimitProblems reports a full list of remembered host names, if host names affect routing.
func hostLimitProblems(a *analysis) []admin.Problem {
	_, full := a.Table.HostUsage()
	if !full || ignoresHosts(a.Table) {
		return nil
	}
	const summary = "the limit of remembered host names is reached"
	return []admin.Problem{{Code: problem.HostsFull, Summary: summary,
		Detail: summary + ", so a new site's requests can reach another site while it has no worker"}}
}
