package clusterstatus

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/proxy/route"
)

// maxExposures limits the exposures that are described, because each remedy can examine all workers.
const maxExposures = 10

func exposureProblems(a *analysis) []admin.Problem {
	return findExposures(a.State, a.Table, a.State.Nodes()).problems(a.State, a.Table)
}

// RolloutWarnings describes how new visitors bypass a rollout of s, with the remedies.
func RolloutWarnings(s *fsm.State, t *route.Table, r *fsm.Rollout) []string {
	workers := slices.DeleteFunc(slices.Clone(s.Nodes()), func(n *fsm.Node) bool { return r.ContextOn(n) == nil })
	list := findExposures(s, t, workers).within(r).warnings(s, t)
	if len(list) == 0 { // otherwise, the remedies name these drains
		drained := findDrainedEntrances(s, t, workers).within(r)
		for _, x := range drained.sorted() {
			list = append(list, fmt.Sprintf("Warning: visitors who open %s first do not reach %s on %s, where %[1]s is drained. To end that drain, run `%[4]s`.",
				x.entrance, x.application, textfmt.Some(workerNames(drained[x]), 5), x.command("release", drained[x], x.entrance)))
		}
	}
	return append(list, weightWarnings(s, r, workers)...)
}

// weightWarnings explains why workers of the new version get no visitors at any step.
func weightWarnings(s *fsm.State, r *fsm.Rollout, workers []*fsm.Node) (list []string) {
	for _, n := range workers {
		if r.State != fsm.RolloutRolledBack && r.VersionOf(n) == fsm.NewVersion && s.WeightOf(n.Route) == 0 {
			list = append(list, fmt.Sprintf("Warning: %s has a weight of 0%%, so it gets no new visitors while another worker is available. To change that, run `%s`.",
				n.Route, textfmt.Command("quorate", "workers", "weight").Operands(string(n.Route), "100%")))
		}
	}
	return list[:min(len(list), maxExposures)]
}

// within returns the part of e that concerns the application of a rollout.
func (e exposures) within(r *fsm.Rollout) exposures {
	part := exposures{}
	for x, hosts := range e {
		isCovered := func(h workerHost) bool { return r.Covers(x.balancer, h.vhost.Aliases) }
		if x.application.Path == r.Path && slices.ContainsFunc(hosts, isCovered) {
			part[x] = hosts
		}
	}
	return part
}

func (e exposures) warnings(s *fsm.State, t *route.Table) (list []string) {
	for _, p := range e.problems(s, t) {
		list = append(list, "Warning: "+p.Detail+". "+p.Remedy)
	}
	return list
}

func (e exposures) problems(s *fsm.State, t *route.Table) (list []admin.Problem) {
	for _, x := range e.sorted()[:min(len(e), maxExposures)] {
		summary := fmt.Sprintf("new visitors can reach the %s version of %s", x.version, x.application)
		list = append(list, admin.Problem{
			Code:    problem.VersionExposed,
			Context: string(x.application.Path),
			Alias:   x.application.Host,
			Host:    x.application.Host,
			Summary: summary,
			Detail:  fmt.Sprintf("%s on %s with the session cookie of %s", summary, textfmt.Some(workerNames(e[x]), 5), x.entrance),
			Remedy:  x.remedy(s, t, e[x]),
		})
	}
	return list
}

// remedy returns the advice that ends x on its workers. It leaves both applications available, and rollbacks effective.
func (x exposure) remedy(s *fsm.State, t *route.Table, hosts []workerHost) string {
	first := ""
	drained := findDrainedEntrances(s, t, s.Nodes())[exposure{balancer: x.balancer, application: x.application, entrance: x.entrance}]
	if drained != nil {
		first = fmt.Sprintf("First run `%s`, because that drain keeps visitors from the right version. ", x.command("release", drained, x.entrance))
	}
	if drained == nil && !x.hasSafeWorker(s, t, x.entrance) {
		return fmt.Sprintf("No other worker can take over %s, so start or release one, or give one of the applications another cookie name.", x.entrance) +
			x.holdAdvice(s, t, hosts)
	}
	if r := rolloutThatNeeds(s, t, hosts, x.entrance); r != nil {
		finish := textfmt.Command("quorate", "rollout", "finish").Operands(appid.OfRollout(s, r).String()).Flag("--balancer", appid.RolloutQualifier(s, r))
		return first + fmt.Sprintf("A rollback needs %s on %s, so do not drain it yet. When you no longer need a rollback, run `%s`, and then `quorate status` for the next step.",
			x.entrance, textfmt.Some(workerNames(hosts), 5), finish) + x.holdAdvice(s, t, hosts)
	}
	until := "when these workers are to get new sessions again"
	if x.version == withheldVersion {
		until = "when the first step starts, or these visitors will stay on the old version"
	}
	drain := x.command("drain", hosts, x.entrance).Flag("--keep", "1").Switch("--no-wait", true)
	advice := first + fmt.Sprintf("Run `%s` now, and `%s` %s.", drain, x.command("release", hosts, x.entrance), until)
	if drained != nil { // that drain may have to stay
		advice += x.holdAdvice(s, t, hosts)
	}
	return advice
}

// holdAdvice returns a further sentence for a losing version. A hold of any other would block its rollout or the rollback.
func (x exposure) holdAdvice(s *fsm.State, t *route.Table, hosts []workerHost) string {
	path := x.application.Path
	if x.version != losingVersion || !x.hasSafeWorker(s, t, path) {
		return ""
	}
	return fmt.Sprintf(" Or, to move the existing sessions too, run `%s` now, and `%s` once these workers have a new version.",
		x.command("hold", hosts, path), x.command("release", hosts, path))
}

// command names the workers, because other teams and balancers can have a domain of the same name.
func (x exposure) command(verb string, hosts []workerHost, path fsm.Path) textfmt.CommandLine {
	return textfmt.Command("quorate", verb).Operands(workerNames(hosts)...).Flag("--context", x.selector(hosts, path))
}

// selector returns the value of --context that selects a path in the site of x, and no other site of its workers.
func (x exposure) selector(hosts []workerHost, path fsm.Path) string {
	id := appid.ID{Host: x.application.Host, Path: path}
	hasOtherSite := func(h workerHost) bool { return len(appid.DeploymentsOf(h.node, path)) > 1 }
	if id.Host == "" && slices.ContainsFunc(hosts, hasOtherSite) {
		id.Host = appid.DefaultHost
	}
	return id.String()
}

func workerNames(hosts []workerHost) (names []string) {
	for _, h := range hosts {
		names = append(names, string(h.node.Route))
	}
	slices.SortFunc(names, textfmt.Natural)
	return slices.Compact(names)
}
