package clusterstatus

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
)

// Listeners are local settings and workers are shared, so one of them comes first when a TCP service is set up.
// These problems therefore leave the cluster healthy, unless clients are being turned away.

// missingTCPWorkerProblems reports the TCP listeners whose balancer has no TCP worker. It omits the applications
// that are reported as unavailable, or that are out of service on purpose.
func missingTCPWorkerProblems(a *analysis) (list []api.Problem) {
	if a.State.ClusterID() == "" {
		return nil
	}
	workers := tcpWorkersByBalancer(a.Table.LocalState())
	listeners := tcpListenersByBalancer(a.status.Replicas)
	for _, balancer := range slices.Sorted(maps.Keys(listeners)) {
		path := string(fsm.TCPPath(balancer))
		isReported := slices.ContainsFunc(a.unserved, func(u unservedApp) bool { return u.Path == path })
		if workers[balancer] != nil || isReported || isHeldOnAllWorkers(a.State, path, nil) {
			continue
		}
		p := api.Problem{Code: problem.TCPWorkersMissing, Context: path, Summary: "the balancer " + balancer + " has no TCP worker"}
		p.Detail = p.Summary + ", so connections to " + textfmt.Some(listeners[balancer], 3) + " are reset"
		if slices.ContainsFunc(a.status.Workers.Affected, func(f api.FailingApplication) bool { return f.Context == path }) {
			p.Cause = problem.CauseInDemand
		}
		list = append(list, p)
	}
	return list
}

// missingTCPListenerProblems reports the TCP workers to which no replica forwards. It needs the reports of all.
func missingTCPListenerProblems(a *analysis) (list []api.Problem) {
	if slices.ContainsFunc(a.status.Replicas, func(r api.Replica) bool { return !r.Reachable }) {
		return nil
	}
	workers := tcpWorkersByBalancer(a.State)
	listeners := tcpListenersByBalancer(a.status.Replicas)
	for _, balancer := range slices.Sorted(maps.Keys(workers)) {
		if listeners[balancer] == nil {
			summary := "no listener forwards TCP to the balancer " + balancer
			list = append(list, api.Problem{Code: problem.TCPListenerMissing, Context: string(fsm.TCPPath(balancer)),
				Summary: summary, Detail: summary + ", so no connection reaches " + textfmt.Some(workers[balancer], 3)})
		}
	}
	return list
}

// tcpWorkersByBalancer returns the sorted names of the registered TCP workers.
func tcpWorkersByBalancer(s *fsm.State) map[string][]string {
	names := map[string][]string{}
	for _, n := range s.LiveNodes() {
		if n.Config.IsTCP() {
			names[n.Config.Balancer] = append(names[n.Config.Balancer], string(n.Route))
		}
	}
	for _, list := range names {
		slices.SortFunc(list, textfmt.Natural)
	}
	return names
}

// tcpListenersByBalancer returns the addresses of the TCP listeners of the reachable replicas.
func tcpListenersByBalancer(replicas []api.Replica) map[string][]string {
	addresses := map[string][]string{}
	for _, r := range replicas {
		for i, shown := range r.TrafficAddresses() {
			balancer := r.Addresses.TCP[r.Addresses.Traffic[i]]
			if balancer != "" && r.Reachable {
				addresses[balancer] = append(addresses[balancer], shown)
			}
		}
	}
	return addresses
}
