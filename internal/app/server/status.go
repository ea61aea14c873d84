package server

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/listenertls"
	"github.com/quorate/quorate/internal/app/localconfig"
	"github.com/quorate/quorate/internal/app/stateview"
	"github.com/quorate/quorate/internal/app/statusline"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// handleStatus implements GET /api/v1/status.
func (s *Server) handleStatus() admin.Status {
	// Peer reports can be a second old, and many entries can be applied in a second, so request
	// fresh ones.
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	s.replica.Ask(ctx)
	cancel()
	return s.currentStatus()
}

// statusLine returns the first line of `quorate status`.
func (s *Server) statusLine() string {
	now := s.currentStatus()
	return textfmt.Plain(statusline.Of(&now, time.Now(), false)) // no colours, because systemctl prints it
}

// currentStatus returns the status based on the latest peer reports, without querying the peers.
func (s *Server) currentStatus() admin.Status {
	k := s.replica.Status()
	out := admin.Status{
		Cluster: admin.Cluster{
			ID:           k.ClusterID,
			Leader:       k.LeaderName,
			Term:         k.Term,
			Voters:       k.Voters,
			WantedVoters: k.Wanted,
		},
		Replica: admin.Self{
			ID:           s.replica.ID(),
			Name:         s.cfg.Replica.Name,
			Role:         k.Role,
			Voter:        k.Voter,
			Version:      s.options.Version,
			StartedAt:    s.start.UTC(),
			Ready:        len(s.notReady()) == 0,
			AppliedIndex: k.AppliedIndex,
			CommitIndex:  k.CommitIndex,
			LastIndex:    k.LastIndex,
			FirstIndex:   k.FirstIndex,
			StateHash:    k.StateHash.String(),
			Addresses:    s.listenAddresses(),
		},
		Replicas:   []admin.Replica{},
		Problems:   []admin.Problem{},
		LastChange: s.lastChange.Load(),
	}
	if !k.LeaderSince.IsZero() {
		since := k.LeaderSince.UTC()
		out.Cluster.LeaderSince = &since
	}
	if k.Waiting != nil {
		out.Cluster.Forming = s.formingStatus(k.Waiting)
	}
	members, state := s.replica.Members(), s.replica.State().State
	for _, m := range members {
		out.Replicas = append(out.Replicas, memberOf(m, out.Replica))
	}
	for _, p := range slices.Concat(s.membershipProblems(), s.driftProblems(members), expiryProblems(members, time.Now()), crlProblems(members, time.Now()), overLimitProblems(state), refusalProblems(state, members, time.Now()),
		localDriftProblems(members), saturationProblems(members, time.Now()), localFailureProblems(members, time.Now())) {
		if p.Code == problem.Lagging && slices.ContainsFunc(out.Replicas, func(r admin.Replica) bool { return r.Name == p.Replica && r.Reachable && !r.Ready }) {
			p.Detail += ", not ready"
		}
		out.Problems = append(out.Problems, admin.Problem{Code: p.Code, Replica: p.Replica, Detail: p.Detail, Since: p.Since.UTC()})
	}

	out.Workers.Holds = append(stateview.ApplicationsOf(state), workerIntents(state)...)
	out.Workers.Weights = stateview.WeightsOf(state)
	table := s.proxy.Table()
	nodes := table.Nodes()
	standings := s.workers.clusterStatuses(nodes, members)
	unhealthy := mergeHealth(members, time.Now())
	out.Problems = append(out.Problems, unhealthy.problems(standings)...)
	sumWorkers(standings, &out.Workers)
	d := countDeployed(nodes, s.deployCounts.Load())
	s.deployCounts.Store(d)
	out.Workers.Contexts, out.Workers.Applications = d.contexts, d.applications
	if k.ClusterID != "" {
		out.Problems = append(newAvailability(table, standings, unhealthy).problems(&out.Workers), out.Problems...)
	}
	for _, r := range state.Rollouts() {
		out.Rollouts = append(out.Rollouts, s.describeRollout(state, r))
	}
	out.Concurrency = s.clusterQueues(members)
	out.Problems = slices.Concat(out.Problems, rolloutProblems(state), overloadProblems(out.Concurrency))
	out.Cluster.Schema, out.Notices = state.Schema(), upgradeNotices(state, members)
	addHostStatus(&out, table)
	s.floating.addTo(&out, state)
	s.addCertificates(&out, state, members)
	out.Cluster.FailureTolerance = max(0, k.Tolerance-countUnwritableVoters(&out))
	out.Cluster.Healthy = k.ClusterID != "" && k.Leader != "" && !slices.ContainsFunc(out.Problems, degradesCluster)

	t := s.proxy.Stats()
	out.Traffic = admin.Traffic{
		Requests:          t.Requests,
		InFlight:          t.InFlight,
		ClientConnections: t.ClientConnections,
		Status:            map[string]uint64{"2xx": t.Class[2], "3xx": t.Class[3], "4xx": t.Class[4], "5xx": t.Class[5]},
	}
	return out
}

