package clusterstatus

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/admin/control/status/statusline"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// Build returns the status of the cluster. It does no I/O, reads no clock and does not modify the input.
func Build(in *Input) api.Status {
	status, _ := BuildAndRemember(in)
	return status
}

// BuildAndRemember is like Build, but also returns the Input.Previous for the next status.
func BuildAndRemember(in *Input) (api.Status, Memory) {
	a := analyze(in)
	out := a.status
	out.Problems = a.detect(detectors)
	out.Cluster.FailureTolerance = max(0, in.Raft.Tolerance-countUnwritableVoters(out))
	addZoneReplicas(out, raftnode.Connectivity(in.Members))
	addVerdicts(out, in.Raft.ClusterID != "" && in.Raft.Leader != "")
	return *out, a.remember()
}

// analyze computes the parts of the status that do not depend on the problems.
func analyze(in *Input) *analysis {
	t := in.Traffic
	out := &api.Status{
		Cluster:      describeCluster(in),
		Replica:      describeSelf(in),
		Replicas:     []api.Replica{},
		Notices:      slices.Concat(upgradeNotices(in.State, in.Members), unpublishedNotices(in.Members)),
		LastChange:   in.LastChange,
		FloatingIPs:  in.FloatingIPs,
		Certificates: in.Certificates,
		Rollouts:     in.Rollouts,
		LiveVersions: stateview.LiveVersionsOf(in.State),
		Rolls:        in.Rolls,
		Waiting:      sumWaiting(in.Members),
		Concurrency:  SumQueues(in.Queues, in.Members),
		Traffic: api.Traffic{
			Requests:          t.Requests,
			InFlight:          t.InFlight,
			ClientConnections: t.ClientConnections,
			Status:            map[string]uint64{"2xx": t.Class[2], "3xx": t.Class[3], "4xx": t.Class[4], "5xx": t.Class[5]},
		},
	}
	for _, m := range in.Members {
		out.Replicas = append(out.Replicas, memberOf(m, out.Replica))
	}
	a := &analysis{Input: in, status: out}
	unhealthy := mergeHealth(in.Members, in.Now)
	a.addWorkers(in.clusterStatuses(in.Table, unhealthy), unhealthy)
	if in.Raft.ClusterID != "" {
		a.addAvailability()
		a.judgeApplications()
	}
	return a
}

// addWorkers adds the status of each worker to the analysis, and their totals to the status.
func (a *analysis) addWorkers(workers []workerStatus, unhealthy clusterHealth) {
	a.workers, a.served = workers, newAvailability(a.Table, workers, unhealthy)
	sums := &a.status.Workers
	sumWorkers(workers, sums)
	sums.Contexts = a.Deployed.contexts
	sums.Applications = a.Deployed.applications
	sums.Holds = append(stateview.ApplicationsOf(a.State), workerIntents(a.State)...)
	sums.Unasked = a.unasked()
	sums.Weights = stateview.WeightsOf(a.State)
}

// addAvailability finds the applications that have no available worker, too few, or workers in only one zone.
func (a *analysis) addAvailability() {
	a.unserved = a.served.unserved()
	a.status.Zones = a.served.zones()
	sums := &a.status.Workers
	sums.Outages = stateview.OutagesOf(a.Table.State())
	sums.Shortages = a.served.shortages()
	sums.Unavailable = a.served.describe(a.unserved[:min(len(a.unserved), maxUnavailable)])
}

func describeCluster(in *Input) api.Cluster {
	k := &in.Raft
	out := api.Cluster{ID: k.ClusterID, Leader: k.LeaderName, Term: k.Term, Voters: k.Voters, WantedVoters: k.Wanted, Schema: in.State.Schema()}
	if !k.LeaderSince.IsZero() {
		out.LeaderSince = new(k.LeaderSince.UTC())
	}
	if w := k.Waiting; w != nil {
		out.Forming = &api.Forming{Found: w.Have, Expected: w.Want, Why: w.Why, Silent: []api.SilentSeed{}}
		for _, x := range in.SilentSeeds {
			out.Forming.Silent = append(out.Forming.Silent, api.SilentSeed{Address: x.Addr, Why: x.Why})
		}
	}
	return out
}

