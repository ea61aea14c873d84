package server

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/history"
	"github.com/quorate/quorate/internal/app/statusline"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// status answers GET /api/v1/status.
func (s *Server) status() admin.Status {
	// The others' last reports may be a second old. Much is applied in a second, so ask for
	// new ones.
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	s.replica.Ask(ctx)
	cancel()
	return s.known()
}

// headline is the first line of `quorate status`.
func (s *Server) headline() string {
	now := s.known()
	return textfmt.Plain(statusline.Of(&now, time.Now(), false)) // systemctl prints it
}

// known is the status by the last reports of the others.
func (s *Server) known() admin.Status {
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
			Name:         s.conf.Replica.Name,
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
			Addresses:    s.listens(),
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
		out.Cluster.Forming = s.forming(k.Waiting)
	}
	members := s.replica.Members()
	for _, m := range members {
		out.Replicas = append(out.Replicas, memberOf(m, out.Replica))
	}
	for _, p := range slices.Concat(s.membership(), s.differences(members), expiries(members, time.Now()), overLimits(s.replica.State().State), refusals(members, time.Now()),
		saturationProblems(members, time.Now())) {
		if p.Code == problem.Lagging && slices.ContainsFunc(out.Replicas, func(r admin.Replica) bool { return r.Name == p.Replica && r.Reachable && !r.Ready }) {
			p.Detail += ", not ready"
		}
		out.Problems = append(out.Problems, admin.Problem{Code: p.Code, Replica: p.Replica, Detail: p.Detail, Since: p.Since.UTC()})
	}

	state := s.replica.State().State
	out.Workers.Holds = append(history.ApplicationsOf(state), intents(state)...)
	var standings []standing
	nodes := s.proxy.Table().Nodes()
	for _, n := range nodes {
		standings = append(standings, s.workers.standing(n.Record(), members))
	}
	count(standings, &out.Workers)
	d := countDeployed(nodes, s.deployed.Load())
	s.deployed.Store(d)
	out.Workers.Contexts, out.Workers.Applications = d.contexts, d.applications
	if k.ClusterID != "" {
		out.Problems = append(unserved(standings, state.Settings().UseAlias != "false"), out.Problems...)
	}
	out.Cluster.FailureTolerance = max(0, k.Tolerance-unwritable(&out))
	out.Cluster.Healthy = k.ClusterID != "" && k.Leader != "" && !slices.ContainsFunc(out.Problems, degrades)

	t := s.proxy.Stats()
	out.Traffic = admin.Traffic{
		Requests:          t.Requests,
		InFlight:          t.InFlight,
		ClientConnections: t.ClientConnections,
		Status:            map[string]uint64{"2xx": t.Class[2], "3xx": t.Class[3], "4xx": t.Class[4], "5xx": t.Class[5]},
	}
	return out
}

// count adds up workers.
func count(workers []standing, sums *admin.WorkerSums) {
	for _, at := range workers {
		if slices.Contains(troubled, at.status) {
			sums.Trouble = append(sums.Trouble, admin.WorkerTrouble{Route: string(at.node.Route), Status: at.status, Why: at.why})
		}
		sums.Total++
		if at.usable && at.status != route.StatusSuspect {
			sums.Usable++
		}
	}
	slices.SortFunc(sums.Trouble, func(a, b admin.WorkerTrouble) int { return textfmt.Natural(a.Route, b.Route) })
}

// unwritable counts the voters that answer, but store nothing: they are no help to a quorum.
func unwritable(s *admin.Status) (voters int) {
	for _, r := range s.Replicas {
		if r.Voter && r.Reachable && slices.ContainsFunc(s.Problems, func(p admin.Problem) bool {
			return p.Replica == r.Name && (p.Code == problem.DiskFull || p.Code == problem.DiskFails || p.Code == problem.DiskSlow)
		}) {
			voters++
		}
	}
	return voters
}

// warnOfShared names in the log the shared keys of this replica's file that have no effect. People may have changed the
// file and reloaded or restarted the replica, as they do with other keys.
func (s *Server) warnOfShared() {
	if keys := s.sharedKeys(); len(keys) > 0 {
		s.log.Warn("shared keys of the file have no effect", "keys", slices.Sorted(maps.Keys(keys)), "do", "quorate config apply FILE")
	}
}

// troubled are the statuses of workers that `quorate status` names.
var troubled = []string{route.StatusSlow, route.StatusSuspect, statusUnreachable}

func (s *Server) forming(w *raftnode.Waiting) *admin.Forming {
	f := &admin.Forming{Found: w.Have, Expected: w.Want, Why: w.Why, Silent: []admin.SilentSeed{}}
	if s.gossip != nil {
		for _, x := range s.gossip.SilentSeeds() {
			f.Silent = append(f.Silent, admin.SilentSeed{Address: x.Addr, Why: x.Why})
		}
	}
	return f
}

