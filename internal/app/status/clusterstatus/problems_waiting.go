package clusterstatus

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/raftnode"
)

// sumWaiting returns the requests that wait for a worker on the reachable replicas, sorted by application.
func sumWaiting(members []raftnode.Member) (list []admin.WaitingRequests) {
	sums := map[appid.ID]int{}
	for _, m := range members {
		if !m.Reachable {
			continue
		}
		for application, requests := range m.Report.Waiting {
			sums[appid.Parse(application)] += requests
		}
	}
	for _, id := range slices.SortedFunc(maps.Keys(sums), appid.ID.Compare) {
		list = append(list, admin.WaitingRequests{Host: id.Host, Context: string(id.Path), Requests: sums[id]})
	}
	return list
}

// waitingProblems reports the undeployed applications for which requests wait. No request has failed yet, so nothing
// else shows that they are missed. The other causes of a wait have their own problems.
func waitingProblems(a *analysis) (list []admin.Problem) {
	if len(a.status.Waiting) == 0 {
		return nil
	}
	down, vanished := a.downApplications(), a.vanishedApplications()
	for _, w := range a.status.Waiting {
		id := appid.ID{Host: w.Host, Path: fsm.Path(w.Context)}
		if vanished[id] && !down[id] && len(list) < maxHostProblems {
			list = append(list, admin.Problem{Code: problem.RequestsWaiting, Host: w.Host, Context: w.Context,
				Summary: "the clients of " + id.String() + " wait for a worker",
				Detail:  id.String() + " has left its last worker, and " + textfmt.Plural(w.Requests, "request waits", "requests wait") + " for its return"})
		}
	}
	return list
}
