package raftnode

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/raftnode/internal/membership"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// manageMembers has the leader look after the membership until its term ends. It makes one
// change at a time, so that each one is judged by what the last one made.
func (l *leadership) manageMembers() {
	for {
		wait := 500 * time.Millisecond
		if changed, err := l.improveMembership(); err != nil && l.ctx.Err() == nil {
			l.r.log.Debug("membership not changed", "error", err)
		} else if changed {
			wait = 50 * time.Millisecond // there may be more to do
		}
		l.raiseSchema(time.Now())
		l.expire(time.Now())
		if syncutil.Sleep(l.ctx, wait) != nil {
			return
		}
	}
}

// improveMembership makes the change that the cluster needs most, if any.
func (l *leadership) improveMembership() (changed bool, err error) {
	l.changing.Lock()
	defer l.changing.Unlock()
	c, index := l.cluster(time.Now())
	next := c.Next(l.r.c.patience)
	if next.Kind == membership.None {
		return false, nil
	}
	return true, l.change(next, index, "")
}

// change has one change committed, if the membership is still that of index. by is the operator who asked for it,
// or "".
func (l *leadership) change(c membership.Change, index uint64, by string) error {
	const enqueue = time.Second
	id, address := raft.ServerID(c.ID), raft.ServerAddress(c.ID)
	switch c.Kind {
	case membership.Add:
		return l.wait(l.r.raft.AddNonvoter(id, address, index, enqueue))
	case membership.Promote:
		return l.wait(l.r.raft.AddVoter(id, address, index, enqueue))
	case membership.Demote:
		return l.wait(l.r.raft.DemoteVoter(id, index, enqueue))
	}
	// Its id is barred first, because gossip still shows the replica and it would be added
	// again. If the removal itself then fails, Next asks for it again before all else.
	bar := l.r.systemCommand(fsm.OpBar)
	bar.ReplicaID, bar.Reason = c.ID, l.r.roster.nameOf(c.ID) // people know it by its name
	bar.Source = cmp.Or(by, bar.Source)
	if _, _, err := l.propose(l.ctx, bar, false); err != nil {
		return err
	}
	return l.wait(l.r.raft.RemoveServer(id, index, enqueue))
}

// cluster returns the cluster as this leader sees it, and the index of its membership in the
// log. The caller holds changing.
func (l *leadership) cluster(now time.Time) (membership.Cluster, uint64) {
	r := l.r
	committed := r.machine.Committed()
	future := r.raft.GetConfiguration()
	c := membership.Cluster{Wanted: r.wanted()}
	member := make(map[string]bool)
	awake := r.pauses.awake() // while this process was stopped it missed what others did not
	for _, s := range future.Configuration().Servers {
		id := string(s.ID)
		member[id] = true
		m := membership.Member{ID: id, Voter: s.Suffrage == raft.Voter, Leader: id == r.id, Barred: committed.State.Barred(id)}
		known, _ := r.roster.copy(id)
		if !m.Leader && !known.reachable(now) {
			m.Unreachable = 1
			if !known.tried.IsZero() {
				m.Unreachable = max(1, min(now.Sub(known.tried), awake))
			}
		}
		if m.Leader || !upToDate(known, committed, now) {
			delete(l.upToDateSince, id)
		} else if _, ok := l.upToDateSince[id]; !ok {
			l.upToDateSince[id] = now
		}
		// While the last answer is missing, a member is not up to date. When the next one comes, its time has gone on.
		if since, ok := l.upToDateSince[id]; ok && known.err == "" {
			m.UpToDate = max(1, min(now.Sub(since), awake))
		}
		c.Members = append(c.Members, m)
	}
	for _, known := range r.roster.all() {
		if member[known.id] || !known.reachable(now) || known.report.ID != known.id || known.report.Stopping {
			continue
		}
		if err := r.whyNotJoin(known, committed.State, now); err != nil {
			r.refusals.tell(known.id, known.name, known.address, err)
			continue
		}
		c.Joining = append(c.Joining, known.id)
	}
	return c, future.Index()
}

// upToDate reports whether a replica is there and has what the cluster had a moment ago.
func upToDate(c contact, committed Applied, now time.Time) bool {
	return c.reachable(now) && !c.report.Stopping && !c.report.Boot && c.report.AppliedIndex+128 >= committed.Index
}

// whyNotJoin says why a live replica that is no member must not become one; nil if it may. Its
// report came over the cluster port, so TLS has accepted it and its id is its own.
func (r *Replica) whyNotJoin(c contact, s *fsm.State, now time.Time) error {
	switch {
	case s.Barred(c.id):
		return fmt.Errorf("%w: delete its data directory to rejoin", ErrRemoved)
	case c.report.ClusterID != "" && c.report.ClusterID != s.ClusterID():
		return transport.OtherCluster(r.c.Name, s.ClusterID(), c.name, c.report.ClusterID)
	case c.report.Promise != nil && c.report.Promise.ClusterID != s.ClusterID():
		return errors.New("has already agreed to form a cluster with other replicas")
	case c.report.Schema < s.Schema():
		return fmt.Errorf("its binary supports log schema versions up to %d, but the cluster uses version %d", c.report.Schema, s.Schema())
	case c.name == r.c.Name:
		return fmt.Errorf("replica.name: %s is %w (%s)", c.name, ErrNameTaken, r.Address())
	}
	for _, m := range r.servers() {
		other, _ := r.roster.copy(string(m.ID))
		if string(m.ID) != r.id && other.name == c.name && other.reachable(now) {
			return fmt.Errorf("replica.name: %s is %w (%s)", c.name, ErrNameTaken, other.address)
		}
	}
	return nil
}

// wanted is how many voters the cluster should have.
func (r *Replica) wanted() int {
	if n := r.State().State.Settings().Voters; n > 0 {
		return n
	}
	return r.c.WantedVoters
}

// raiseSchema has entries written in the newest schema version that every member can read. It
// waits while a member is away, because that one may come back as an older program.
func (l *leadership) raiseSchema(now time.Time) {
	lowest := fsm.SchemaVersion
	for _, m := range l.r.servers() {
		if string(m.ID) == l.r.id {
			continue
		}
		c, _ := l.r.roster.copy(string(m.ID))
		if !c.reachable(now) || c.report.Stopping || c.report.Schema == 0 {
			return
		}
		lowest = min(lowest, c.report.Schema)
	}
	if lowest <= l.r.machine.Committed().State.Schema() {
		return
	}
	cmd := l.r.systemCommand(fsm.OpSchema)
	cmd.Version = lowest
	if s := l.state(); s.Schema() < 2 {
		own := fsm.DefaultSettings()
		if l.r.c.Settings != nil {
			own = *l.r.c.Settings
		}
		settings := s.Settings().Raised(&own)
		cmd.Settings = &settings
	}
	if _, _, err := l.propose(l.ctx, cmd, false); err != nil && l.ctx.Err() == nil {
		l.r.log.Debug("schema version not raised", "error", err)
	}
}
