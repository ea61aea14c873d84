package raftnode

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/problem"
)

// Status is what this replica knows of the cluster and of itself.
type Status struct {
	ClusterID   string   // "" until this replica belongs to one
	Waiting     *Waiting // nil once it does, and in the first moment
	Standalone  bool
	Leader      string // id, "" without one
	LeaderName  string
	LeaderSince time.Time // when it was elected; zero without a leader
	LostSince   time.Time // since when there is no leader; zero with one
	Term        uint64

	Voters     int // in Raft's configuration
	LiveVoters int // of these, this replica and those that it reaches
	Wanted     int // voters there should be
	Quorum     int // voters that must agree; 0 without a configuration
	Tolerance  int // voters that may fail from now on

	Role         string // leader, follower, candidate, non-voter
	Voter        bool
	StartedAt    time.Time
	AppliedIndex uint64 // of the state that routes
	StateHash    fsm.Hash
	CommitIndex  uint64
	LastIndex    uint64
	FirstIndex   uint64
}

// Status returns how things are now.
func (r *Replica) Status() Status {
	now := time.Now()
	a := r.State()
	s := Status{
		ClusterID:    r.ClusterID(),
		Standalone:   r.alone,
		Wanted:       r.wanted(),
		Role:         "follower",
		StartedAt:    r.started,
		AppliedIndex: a.Index,
		StateHash:    a.State.Hash(),
	}
	if s.ClusterID == "" {
		s.Waiting = r.formation.waits.Load()
	}
	s.FirstIndex, _ = r.store.FirstIndex()
	s.LastIndex, _ = r.store.LastIndex()
	servers := r.servers()
	for _, m := range servers {
		if m.Suffrage != raft.Voter {
			continue
		}
		s.Voters++
		p, _ := r.roster.copy(string(m.ID))
		if string(m.ID) == r.id || p.reachable(now) {
			s.LiveVoters++
		}
		s.Voter = s.Voter || string(m.ID) == r.id
	}
	if s.Voters > 0 {
		s.Quorum = s.Voters/2 + 1
		s.Tolerance = max(0, s.LiveVoters-s.Quorum)
	}
	s.Role = r.role(s.Voter)
	select {
	case <-r.ready:
		s.Term, s.CommitIndex, s.LastIndex = r.raft.CurrentTerm(), r.raft.CommitIndex(), r.raft.LastIndex()
	default:
		s.Term, _ = r.store.CurrentTerm()
	}
	s.LostSince = r.leader.lostSince()
	if id, since := r.leader.knownSince(); id != "" {
		s.Leader, s.LeaderName, s.LeaderSince = id, r.roster.nameOf(id), since
		if p, ok := r.roster.copy(id); ok && p.report.Role == "leader" && p.reachable(now) {
			// This replica may have started after the election, so the leader knows better.
			s.LeaderSince = p.reported.Add(-time.Duration(p.report.LeadsFor) * time.Millisecond)
		}
	}
	return s
}

