package clusterstatus

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/sharedsettings"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// unservedProblems reports the applications that have no available worker. Applications with the same
// kind of cause share a problem, because one worker can have thousands.
func unservedProblems(a *analysis) (list []admin.Problem) {
	type kind struct {
		secondary, withoutContexts bool
		replica                    string
	}
	var kinds []kind
	groups := map[kind][]unservedApp{}
	for _, u := range a.unserved {
		k := kind{u.Secondary, a.served.cause(&u) != "", u.replica}
		if groups[k] == nil {
			kinds = append(kinds, k)
		}
		groups[k] = append(groups[k], u)
	}
	for _, k := range kinds {
		list = append(list, a.served.unservedProblem(groups[k]))
	}
	return list
}

// unservedProblem combines applications of one kind into a problem.
func (a availability) unservedProblem(apps []unservedApp) admin.Problem {
	first := &apps[0]
	p := admin.Problem{Code: problem.NoUsableWorker, Replica: first.replica, Context: first.Path, Alias: a.aliasOf(first)}
	if first.Secondary {
		p.Code = problem.AliasUnserved
	}
	var names, causes []string
	for i := range apps {
		u := &apps[i]
		name := u.Path
		likePrevious := i > 0 && apps[i-1].Path == u.Path
		likeNext := i+1 < len(apps) && apps[i+1].Path == u.Path
		shared := u.Partial || likePrevious || likeNext
		if shared && u.Rule != "" && !u.Misrouted {
			name += " in the balancer " + textfmt.Short(u.Balancer)
		} else if shared && len(u.Hosts) > 0 {
			name += " on " + textfmt.Short(u.Hosts[0])
		}
		names = append(names, name)
		if cause := a.cause(u); cause != "" {
			causes = append(causes, name+" ("+cause+")")
		}
		if o := u.Outage; o != nil && time.UnixMilli(o.Since).After(p.Since) {
			p.Since = time.UnixMilli(o.Since).UTC()
		}
	}
	const prefix = "no available worker for "
	p.Summary = prefix + textfmt.Some(slices.Compact(names), 3)
	p.Detail = prefix + textfmt.Some(causes, 3)
	if causes == nil {
		var states []string
		states, p.Since = a.workerStates(apps)
		p.Detail = p.Summary + ": " + textfmt.Some(states, 3)
	}
	if p.Replica != "" {
		p.Summary = p.Replica + " has " + p.Summary
	}
	return p
}

// aliasOf returns the alias by which a problem identifies an application. It is a wildcard, such as the
// "*" of a static worker without hosts, only if no exact name is affected.
func (a availability) aliasOf(u *unservedApp) string {
	exact := exactHost(u.Hosts)
	switch {
	case exact != "" || len(u.Deployments) == 0 || a.table.State().Settings().UseAlias == "false":
		return exact
	case len(u.Hosts) > 0:
		return u.Hosts[0]
	case slices.Contains(u.Deployments[0].Aliases(), sharedsettings.EveryHost):
		return sharedsettings.EveryHost
	}
	return ""
}

// shortageProblems reports the applications with fewer workers than their min_workers, except those
// without any whose path is already reported.
func shortageProblems(a *analysis) []admin.Problem {
	reported := map[string]bool{}
	for _, u := range a.unserved {
		reported[u.Path] = reported[u.Path] || !u.Secondary
	}
	p := admin.Problem{Code: problem.FewWorkers}
	var paths, details []string
	for _, x := range a.status.Workers.Shortages {
		isReported := x.Available == 0 && reported[x.Context]
		if isReported || isHeldOnAllWorkers(a.Table.State(), x.Context, x.Hosts) {
			continue
		}
		if paths == nil {
			p.Context, p.Alias = x.Context, exactHost(x.Hosts)
		}
		name := appid.ID{Host: appid.MainHost(x.Hosts, "", ""), Path: fsm.Path(x.Context)}.String()
		paths, details = append(paths, name), append(details, name+" ("+x.Why()+")")
	}
	if paths == nil {
		return nil
	}
	const prefix = "too few workers for "
	p.Summary, p.Detail = prefix+textfmt.Some(slices.Compact(paths), 3), prefix+textfmt.Some(details, 3)
	return []admin.Problem{p}
}

// exactHost returns the first host that is not a wildcard, or "".
func exactHost(hosts []string) (exact string) {
	for _, host := range hosts {
		if !strings.HasPrefix(host, "*") {
			exact = cmp.Or(exact, host)
		}
	}
	return exact
}

// isHeldOnAllWorkers reports whether an operator has taken an application out of service on all of the
// given hosts, so that it is unavailable on purpose.
func isHeldOnAllWorkers(s *fsm.State, path string, hosts []string) bool {
	return slices.ContainsFunc(s.AppHolds(), func(h fsm.AppHold) bool {
		isOtherHost := func(host string) bool { return fsm.Lower(host) != h.Alias }
		coversHosts := len(hosts) > 0 && !slices.ContainsFunc(hosts, isOtherHost)
		return string(h.Path) == path && (h.Alias == "" || coversHosts)
	})
}