func degrades(p admin.Problem) bool { return problem.Of(p.Code).Degrades }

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
		r.LastContact = -1 // none since the answering replica started
	}
	if r.Addresses.Cluster == "" {
		r.Addresses.Cluster = m.Address
	}
	return r
}

// compared are the answers of sharedKeys for two sets of settings.
type compared struct {
	conf *config.Config
	log  *fsm.Settings
	keys map[string]string
}

// sharedKeys has each `shared` key to which this replica's configuration gives another value
// than the log has. The text beside the key has both values. It is asked once a second, and thousands of rules
// take long, so it remembers the last answer.
func (s *Server) sharedKeys() map[string]string {
	if s.replica.ClusterID() == "" {
		return nil
	}
	conf, now := s.written.Load(), s.replica.State().State
	keys := s.differentSettings(conf, now.Settings())
	if others := s.workerDrift.differences(conf, now); len(others) > 0 {
		keys = maps.Clone(keys)
		keys[others[0].Key] = inFileAndLog(others[0])
	}
	return keys
}

func (s *Server) differentSettings(conf *config.Config, log *fsm.Settings) map[string]string {
	if last := s.compared.Load(); last != nil && last.conf == conf && last.log == log {
		return last.keys
	}
	own := settingsOf(conf.Shared, conf.Voters())
	keys := map[string]string{}
	for _, d := range settingsDifferences(own, log) {
		if d.Key == "shared.voters" && !conf.Shared.Voters.Given {
			continue // auto means the number that the cluster was formed with
		}
		if conf.Given(d.Key) {
			keys[d.Key] = inFileAndLog(d)
		}
	}
	s.compared.Store(&compared{conf, log, keys})
	return keys
}

func inFileAndLog(d config.Difference) string {
	here, there := textfmt.Differing(d.A, d.B)
	return fmt.Sprintf("%s in its file, %s in the cluster", here, there)
}

// differences makes a problem of each key that sharedKeys has on any replica.
func (s *Server) differences(members []raftnode.Member) []raftnode.Problem {
	var problems []raftnode.Problem
	for _, m := range members {
		keys, since := m.Report.Shared, m.Report.StartedAt
		if m.Self {
			keys, since = s.sharedKeys(), s.start
		}
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			problems = append(problems, raftnode.Problem{Code: problem.ConfigDiffers, Replica: m.Name, Detail: key + ": " + keys[key], Since: since})
		}
	}
	return problems
}

// overLimits makes a problem of what limits keep out of the first workers that have such.
func overLimits(st *fsm.State) (problems []raftnode.Problem) {
	const most = 10
	for _, n := range st.Nodes() {
		for _, m := range history.MissingOf(n) {
			if len(problems) == most {
				return problems
			}
			problems = append(problems, raftnode.Problem{Code: problem.OverLimit, Detail: "worker " + string(n.Route) + ": " + m.String(), Since: m.Since})
		}
	}
	return problems
}

// expiries makes a problem of each certificate, on any replica, that ends soon or has ended.
func expiries(members []raftnode.Member, now time.Time) []raftnode.Problem {
	var problems []raftnode.Problem
	for _, m := range members {
		for _, file := range slices.Sorted(maps.Keys(m.Report.Certificates)) {
			end := m.Report.Certificates[file]
			when := "expires in " + textfmt.Duration(end.Sub(now))
			if end.Before(now) {
				when = "expired " + textfmt.Duration(now.Sub(end)) + " ago"
			}
			problems = append(problems, raftnode.Problem{Code: problem.CertificateExpires, Replica: m.Name, Detail: "certificate " + file + " " + when, Since: end.Add(-endSoon)})
		}
	}
	return problems
}

// membership lists the problems of the cluster, and replicas of other clusters that gossip shows. One
// that was removed is no member any more: what it sees of the others is no problem of theirs.
func (s *Server) membership() []raftnode.Problem {
	if s.replica.IsRemoved() {
		return []raftnode.Problem{{Code: problem.Removed, Replica: s.conf.Replica.Name, Detail: "was removed from the cluster"}}
	}
	list := s.replica.Problems()
	mine := s.replica.ClusterID()
	for _, h := range s.hints() {
		if mine != "" && h.ClusterID != "" && h.ClusterID != mine {
			list = append(list, raftnode.Problem{Code: problem.OtherCluster, Replica: h.Name, Detail: "belongs to another cluster, " + textfmt.ShortID(h.ClusterID)})
		}
	}
	return list
}
