package clusterstatus

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/route"
)

// unservedProblems reports the applications that have no available worker. Applications with the same
// cause share a problem, because one worker can have thousands.
func unservedProblems(a *analysis) (list []api.Problem) {
	type kind struct {
		secondary      bool
		cause, replica string
	}
	var kinds []kind
	groups := map[kind][]unservedApp{}
	for _, u := range a.unserved {
		k := kind{u.Secondary, a.served.causeCode(&u), u.replica}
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
func (a availability) unservedProblem(apps []unservedApp) api.Problem {
	first := &apps[0]
	p := api.Problem{Code: problem.NoUsableWorker, Replica: first.replica, Context: first.Path, Alias: a.aliasOf(first),
		Host: first.mainHost(a.table.State()), Cause: a.causeCode(first)}
	if first.Secondary {
		p.Code = problem.AliasUnserved
		p.Cause = ""
		p.Application = p.Alias + p.Context
	}
	var names, causes []string
	for i := range apps {
		u := &apps[i]
		name := appid.ID{Host: textfmt.Short(u.mainHost(a.table.State())), Path: fsm.Path(u.Path)}.String()
		likePrevious := i > 0 && apps[i-1].Path == u.Path
		likeNext := i+1 < len(apps) && apps[i+1].Path == u.Path
		shared := u.Partial || likePrevious || likeNext
		if shared && u.Rule != "" && !u.Misrouted {
			name += " in the balancer " + textfmt.Short(u.Balancer)
		} else if shared && len(u.Hosts) > 0 {
			isOnOtherHost := u.Secondary || !slices.Contains(u.Hosts, u.mainHost(a.table.State()))
			if isOnOtherHost {
				name = u.Path + " on " + textfmt.Short(u.Hosts[0])
			}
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

// causeCode returns why an application is unserved, or "" if there is no specific advice. If its workers differ,
// it is the cause that is quickest to remedy.
func (a availability) causeCode(u *unservedApp) string {
	hasWorker := func(statuses ...string) bool {
		return slices.ContainsFunc(u.Deployments, func(d route.Deployment) bool {
			w := a.workers[fsm.JVMRoute(d.Node.Route)]
			if w == nil {
				return false
			}
			status, _ := w.stateOf(d)
			return slices.Contains(statuses, status)
		})
	}
	switch {
	case u.Misrouted:
		return problem.CauseMisrouted
	case u.Site != nil:
		return problem.CauseVacantSite
	case u.Outage != nil:
		return problem.CauseLost
	case u.MinWorkers > 0:
		return problem.CauseMissing
	case u.replica != "":
		return problem.CauseCutOff
	case hasWorker(route.StatusHeld, route.StatusDraining):
		return problem.CauseHeld
	case hasWorker(route.StatusDown, statusUnreachable):
		return problem.CauseDown
	case hasWorker(stateNotLive):
		return problem.CauseNotLive
	case !slices.ContainsFunc(u.Deployments, func(d route.Deployment) bool { return d.Enabled }):
		return problem.CauseStopped
	}
	return ""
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

// reportedShortages returns the applications with fewer workers than their min_workers, except those
// without any whose path is already reported, and those that are out of service on purpose.
func reportedShortages(state *fsm.State, w *api.WorkerSums) []api.Shortage {
	reported := map[string]bool{}
	for _, u := range w.Unavailable {
		reported[u.Context] = true
	}
	return slices.DeleteFunc(slices.Clone(w.Shortages), func(x api.Shortage) bool {
		return (x.Available == 0 && reported[x.Context]) || isHeldOnAllWorkers(state, x.Context, x.Hosts)
	})
}

func shortageID(x api.Shortage) appid.ID {
	return appid.ID{Host: appid.MainOf(x.Hosts...), Path: fsm.Path(x.Context)}
}

// shortageProblems combines the reported shortages into a problem.
func shortageProblems(a *analysis) []api.Problem {
	p := api.Problem{Code: problem.FewWorkers}
	var paths, details []string
	for _, x := range reportedShortages(a.Table.State(), &a.status.Workers) {
		id := shortageID(x)
		if paths == nil {
			p.Context = x.Context
			p.Alias = exactHost(x.Hosts)
			p.Host = id.Host
			p.Application = id.String()
		}
		name := id.String()
		paths = append(paths, name)
		details = append(details, name+" ("+x.Why()+")")
	}
	if paths == nil {
		return nil
	}
	const prefix = "too few workers for "
	p.Summary = prefix + textfmt.Some(slices.Compact(paths), 3)
	p.Detail = prefix + textfmt.Some(details, 3)
	return []api.Problem{p}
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
		if string(h.Path) != path {
			return false
		}
		isOtherHost := func(host string) bool { return !holdCoversHost(s, &h, host) }
		return h.Alias == "" || (len(hosts) > 0 && !slices.ContainsFunc(hosts, isOtherHost))
	})
}

// holdCoversHost reports whether h names the host, or another host of the same site.
func holdCoversHost(s *fsm.State, h *fsm.AppHold, host string) bool {
	if fsm.Lower(host) == h.Alias || slices.Contains(h.OtherNames(), fsm.CanonicalHost(host)) {
		return true
	}
	if site := s.SiteAt(host, h.Path); site != nil {
		return slices.Contains(site.Hosts, fsm.CanonicalHost(h.Alias))
	}
	return appid.ListedSiteOf(s, h).IncludesHost(s, host)
}

// isHeldUnderAllNames reports whether an application is held under all of its names, although its health checks continue.
func isHeldUnderAllNames(s *fsm.State, id appid.ID) bool {
	return slices.ContainsFunc(s.AppHolds(), func(h fsm.AppHold) bool {
		if h.Path != id.Path || h.Hold.Mode != fsm.HoldAll {
			return false
		}
		coversAllNames := slices.Contains(h.OtherNames(), fsm.AnyName) && holdCoversHost(s, &h, cmp.Or(id.Host, appid.DefaultHost))
		return coversAllNames || appid.ListedSiteOf(s, &h).IncludesHost(s, id.Host)
	})
}
