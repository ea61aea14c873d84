package clusterstatus

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/proxy/route"
)

// maxHealthProblems limits the problems of one code, because a database outage affects every worker.
const maxHealthProblems = 20

// healthProblems returns a problem for each application that fails its health check on all workers, and one
// for each other unhealthy application on a worker. Unreachable workers are reported elsewhere.
func healthProblems(a *analysis) (list []api.Problem) {
	type application struct {
		id       appid.ID
		balancer string
	}
	allFailing, count := map[application]bool{}, map[string]int{}
	for _, w := range a.workers {
		contexts := a.served.unhealthy[w.node.Route]
		if len(contexts) == 0 || w.status == statusUnreachable || w.status == route.StatusHeld {
			continue
		}
		for _, key := range slices.SortedFunc(maps.Keys(contexts), func(a, b vhostContext) int {
			return cmp.Or(cmp.Compare(a.path, b.path), cmp.Compare(a.vhost, b.vhost))
		}) {
			h := contexts[key]
			name := appid.ID{Host: mainHostOf(a.State, w.node, key.vhost), Path: key.path}
			if h.Standby || isHeldUnderAllNames(a.State, name) {
				continue
			}
			p := api.Problem{Code: problem.WorkerOutlier, Since: h.Since, Context: string(key.path), Alias: cmp.Or(name.Host, h.alias), Host: name.Host, Worker: string(w.node.Route),
				Detail: fmt.Sprintf("%s on worker %s %s", name, w.node.Route, &h.ContextHealth)}
			if h.State == route.HealthUnhealthy {
				p.Code = problem.HealthCheckFailing
			}
			app := application{name, w.node.Config.Balancer}
			if h.AllFailing && !allFailing[app] {
				allFailing[app] = true
				all := p
				all.Worker = ""
				all.Code = problem.AllChecksFailing
				all.Summary = fmt.Sprintf("%s fails its health check on all workers", name)
				all.Detail = all.Summary + " that accept new sessions in the balancer " + app.balancer + ", so the check is ignored and traffic continues"
				if key.path.IsTCP() {
					all.Detail = all.Summary + " that accept new connections, so each replica uses only the workers that it last saw pass"
				}
				list = slices.Insert(list, 0, all)
			}
			list = append(list, p)
		}
	}
	return slices.DeleteFunc(list, func(p api.Problem) bool {
		count[p.Code]++
		return count[p.Code] > maxHealthProblems
	})
}

// overLimitProblems returns a problem for each limit that a worker exceeds, up to a fixed maximum.
func overLimitProblems(a *analysis) (problems []api.Problem) {
	const limit = 10
	for _, n := range a.State.Nodes() {
		for _, m := range stateview.MissingOf(n) {
			if len(problems) == limit {
				return problems
			}
			problems = append(problems, api.Problem{Code: problem.OverLimit, Detail: "worker " + string(n.Route) + ": " + m.String(), Since: m.Since})
		}
	}
	return problems
}

// rolloutProblems reports the automatic rollbacks that no operator has acknowledged by finishing the rollout.
func rolloutProblems(a *analysis) (list []api.Problem) {
	for _, r := range a.State.Rollouts() {
		if r.State == fsm.RolloutRolledBack && r.By == "" {
			name := appid.OfRollout(a.State, r).String()
			qualifier := appid.RolloutQualifier(a.State, r)
			summary := fmt.Sprintf("the rollout of %s to %s was rolled back", appid.InBalancer(name, qualifier), r.Target())
			list = append(list, api.Problem{Code: problem.RolledBack, Since: time.UnixMilli(r.Since).UTC(), Context: string(r.Path), Alias: r.Alias,
				Host: appid.MainOf(r.Alias), Application: name, Qualifier: qualifier, Summary: summary, Detail: summary + ": " + r.Reason})
		}
	}
	return list
}

// lastingDoubt is how long a new version can be in doubt before that is a problem.
const lastingDoubt = time.Minute

// doubtProblems reports the deployments whose new version has users, and stays in doubt.
func doubtProblems(a *analysis) (list []api.Problem) {
	add := func(p api.Problem, doubt string) {
		if !p.Since.IsZero() && a.Now.Sub(p.Since) >= lastingDoubt {
			p.Host = appid.MainOf(p.Alias)
			p.Summary = "the new version of " + appid.InBalancer(p.Application, p.Qualifier) + " is in doubt"
			p.Detail = p.Summary + ": " + doubt
			list = append(list, p)
		}
	}
	for _, r := range a.Rollouts {
		if r.Step > 0 {
			add(api.Problem{Code: problem.RolloutInDoubt, Since: r.DoubtSince, Context: r.Context, Alias: r.Alias, Application: r.Name(), Qualifier: r.Qualifier}, r.Doubt)
		}
	}
	for _, r := range a.Rolls {
		if !r.SkipJudgement {
			add(api.Problem{Code: problem.RollInDoubt, Since: r.DoubtSince, Context: r.Context, Alias: r.Alias, Application: r.ID().String(), Qualifier: r.Qualifier}, r.Doubt)
		}
	}
	return list
}

// overloadProblems reports the applications that are at their concurrency limit.
func overloadProblems(a *analysis) (list []api.Problem) {
	for _, u := range a.status.Concurrency {
		if summary := u.Application + " is overloaded"; u.IsOverloaded() {
			list = append(list, api.Problem{Code: problem.Overloaded, Since: u.OverloadedSince, Context: u.Context, Alias: u.Alias,
				Host: appid.MainOf(u.Alias), Application: u.Alias + u.Context, Summary: summary, Detail: summary + ": " + u.String()})
		}
	}
	return list
}