// sumWorkers adds the workers to the totals and to the list of unhealthy workers in the status
// summary.
func sumWorkers(workers []workerStatus, sums *admin.WorkerSums) {
	for _, at := range workers {
		if slices.Contains(unhealthyStatuses, at.status) {
			sums.Trouble = append(sums.Trouble, admin.WorkerTrouble{Route: string(at.node.Route), Status: at.status, Why: at.why})
		}
		sums.Total++
		if at.usable && at.status != route.StatusSuspect {
			sums.Usable++
		}
	}
	slices.SortFunc(sums.Trouble, func(a, b admin.WorkerTrouble) int { return textfmt.Natural(a.Route, b.Route) })
}

// countUnwritableVoters returns the number of reachable voters that cannot write to disk, and
// therefore do not contribute to a quorum.
func countUnwritableVoters(s *admin.Status) (voters int) {
	for _, r := range s.Replicas {
		if r.Voter && r.Reachable && slices.ContainsFunc(s.Problems, func(p admin.Problem) bool {
			return p.Replica == r.Name && (p.Code == problem.DiskFull || p.Code == problem.DiskFails || p.Code == problem.DiskSlow)
		}) {
			voters++
		}
	}
	return voters
}

// unhealthyStatuses are the worker statuses that `quorate status` lists individually.
var unhealthyStatuses = []string{route.StatusSlow, route.StatusSuspect, statusUnreachable}

func (s *Server) formingStatus(w *raftnode.Waiting) *admin.Forming {
	f := &admin.Forming{Found: w.Have, Expected: w.Want, Why: w.Why, Silent: []admin.SilentSeed{}}
	if s.gossip != nil {
		for _, x := range s.gossip.SilentSeeds() {
			f.Silent = append(f.Silent, admin.SilentSeed{Address: x.Addr, Why: x.Why})
		}
	}
	return f
}

func degradesCluster(p admin.Problem) bool { return problem.Of(p.Code).Degrades }

func memberOf(m raftnode.Member, self admin.Self) admin.Replica {
	r := admin.Replica{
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
		Addresses:    admin.Addresses(m.Report.Addresses),

		UnreachableWorkers: len(m.Report.Unreachable),
	}
	if m.Self {
		r.Ready, r.AppliedIndex, r.StateHash, r.Version, r.Addresses = self.Ready, self.AppliedIndex, self.StateHash, self.Version, self.Addresses
		r.LastContact = 0
	}
	if m.LastContact < 0 {
		r.LastContact = -1 // no contact since this replica started
	}
	r.Addresses.Cluster = cmp.Or(r.Addresses.Cluster, m.Address)
	return r
}

