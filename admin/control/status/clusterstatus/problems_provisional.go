package clusterstatus

import (
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
)

// provisionalProblems returns a problem for each worker that this replica routes to although the
// cluster has not stored its registration.
func provisionalProblems(a *analysis) (problems []api.Problem) {
	for _, n := range a.Table.NodesThat(a.Table.IsProvisional) {
		detail := "worker " + n.Route + " at " + n.Record().Config.URL() + " is provisional"
		problems = append(problems, api.Problem{Code: problem.WorkerProvisional, Replica: a.Self.Name, Detail: detail})
	}
	return problems
}