func describeSelf(in *Input) api.Self {
	self, k := in.Self, &in.Raft
	self.Role, self.Voter = k.Role, k.Voter
	self.AppliedIndex, self.CommitIndex = k.AppliedIndex, k.CommitIndex
	self.FirstIndex, self.LastIndex = k.FirstIndex, k.LastIndex
	self.StateHash = k.StateHash.String()
	return self
}

// sumWorkers adds the workers to the totals and to the list of unhealthy workers in the status
// summary.
func sumWorkers(workers []workerStatus, sums *api.WorkerSums) {
	for _, at := range workers {
		if slices.Contains(unhealthyStatuses, at.status) {
			sums.Trouble = append(sums.Trouble, api.WorkerTrouble{Route: string(at.node.Route), Status: at.status, Why: at.why, Awaited: at.isAwaited})
		}
		sums.Total++
		if at.isUsable() {
			sums.Usable++
		}
	}
	slices.SortFunc(sums.Trouble, func(a, b api.WorkerTrouble) int { return textfmt.Natural(a.Route, b.Route) })
}

// countUnwritableVoters returns the number of reachable voters that cannot write to disk, and
// therefore do not contribute to a quorum.
func countUnwritableVoters(s *api.Status) (voters int) {
	for _, r := range s.Replicas {
		if r.Voter && r.Reachable && isUnwritable(s, r) {
			voters++
		}
	}
	return voters
}

func isUnwritable(s *api.Status, r api.Replica) bool {
	return slices.ContainsFunc(s.Problems, func(p api.Problem) bool {
		isDisk := p.Code == problem.DiskFull || p.Code == problem.DiskFails || p.Code == problem.DiskSlow
		return p.Replica == r.Name && isDisk
	})
}

// unhealthyStatuses are the worker statuses that `quorate status` lists individually.
var unhealthyStatuses = []string{route.StatusSlow, route.StatusSuspect, statusUnreachable}

// addVerdicts sets the fields that summarize the problems.
func addVerdicts(s *api.Status, hasLeader bool) {
	degrades := func(p api.Problem) bool { return problem.For(p.Code, p.Cause).Degrades() }
	s.Cluster.Healthy = hasLeader && !slices.ContainsFunc(s.Problems, degrades)
	s.Cluster.Sound = hasLeader && !statusline.HasClusterProblem(s)
	s.Clients = statusline.Clients(s)
}

func memberOf(m raftnode.Member, self api.Self) api.Replica {
	r := api.Replica{
		ID:           m.ID,
		Name:         m.Name,
		Role:         m.Role,
		Voter:        m.Voter,
		Reachable:    m.Reachable,
		Ready:        m.Reachable && m.Report.Ready,
		LastContact:  m.LastContact.Seconds(),
		AppliedIndex: m.Report.AppliedIndex,
		StateHash:    m.Report.StateHash,
		Version:      m.Report.Version,
		Addresses:    api.Addresses(m.Report.Addresses),

		UnreachableWorkers: len(m.Report.Unreachable),

		Zone:        m.Zone,
		ZoneUnknown: m.ZoneUnknown,
	}
	if m.Self {
		r.Ready = self.Ready
		r.AppliedIndex = self.AppliedIndex
		r.StateHash = self.StateHash
		r.Version = self.Version
		r.Addresses = self.Addresses
		r.LastContact = 0
	}
	if m.LastContact < 0 {
		r.LastContact = -1 // no contact since this replica started
	}
	r.Addresses.Cluster = cmp.Or(r.Addresses.Cluster, m.Address)
	return r
}

// maxUnavailable is the number of unavailable applications that the status lists individually.
const maxUnavailable = 1000

// SumQueues describes each application with concurrency limits, summed over this replica (the own
// argument) and the other reachable members.
func SumQueues(own []overload.Usage, members []raftnode.Member) []overload.Usage {
	list, byName := slices.Clone(own), map[string]*overload.Usage{}
	for i := range list {
		byName[list[i].Application] = &list[i]
	}
	for _, m := range members {
		for _, u := range m.Report.Queues {
			if sum := byName[u.Application]; sum != nil && m.Reachable && !m.Self {
				sum.Add(u)
			}
		}
	}
	return list
}
