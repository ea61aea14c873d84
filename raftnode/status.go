package raftnode

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
)

// Status is this replica's view of itself and of the cluster.
type Status struct {
	ClusterID   string   // empty until this replica belongs to a cluster
	Waiting     *Waiting // nil before the first bootstrap attempt and after joining a cluster
	Leader      string   // leader's ID, or "" if there is none
	LeaderName  string
	LeaderSince time.Time // when the leader was elected; zero without a leader
	LostSince   time.Time // when the leader was lost; zero if there is a leader
	Term        uint64

	Voters     int // voters in the Raft configuration
	LiveVoters int // reachable voters, including this replica
	Wanted     int // target number of voters
	Quorum     int // size of a quorum; 0 without a configuration
	Tolerance  int // additional voters that can fail without losing quorum, given the broken links

	Role         string // leader, follower, candidate, non-voter
	Voter        bool
	AppliedIndex uint64 // index of the routing state
	StateHash    fsm.Hash
	CommitIndex  uint64
	LastIndex    uint64
	FirstIndex   uint64
}

// Status returns the current status.
func (r *Replica) Status() Status {
	now := time.Now()
	a := r.State()
	s := Status{
		ClusterID:    r.ClusterID(),
		Wanted:       r.wantedVoters(),
		Role:         "follower",
		AppliedIndex: a.Index,
		StateHash:    a.State.Hash(),
	}
	if s.ClusterID == "" {
		s.Waiting = r.bootstrapper.waiting.Load()
	}
	s.FirstIndex, _ = r.store.FirstIndex()
	s.LastIndex, _ = r.store.LastIndex()
	servers := r.servers()
	for _, m := range servers {
		if m.Suffrage != raft.Voter {
			continue
		}
		s.Voters++
		p, _ := r.peers.snapshotOf(string(m.ID))
		if string(m.ID) == r.id || p.isReachable(now) {
			s.LiveVoters++
		}
		s.Voter = s.Voter || string(m.ID) == r.id
	}
	if s.Voters > 0 {
		s.Quorum = s.Voters/2 + 1
		s.Tolerance = r.picture(now).Tolerance()
	}
	s.Role = r.currentRole(s.Voter)
	select {
	case <-r.ready:
		s.Term = r.raft.CurrentTerm()
		s.CommitIndex = r.raft.CommitIndex()
		s.LastIndex = r.raft.LastIndex()
	default:
		s.Term, _ = r.store.CurrentTerm()
	}
	s.LostSince = r.leader.lostSince()
	if id, since := r.leader.knownSince(); id != "" {
		s.Leader = id
		s.LeaderName = r.peers.nameOf(id)
		s.LeaderSince = since
		if p, ok := r.peers.snapshotOf(id); ok && p.report.Role == "leader" && p.isReachable(now) {
			// Prefer the election time that the leader reports, because this replica may have
			// started after the election.
			s.LeaderSince = p.reported.Add(-time.Duration(p.report.LeadsFor) * time.Millisecond)
		}
	}
	return s
}

func (r *Replica) currentRole(voter bool) string {
	select {
	case <-r.ready:
	default:
		return "follower"
	}
	switch {
	case r.raft.State() == raft.Leader:
		return "leader"
	case !voter:
		return "non-voter"
	case r.raft.State() == raft.Candidate:
		return "candidate"
	}
	return "follower"
}

// localReport returns the report that this replica sends to its peers.
func (r *Replica) localReport() Report {
	rep := r.cfg.Report().sorted()
	if r.cfg.TicketKeys != nil {
		rep.TicketKeys = r.cfg.TicketKeys.Digest()
	}
	a := r.State()
	is := r.dataDir.Identity()
	rep.ID = r.id
	rep.Name = r.cfg.Name
	rep.ClusterID = is.ClusterID
	rep.Promise = is.Promise
	rep.Expect = r.cfg.BootstrapExpect
	rep.Version = r.cfg.Version
	rep.Schema = fsm.SchemaVersion
	rep.StartedAt = r.started
	rep.Resigned = r.resigned.Load()
	rep.Stopping = r.stopping.Load()
	rep.Clock = time.Now().UnixMilli()
	if secrets := r.secrets.Load(); secrets != nil {
		for _, s := range *secrets {
			rep.Secrets = append(rep.Secrets, s.String())
		}
	}
	rep.AppliedIndex = a.Index
	rep.StateHash = a.State.Hash().String()
	rep.Boot = r.isBootState(a)
	rep.Addresses.Cluster = r.Address()
	rep.Zone = r.cfg.Zone
	rep.Links = r.links(time.Now())
	rep.WriteTime = max(1, r.recentWrites.median(time.Now()).Milliseconds())
	rep.Trouble = r.diskProblems()
	rep.Leaving = r.leaving.Load()
	voter := slices.ContainsFunc(r.servers(), func(s raft.Server) bool {
		return string(s.ID) == r.id && s.Suffrage == raft.Voter
	})
	rep.Role = r.currentRole(voter)
	if id, since := r.leader.knownSince(); id == r.id {
		rep.LeadsFor = time.Since(since).Milliseconds()
	}
	return rep
}

