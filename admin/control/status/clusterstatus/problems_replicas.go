package clusterstatus

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
)

// localFailureProblems returns a problem for each local failure of each reachable replica.
func localFailureProblems(a *analysis) (problems []api.Problem) {
	for _, m := range a.Members {
		if !m.Reachable {
			continue
		}
		for _, f := range m.Report.LocalFailures {
			since := a.Now.Add(-m.ReportAge - time.Duration(f.Age)*time.Millisecond)
			problems = append(problems, api.Problem{Code: f.Code, Replica: m.Name, Detail: f.Detail, Since: since})
		}
	}
	return problems
}

// localDriftProblems returns a problem for each local setting or token file that differs between
// reachable replicas. It compares only digests that were made with the same secret, and ignores
// replicas that publish none for a key.
func localDriftProblems(a *analysis) (problems []api.Problem) {
	type setting struct{ key, secret string }
	replicas := map[setting]map[string][]string{} // by digest
	for _, m := range a.Members {
		d := m.Report.Local
		if d == nil || !m.Reachable {
			continue
		}
		for key, digest := range d.ByKey {
			s := setting{key, d.Secret}
			if replicas[s] == nil {
				replicas[s] = map[string][]string{}
			}
			replicas[s][digest] = append(replicas[s][digest], m.Name)
		}
	}
	for s, byDigest := range replicas {
		if len(byDigest) == 1 {
			continue
		}
		var groups []string
		for _, names := range byDigest {
			slices.SortFunc(names, textfmt.Natural)
			groups = append(groups, "["+strings.Join(names, ", ")+"]")
		}
		slices.SortFunc(groups, textfmt.Natural)
		p := api.Problem{Code: problem.SettingsDiffer, Detail: s.key + " differs between " + strings.Join(groups, " and ")}
		if config.IsCredentialsKey(s.key) {
			p.Code, p.Detail = problem.TokensDiffer, "the content of "+p.Detail
		}
		problems = append(problems, p)
	}
	slices.SortFunc(problems, func(a, b api.Problem) int { return strings.Compare(a.Detail, b.Detail) })
	return problems
}

// saturationProblems returns a problem for each saturated pool of each reachable replica.
func saturationProblems(a *analysis) (problems []api.Problem) {
	for _, m := range a.Members {
		if !m.Reachable {
			continue
		}
		for _, p := range m.Report.Saturated {
			problems = append(problems, api.Problem{
				Code:    problem.PoolSaturated,
				Replica: m.Name,
				Detail:  fmt.Sprintf("connection pool for worker %s is saturated (upstream.pool.max_connections is %d)", p.Route, p.Limit),
				Since:   a.Now.Add(-m.ReportAge - time.Duration(p.Age)*time.Millisecond),
			})
		}
	}
	return problems
}

// membershipProblems returns the problems of the Raft cluster, and one for each replica of another
// cluster that appears in gossip. A removed replica reports only its removal, because its view of
// the others is no longer meaningful.
func membershipProblems(a *analysis) (problems []api.Problem) {
	if a.Removed {
		return []api.Problem{{Code: problem.Removed, Replica: a.Self.Name, Detail: "was removed from the cluster"}}
	}
	for _, p := range a.RaftProblems {
		isUnready := func(r api.Replica) bool { return r.Name == p.Replica && r.Reachable && !r.Ready }
		if p.Code == problem.Lagging && slices.ContainsFunc(a.status.Replicas, isUnready) {
			p.Detail += ", not ready"
		}
		problems = append(problems, api.Problem{Code: p.Code, Replica: p.Replica, Detail: p.Detail, Since: p.Since})
	}
	mine := a.Raft.ClusterID
	for _, h := range a.Hints {
		if mine != "" && h.ClusterID != "" && h.ClusterID != mine {
			problems = append(problems, api.Problem{Code: problem.OtherCluster, Replica: h.Name, Detail: "belongs to another cluster, " + textfmt.ShortID(h.ClusterID)})
		}
	}
	return problems
}

// driftProblems returns a problem for each shared key that differs in the file of any reachable replica.
func driftProblems(a *analysis) (problems []api.Problem) {
	for _, m := range a.Members {
		if !m.Reachable {
			continue
		}
		keys := m.Report.Shared
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			problems = append(problems, api.Problem{Code: problem.ConfigDiffers, Replica: m.Name, Detail: key + ": " + keys[key], Since: m.Report.StartedAt})
		}
	}
	return problems
}