// role returns this replica's own role.
func (r *Replica) role(voter bool) string {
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

// report returns what this replica tells the others.
func (r *Replica) report() Report {
	rep := r.c.Report()
	a := r.State()
	hash, ok := r.machine.HashAt(a.Index)
	is := r.home.get()
	rep.ID, rep.Name, rep.ClusterID, rep.Promise = r.id, r.c.Name, is.ClusterID, is.Promise
	rep.Expect, rep.Version, rep.Schema = r.c.BootstrapExpect, r.c.Version, fsm.SchemaVersion
	rep.StartedAt, rep.Resigned, rep.Stopping, rep.Clock = r.started, r.resigned.Load(), r.stopping.Load(), time.Now().UnixMilli()
	if secrets := r.secrets.Load(); secrets != nil {
		for _, s := range *secrets {
			rep.Secrets = append(rep.Secrets, s.String())
		}
	}
	rep.AppliedIndex, rep.StateHash, rep.Boot = a.Index, a.State.Hash().String(), a.Index != 0 && !(ok && hash == a.State.Hash())
	rep.Addresses.Cluster = r.Address()
	rep.Trouble = r.diskProblems()
	voter := slices.ContainsFunc(r.servers(), func(s raft.Server) bool {
		return string(s.ID) == r.id && s.Suffrage == raft.Voter
	})
	rep.Role = r.role(voter)
	if id, since := r.leader.knownSince(); id == r.id {
		rep.LeadsFor = time.Since(since).Milliseconds()
	}
	return rep
}

// Members lists the replicas of the cluster by name, including this one.
func (r *Replica) Members() []Member {
	now := time.Now()
	leader := r.leader.view().id
	var list []Member
	for _, s := range r.servers() {
		id := string(s.ID)
		m := Member{ID: id, Name: r.roster.nameOf(id), Address: r.roster.addressOf(id), Voter: s.Suffrage == raft.Voter, LastContact: -1}
		if id == r.id {
			m.Self, m.Reachable, m.LastContact = true, true, 0
			m.Address, m.Report = r.Address(), r.report()
			m.Role = m.Report.Role
			list = append(list, m)
			continue
		}
		p, _ := r.roster.copy(id)
		m.Reachable, m.Error, m.Report = p.reachable(now), p.err, p.report
		m.Report.ID = id
		if !p.answered.IsZero() {
			m.LastContact = now.Sub(p.answered)
		}
		if !p.made.IsZero() {
			m.ReportAge = now.Sub(p.made)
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

// Problem is something an operator should know of.
type Problem struct {
	Code    string // of internal/base/problem
	Replica string // name, "" for the cluster as a whole
	Detail  string
	Since   time.Time
}

// problems remembers since when each problem has been there.
type problems struct {
	mu    sync.Mutex
	since map[[2]string]time.Time // by code and replica
}

// dated sets since when each problem has been there, and forgets those that are gone.
func (ps *problems) dated(list []Problem, now time.Time) []Problem {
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

// skewed is how far two clocks may be apart.
const skewed = time.Second

// lagsFor is how long a replica may be behind what the others had a second before.
const lagsFor = 5 * time.Second

// gapLasts is how long the history may lack entries: most gaps are filled at once.
const gapLasts = 10 * time.Second

// putBackFor is how long a replica is named that came back with an older copy of its data.
const putBackFor = time.Hour

// Lags says whether this replica is one that Problems calls lagging.
func (r *Replica) Lags() bool {
	t := r.behind.Load()
	return t != nil && time.Since(*t) >= lagsFor
}

// Problems lists what is wrong with the cluster, as this replica sees it, by the members' names.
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
	if t := r.behind.Load(); t != nil && now.Sub(*t) >= lagsFor {
		list = append(list, Problem{Code: problem.Lagging, Replica: r.c.Name, Since: *t, Detail: fmt.Sprintf("at index %d", s.AppliedIndex)})
	}
	if o := r.diverged.Load(); o != nil {
		list = append(list, Problem{Code: problem.StateDiffers, Replica: r.c.Name, Since: o.Since,
			Detail: fmt.Sprintf("state differs from the majority at index %d", o.Index)})
	}
	if gaps, since := r.history.Gaps(); len(gaps) > 0 && now.Sub(since) >= gapLasts {
		list = append(list, Problem{Code: problem.ArchiveGap, Replica: r.c.Name, Since: since,
			Detail: fmt.Sprintf("archive is missing entries %d to %d", gaps[0].From, gaps[len(gaps)-1].To)})
	}
	list = append(list, r.diskProblems()...)
	if l := r.leading.Load(); l != nil {
		list = append(list, l.clock.problems(r.c.Name)...)
	}
	for _, m := range r.servers() {
		if string(m.ID) == r.id {
			continue
		}
		p, ok := r.roster.copy(string(m.ID))
		name := r.roster.nameOf(string(m.ID))
		switch {
		case !ok || p.tried.IsZero() && p.answered.IsZero():
			continue // not asked yet
		case !p.reachable(now):
			list = append(list, Problem{Code: problem.ReplicaUnreachable, Replica: name, Detail: p.err, Since: p.silentSince()})
			continue
		}
		list = append(list, p.report.Trouble...)
		if !p.putBack.IsZero() && now.Sub(p.putBack) < putBackFor {
			list = append(list, Problem{Code: problem.PutBack, Replica: name, Since: p.putBack,
				Detail: fmt.Sprintf("had entry %d but restarted with entries only up to %d", p.had, p.has)})
		}
		if !p.behind.IsZero() && now.Sub(p.behind) >= lagsFor {
			list = append(list, Problem{Code: problem.Lagging, Replica: name, Since: p.behind,
				Detail: fmt.Sprintf("at index %d, %d behind", p.report.AppliedIndex, int64(s.AppliedIndex)-int64(p.report.AppliedIndex))})
		}
		if p.skew.Abs() >= skewed {
			list = append(list, Problem{Code: problem.ClockSkew, Replica: name, Detail: clockDiffers(p.skew, r.c.Name)})
		}
		if !p.differs.IsZero() {
			list = append(list, Problem{Code: problem.StateDiffers, Replica: name, Since: p.differs,
				Detail: fmt.Sprintf("state differs at index %d", p.differsAt)})
		}
		if v := p.report.Version; v != "" && v != r.c.Version {
			list = append(list, Problem{Code: problem.VersionsDiffer, Replica: name, Detail: fmt.Sprintf("runs %s, %s runs %s", v, r.c.Name, r.c.Version)})
		}
	}
	slices.SortStableFunc(list, func(a, b Problem) int { return cmp.Compare(a.Replica, b.Replica) })
	return r.problems.dated(list, now)
}
