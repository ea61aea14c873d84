package clusterstatus

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/route"
)

// maxHostProblems limits the problems of one code, because preview environments leave many names behind.
const maxHostProblems = 5

func ignoresHosts(t *route.Table) bool { return t.State().Settings().UseAlias == "false" }

// unregisteredHostProblems reports the remembered host names that no worker registers.
func unregisteredHostProblems(a *analysis) (list []api.Problem) {
	if ignoresHosts(a.Table) {
		return nil
	}
	add := func(name, cause, effect string) {
		summary := "no worker registers the host name " + name
		list = append(list, api.Problem{Code: problem.HostUnregistered, Cause: cause, Host: name, Alias: name, Summary: summary, Detail: summary + ", so " + effect})
	}
	for _, name := range refusedHosts(a.Table, maxHostProblems+1, a.missedHosts()) {
		if pathOfOnlySite(a.Table) != "" {
			add(name, problem.CauseOnlySite, "its requests are refused, although workers without a site name are running")
		} else {
			add(name, "", "its requests are refused")
		}
	}
	if len(list) > maxHostProblems {
		list = list[:maxHostProblems]
		list[maxHostProblems-1].Detail += "; `quorate hosts` lists further names"
	}
	return list
}

// missedHosts returns a function that reports whether a host name without a worker matters: clients ask for it,
// or it names an application that has recently left a worker. The cluster also remembers the names of
// retired machines, which nobody misses.
func (a *analysis) missedHosts() func(name string) bool {
	missed := sync.OnceValue(func() map[string]bool {
		names := map[string]bool{}
		for _, name := range a.RefusedHosts {
			names[name] = true
		}
		for d := range a.State.Departures() {
			names[appid.MainHost(a.State, d.Aliases, d.Worker, d.Address)] = true
		}
		return names
	})
	return func(name string) bool { return missed()[name] }
}

// refusedHosts returns up to limit of the included names without a worker that nothing else answers or reports:
// neither a rule, nor a worker for all hosts, nor an outage.
func refusedHosts(t *route.Table, limit int, includes func(name string) bool) (names []string) {
	if vacant, _ := t.HostUsage(); vacant == 0 || ignoresHosts(t) {
		return nil
	}
	hasOutage := map[string]bool{}
	for _, o := range t.State().Outages() {
		for _, alias := range o.Aliases {
			hasOutage[fsm.CanonicalHost(alias)] = true
		}
	}
	for _, name := range stateview.VacantHostsOf(t) {
		if hasOutage[name] || len(names) == limit || !includes(name) {
			continue
		}
		if t.Reach(name, "/").Why == route.NoContext {
			names = append(names, name)
		}
	}
	return names
}

// pathOfOnlySite returns the first context path, if no worker has a site name, and otherwise "". A refused
// name is then probably the one that the clients of these workers use.
func pathOfOnlySite(t *route.Table) (first fsm.Path) {
	for d := range t.Deployments() {
		if d.Context.ID().Host != "" {
			return ""
		}
		first = min(cmp.Or(first, d.Context.Path), d.Context.Path)
	}
	return first
}

// newlyRefusedHosts returns the names under which clients can no longer reach workers without a site name.
func newlyRefusedHosts(before, after *route.Table) (losses []loss) {
	path := pathOfOnlySite(before)
	if path == "" {
		return nil
	}
	isNew := func(name string) bool { return ignoresHosts(before) || !before.State().HasHost(name) }
	for _, name := range refusedHosts(after, maxHostProblems, isNew) {
		losses = append(losses, loss{name: appid.ID{Host: name, Path: path}})
	}
	return losses
}

// leftOutProblems reports the workers that get no requests, because they have neither a site nor an alias.
func leftOutProblems(a *analysis) (list []api.Problem) {
	workers := a.Table.LeftOutWorkers()
	for _, w := range workers[:min(len(workers), maxHostProblems)] {
		summary := "no requests reach " + w.Route
		list = append(list, api.Problem{Code: problem.WorkerWithoutSite, Worker: w.Route, Summary: summary,
			Detail: summary + ", because no site has the balancer " + w.Record().Config.Balancer + ", and no alias applies"})
	}
	return list
}

// mismatchProblems reports the hosts of declared sites whose requests reach another application.
func mismatchProblems(a *analysis) (list []api.Problem) {
	isListed := map[string]bool{}
	for _, m := range whatif.Mismatches(a.Table) {
		if isListed[m.Host] || len(list) == maxHostProblems {
			continue
		}
		isListed[m.Host] = true
		list = append(list, api.Problem{Code: problem.AliasesDiffer, Host: m.Host, Alias: m.Host,
			Summary: "the requests for " + m.Host + " reach another application", Detail: m.Effect()})
	}
	return list
}

// hostLimitProblems reports a full list of remembered host names, if host names affect routing.
func hostLimitProblems(a *analysis) []api.Problem {
	_, full := a.Table.HostUsage()
	if !full || ignoresHosts(a.Table) {
		return nil
	}
	const summary = "the limit of remembered host names is reached"
	return []api.Problem{{Code: problem.HostsFull, Summary: summary,
		Detail: summary + ", so a new site's requests can reach another site while it has no worker"}}
}

// displacingHosts returns the claimed host names that do not reach f, if f has vanished for its clients although
// workers without a site name have it.
func displacingHosts(t *route.Table, f *api.FailingApplication) []string {
	id := failingID(f)
	if f.Cause != outcome.Vanished || id.Host != "" || t.ApplicationAt("unknown.invalid", id.Path) != id {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(t.State().Hosts()), func(host string) bool { return t.ApplicationAt(host, id.Path).Path != "" })
}

// describeDisplacement continues the description of a failing application with the site to declare.
func describeDisplacement(hosts []string, path string) string {
	host := "HOST" // the counts do not show which one the clients use
	if len(hosts) == 1 {
		host = hosts[0]
	}
	return fmt.Sprintf("; other workers have claimed %s, and shared.sites lacks {hosts: [%q], path: %s, balancer: NAME}", textfmt.Some(hosts, 3), host, path)
}