// driftProblems returns a problem for each shared key that differs on any reachable replica.
func (s *Server) driftProblems(members []raftnode.Member) []raftnode.Problem {
	var problems []raftnode.Problem
	for _, m := range members {
		keys, since := m.Report.Shared, m.Report.StartedAt
		if m.Self {
			keys, since = s.sharedKeyDrift(), s.start
		} else if !m.Reachable {
			continue
		}
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			problems = append(problems, raftnode.Problem{Code: problem.ConfigDiffers, Replica: m.Name, Detail: key + ": " + keys[key], Since: since})
		}
	}
	return problems
}

// overLimitProblems returns a problem for each limit that a worker exceeds, up to a fixed maximum.
func overLimitProblems(st *fsm.State) (problems []raftnode.Problem) {
	const limit = 10
	for _, n := range st.Nodes() {
		for _, m := range stateview.MissingOf(n) {
			if len(problems) == limit {
				return problems
			}
			problems = append(problems, raftnode.Problem{Code: problem.OverLimit, Detail: "worker " + string(n.Route) + ": " + m.String(), Since: m.Since})
		}
	}
	return problems
}

// expiryProblems returns a problem for each certificate on any replica that has expired or expires
// soon.
func expiryProblems(members []raftnode.Member, now time.Time) []raftnode.Problem {
	var problems []raftnode.Problem
	for _, m := range members {
		for _, file := range slices.Sorted(maps.Keys(m.Report.Certificates)) {
			end := m.Report.Certificates[file]
			problems = append(problems, raftnode.Problem{Code: problem.CertificateExpires, Replica: m.Name, Detail: "certificate " + file + " " + listenertls.DescribeExpiry(end, now), Since: end.Add(-listenertls.ExpiryWarning)})
		}
	}
	return problems
}

// membershipProblems returns the problems of the Raft cluster, and one for each replica of another
// cluster that appears in gossip. A removed replica reports only its removal, because its view of
// the others is no longer meaningful.
func (s *Server) membershipProblems() []raftnode.Problem {
	if s.replica.IsRemoved() {
		return []raftnode.Problem{{Code: problem.Removed, Replica: s.cfg.Replica.Name, Detail: "was removed from the cluster"}}
	}
	list := s.replica.Problems()
	mine := s.replica.ClusterID()
	for _, h := range s.gossipHints() {
		if mine != "" && h.ClusterID != "" && h.ClusterID != mine {
			list = append(list, raftnode.Problem{Code: problem.OtherCluster, Replica: h.Name, Detail: "belongs to another cluster, " + textfmt.ShortID(h.ClusterID)})
		}
	}
	return list
}

// localDriftProblems returns a problem for each local setting or token file that differs between
// reachable replicas. It compares only digests that were made with the same secret, and ignores
// replicas that publish none for a key, such as older versions.
func localDriftProblems(members []raftnode.Member) (problems []raftnode.Problem) {
	type setting struct{ key, secret string }
	replicas := map[setting]map[string][]string{} // by digest
	for _, m := range members {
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
		p := raftnode.Problem{Code: problem.SettingsDiffer, Detail: s.key + " differs between " + strings.Join(groups, " and ")}
		if localconfig.HasCredentials(s.key) {
			p.Code, p.Detail = problem.TokensDiffer, "the content of "+p.Detail
		}
		problems = append(problems, p)
	}
	slices.SortFunc(problems, func(a, b raftnode.Problem) int { return strings.Compare(a.Detail, b.Detail) })
	return problems
}

// crlProblems returns a problem for each overdue CRL on any replica.
func crlProblems(members []raftnode.Member, now time.Time) (problems []raftnode.Problem) {
	for _, m := range members {
		for _, file := range slices.Sorted(maps.Keys(m.Report.CRLs)) {
			p := raftnode.Problem{Code: problem.CRLExpires, Replica: m.Name, Detail: "CRL " + file + " " + listenertls.DescribeExpiry(m.Report.CRLs[file], now)}
			if end := m.Report.CRLs[file]; end.Before(now) {
				p.Since = end
			}
			problems = append(problems, p)
		}
	}
	return problems
}
