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

// exposureSchema is the schema version from which an exposure is a problem rather than a notice. The CLI of
// release 0.6.0 treats the unknown code as a fault of the cluster, which would stop a rolling upgrade.
const exposureSchema = 8

// maxExposures limits the exposures that are described, because each remedy can examine all workers.
const maxExposures = 10

func exposureProblems(a *analysis) []admin.Problem {
	if a.State.Schema() < exposureSchema {
		return nil
	}
	return findExposures(a.State, a.Table, a.State.Nodes()).problems(a.State, a.Table)
}

// exposureNotices replaces exposureProblems until the upgrade is finalized.
func exposureNotices(s *fsm.State, t *route.Table) []string {
	if s.Schema() >= exposureSchema {
		return nil
	}
	return findExposures(s, t, s.Nodes()).warnings(s, t)
}

// RolloutWarnings describes how new visitors bypass a rollout of s, with the remedies.
func RolloutWarnings(s *fsm.State, t *route.Table, r *fsm.Rollout) []string {
	workers := slices.DeleteFunc(slices.Clone(s.Nodes()), func(n *fsm.Node) bool { return r.ContextOn(n) == nil })
	found := findExposures(s, t, workers)
	for x, hosts := range found {
		isCovered := func(h workerHost) bool { return r.Covers(x.balancer, h.vhost.Aliases) }
		if x.application.Path != r.Path || !slices.ContainsFunc(hosts, isCovered) {
			delete(found, x)
		}
	}
	return found.warnings(s, t)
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

// remedy returns the advice that ends x on its workers, and leaves both applications available.
func (x exposure) remedy(s *fsm.State, t *route.Table, hosts []workerHost) string {
	// The command names the workers, because other teams and balancers can have a domain of the same name.
	command := func(verb string, path fsm.Path) textfmt.CommandLine {
		return textfmt.Command("quorate", verb).Operands(workerNames(hosts)...).Flag("--context", x.selector(hosts, path))
	}
	if x.hasSafeWorker(s, t, x.entrance) {
		return fmt.Sprintf("Run `%s` now, and `%s` when these workers are to get new sessions again.",
			command("drain", x.entrance).Flag("--keep", "1").Switch("--no-wait", true), command("release", x.entrance))
	}
	advice := fmt.Sprintf("No other worker can take over %s, so start or release one, or give one of the applications another cookie name.", x.entrance)
	// A hold of any other version would block its rollout or the rollback.
	if path := x.application.Path; x.version == losingVersion && x.hasSafeWorker(s, t, path) {
		advice += fmt.Sprintf(" Or, to move the existing sessions too, run `%s` now, and `%s` once these workers have a new version.",
			command("hold", path), command("release", path))
	}
	return advice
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
