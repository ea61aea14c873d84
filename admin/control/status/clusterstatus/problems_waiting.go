package clusterstatus

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode"
)

// sumWaiting returns the requests that wait for a worker on the reachable replicas, sorted by application.
func sumWaiting(members []raftnode.Member) (list []api.WaitingRequests) {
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
		list = append(list, api.WaitingRequests{Host: id.Host, Context: string(id.Path), Requests: sums[id]})
	}
	return list
}

// waitingProblems reports the applications for which requests wait, if nothing else shows that: those that are
// undeployed, and those whose workers this replica has not identified since its own downtime.
func waitingProblems(a *analysis) (list []api.Problem) {
	if len(a.status.Waiting) == 0 {
		return nil
	}
	down, vanished, unproven := a.downApplications(), a.vanishedApplications(), a.unprovenApplications()
	for _, w := range a.status.Waiting {
		id := appid.ID{Host: w.Host, Path: fsm.Path(w.Context)}
		if down[id] || (!vanished[id] && !unproven[id]) || len(list) == maxHostProblems {
			continue
		}
		cause := "it has left its last worker"
		if unproven[id] {
			cause = "none of its workers has shown who it is yet"
		}
		list = append(list, api.Problem{Code: problem.RequestsWaiting, Host: w.Host, Context: w.Context,
			Summary: "the clients of " + id.String() + " wait for a worker",
			Detail:  textfmt.Plural(w.Requests, "request waits", "requests wait") + " for " + id.String() + ", because " + cause})
	}
	return list
}

// unprovenApplications reports for each application whether this replica awaits the STATUS of all of its workers.
func (a *analysis) unprovenApplications() map[appid.ID]bool {
	unproven := map[appid.ID]bool{}
	for d := range a.Table.Deployments() {
		areOthers, isKnown := unproven[d.Context.ID()]
		unproven[d.Context.ID()] = (areOthers || !isKnown) && d.Node.AwaitsStatus.Load()
	}
	return unproven
}