// isBootState reports whether a may contain uncommitted entries; see Report.Boot.
func (r *Replica) isBootState(a Applied) bool {
	hash, ok := r.fsm.HashAt(a.Index)
	return a.Index != 0 && !(ok && hash == a.State.Hash())
}

// Members returns all members of the cluster, including this replica, sorted by name.
func (r *Replica) Members() []Member { return r.members(true) }

// Peers is like Members, but omits this replica, whose report takes time proportional to the number
// of workers.
func (r *Replica) Peers() []Member { return r.members(false) }

func (r *Replica) members(withSelf bool) []Member {
	now := time.Now()
	leader := r.leader.currentView().id
	var list []Member
	for _, s := range r.servers() {
		id := string(s.ID)
		if id == r.id && !withSelf {
			continue
		}
		m := Member{ID: id, Name: r.peers.nameOf(id), Address: r.peers.addressOf(id), Voter: s.Suffrage == raft.Voter, LastContact: -1}
		zone, known := r.zoneOf(id)
		m.Zone, m.ZoneUnknown = zone, !known
		if id == r.id {
			m.Self = true
			m.Reachable = true
			m.LastContact = 0
			m.Address = r.Address()
			m.Report = r.localReport()
			m.Role = m.Report.Role
			list = append(list, m)
			continue
		}
		p, _ := r.peers.snapshotOf(id)
		m.Reachable = p.isReachable(now)
		m.Error = p.err
		m.Report = p.report
		m.Report.ID = id
		m.Stopped = p.isStopped(now)
		if !p.lastSuccess.IsZero() {
			m.LastContact = now.Sub(p.lastSuccess)
		}
		if !p.notBefore.IsZero() {
			m.ReportAge = now.Sub(p.notBefore)
		}
		switch {
		case id == leader:
			m.Role = "leader"
		case !m.Voter:
			m.Role = "non-voter"
		case p.report.Role == "candidate":
			m.Role = "candidate"
		default:
			m.Role = "follower"
		}
		list = append(list, m)
	}
	slices.SortFunc(list, func(a, b Member) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	return list
}

// A Problem is a condition that needs an operator's attention.
type Problem struct {
	Code    string // a code from internal/problem
	Replica string // replica name, or "" for the whole cluster
	Detail  string
	Since   time.Time
}

// A problemTracker records when each current problem first appeared.
type problemTracker struct {
	mu    sync.Mutex
	since map[[2]string]time.Time // keyed by problem code and replica name
}

// setStartTimes fills in Since for the problems that lack it, and discards the records of resolved
// problems.
func (ps *problemTracker) setStartTimes(list []Problem, now time.Time) []Problem {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	since := make(map[[2]string]time.Time, len(list))
	for i := range list {
		p := &list[i]
		key := [2]string{p.Code, p.Replica}
		if p.Since.IsZero() {
			p.Since = now
			if t, ok := ps.since[key]; ok {
				p.Since = t
			}
		}
		since[key] = p.Since
	}
	ps.since = since
	return list
}

// maxClockSkew is the clock difference at which skew is reported.
const maxClockSkew = time.Second

// lagThreshold is how long a replica must trail the previous round's highest applied index before
// it is reported as lagging.
const lagThreshold = 5 * time.Second

// stallThreshold is how long a lagging replica must stay at one index before it is reported as stalled.
const stallThreshold = 30 * time.Second

// progress is a replica's applied index, and since when it is known to have been there.
type progress struct {
	index uint64
	since time.Time
}

// stallProblems reports a lagging replica that has applied nothing for stallThreshold, although there was a leader.
func (s *Status) stallProblems(name string, p progress, behind, now time.Time) []Problem {
	since := slices.MaxFunc([]time.Time{p.since, behind, s.LeaderSince}, time.Time.Compare)
	if s.Leader == "" || now.Sub(since) < stallThreshold {
		return nil
	}
	return []Problem{{Code: problem.ReplicationStalled, Replica: name, Since: since,
		Detail: fmt.Sprintf("no progress beyond index %d; the leader is %s", p.index, s.LeaderName)}}
}

// gapThreshold is how long a gap in the archive must persist before it is reported. Most gaps are
// backfilled immediately.
const gapThreshold = 10 * time.Second

// putBackRetention is how long the put_back problem is reported after a replica restarted from a
// stale data directory.
const putBackRetention = time.Hour

// Lags reports whether Problems lists this replica as lagging.
func (r *Replica) Lags() bool {
	t := r.behind.Load()
	return t != nil && time.Since(*t) >= lagThreshold
}

// Problems returns the cluster's problems as seen by this replica, sorted by replica name.
func (r *Replica) Problems() []Problem {
	now := time.Now()
	s := r.Status()
	var list []Problem
	if s.Quorum > 0 && s.Leader == "" {
		list = append(list, Problem{Code: problem.NoLeader, Detail: "no leader", Since: s.LostSince})
	}
	if s.Quorum > 0 && s.Voters < s.Wanted {
		list = append(list, Problem{Code: problem.FewVoters, Detail: fmt.Sprintf("%d of %d voters", s.Voters, s.Wanted)})
	}
	if t := r.behind.Load(); t != nil && now.Sub(*t) >= lagThreshold {
		list = append(list, Problem{Code: problem.Lagging, Replica: r.cfg.Name, Since: *t, Detail: fmt.Sprintf("at index %d", s.AppliedIndex)})
		list = append(list, s.stallProblems(r.cfg.Name, progress{s.AppliedIndex, r.State().At}, *t, now)...)
	}
	if o := r.diverged.Load(); o != nil {
		list = append(list, Problem{Code: problem.StateDiffers, Replica: r.cfg.Name, Since: o.Since,
			Detail: fmt.Sprintf("state differs from the majority at index %d", o.Index)})
	}
	if gaps, since := r.archiver.Gaps(); len(gaps) > 0 && now.Sub(since) >= gapThreshold {
		list = append(list, Problem{Code: problem.ArchiveGap, Replica: r.cfg.Name, Since: since,
			Detail: fmt.Sprintf("archive is missing entries %d to %d", gaps[0].From, gaps[len(gaps)-1].To)})
	}
	list = append(list, r.diskProblems()...)
	list = append(list, r.linkProblems(now)...)
	if l := r.leading.Load(); l != nil {
		list = append(list, l.clock.problems(r.cfg.Name)...)
	}
	for _, m := range r.servers() {
		if string(m.ID) == r.id {
			continue
		}
		p, ok := r.peers.snapshotOf(string(m.ID))
		name := r.peers.nameOf(string(m.ID))
		switch {
		case !ok || (p.firstFailure.IsZero() && p.lastSuccess.IsZero()):
			continue // not contacted yet
		case !p.isReachable(now):
			list = append(list, Problem{Code: problem.ReplicaUnreachable, Replica: name, Detail: p.err, Since: p.unreachableSince()})
			continue
		}
		list = append(list, p.report.Trouble...)
		if !p.putBack.IsZero() && now.Sub(p.putBack) < putBackRetention {
			list = append(list, Problem{Code: problem.PutBack, Replica: name, Since: p.putBack,
				Detail: fmt.Sprintf("its Raft log reached index %d before the restart, but only index %d afterwards", p.had, p.has)})
		}
		if !p.behind.IsZero() && now.Sub(p.behind) >= lagThreshold {
			list = append(list, Problem{Code: problem.Lagging, Replica: name, Since: p.behind,
				Detail: fmt.Sprintf("at index %d, %d behind", p.report.AppliedIndex, int64(s.AppliedIndex)-int64(p.report.AppliedIndex))})
			list = append(list, s.stallProblems(name, p.progress, p.behind, now)...)
		}
		if p.skew.Abs() >= maxClockSkew {
			list = append(list, Problem{Code: problem.ClockSkew, Replica: name, Detail: describeSkew(p.skew, r.cfg.Name)})
		}
		if !p.differs.IsZero() {
			list = append(list, Problem{Code: problem.StateDiffers, Replica: name, Since: p.differs,
				Detail: fmt.Sprintf("state differs at index %d", p.differsAt)})
		}
		if v := p.report.Version; v != "" && v != r.cfg.Version {
			list = append(list, Problem{Code: problem.VersionsDiffer, Replica: name, Detail: fmt.Sprintf("runs %s, %s runs %s", v, r.cfg.Name, r.cfg.Version)})
		}
	}
	slices.SortStableFunc(list, func(a, b Problem) int { return cmp.Compare(a.Replica, b.Replica) })
	return r.problems.setStartTimes(list, now)
}
