package raftnode

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/raftnode/internal/membership"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// manageMembers maintains the membership until the term ends. It makes one change at a time, so
// that each decision is based on the result of the previous change.
func (l *leadership) manageMembers() {
	for {
		wait := 500 * time.Millisecond
		if changed, err := l.improveMembership(); err != nil && l.ctx.Err() == nil {
			l.r.log.Debug("failed to change the cluster membership", "error", err)
		} else if changed {
			wait = 50 * time.Millisecond // more changes may be needed
		}
		l.raiseSchema(time.Now())
		l.expireWorkers(time.Now())
		l.yieldToBetterLeader(time.Now())
		if syncutil.Sleep(l.ctx, wait) != nil {
			return
		}
	}
}

// improveMembership makes the most urgent membership change, if any is needed.
func (l *leadership) improveMembership() (changed bool, err error) {
	l.membershipMu.Lock()
	defer l.membershipMu.Unlock()
	c, index := l.membershipView(time.Now())
	next := c.Next(l.r.cfg.patience)
	if next.Kind == membership.None {
		return false, nil
	}
	return true, l.applyChange(next, index, "")
}

// applyChange commits the change c, provided that the current Raft configuration is still the one
// at the given log index. The last argument identifies the operator who requested the change, and
// is empty for automatic changes.
func (l *leadership) applyChange(c membership.Change, index uint64, by string) error {
	const enqueue = time.Second
	id, address := raft.ServerID(c.ID), raft.ServerAddress(c.ID)
	switch c.Kind {
	case membership.Add:
		return l.waitFuture(l.r.raft.AddNonvoter(id, address, index, enqueue))
	case membership.Promote:
		return l.waitFuture(l.r.raft.AddVoter(id, address, index, enqueue))
	case membership.Demote:
		return l.waitFuture(l.r.raft.DemoteVoter(id, index, enqueue))
	case membership.Drop:
		return l.waitFuture(l.r.raft.RemoveServer(id, index, enqueue))
	}
	// Ban the ID before removing it. Gossip still lists the replica, so it would otherwise be added
	// again. If the removal then fails, Cluster.Next retries it before any other change. See
	// docs/decisions/0041-ban-before-removal.md.
	bar := l.r.FromSystem(fsm.BanReplica(c.ID, l.r.peers.nameOf(c.ID)))
	bar.Source = cmp.Or(by, bar.Source)
	if err := l.propose(bar); err != nil {
		return err
	}
	return l.waitFuture(l.r.raft.RemoveServer(id, index, enqueue))
}

// membershipView returns the cluster as this leader sees it, and the log index of its
// configuration. l.membershipMu must be held.
func (l *leadership) membershipView(now time.Time) (membership.Cluster, uint64) {
	r := l.r
	committed := r.fsm.Committed()
	future := r.raft.GetConfiguration()
	c := membership.Cluster{Wanted: r.wantedVoters()}
	member := make(map[string]bool)
	awake := r.pauses.awakeFor() // cap durations at this value, so that a pause of this process is not blamed on a member
	picture := r.picture(now)
	for _, s := range future.Configuration().Servers {
		id := string(s.ID)
		member[id] = true
		m := membership.Member{ID: id, Voter: s.Suffrage == raft.Voter, Leader: id == r.id, Barred: committed.State.Barred(id)}
		known, _ := r.peers.snapshotOf(id)
		m.Leaving = known.report.Leaving || (m.Leader && r.leaving.Load())
		m.Zone, _ = r.zoneOf(id)
		m.Impaired = picture.HasBrokenLink(id) || known.report.hasDiskTrouble()
		if r.cfg.isOrchestrated() {
			m.Slot = r.peers.nameOf(id)
			m.Transient = r.cfg.isTransient(m.Slot)
		}
		if !m.Leader && !known.isReachable(now) {
			m.Unreachable = 1
			m.Succeeded = r.isNameInUse(r.peers.nameOf(id), now)
			if !known.firstFailure.IsZero() {
				m.Unreachable = max(1, min(now.Sub(known.firstFailure), awake))
			}
		}
		if m.Leader || !isUpToDate(known, committed, now) {
			delete(l.upToDateSince, id)
		} else if _, ok := l.upToDateSince[id]; !ok {
			l.upToDateSince[id] = now
		}
		// A member whose last report exchange failed is not up to date. Its timer keeps running,
		// however, so one missed report does not restart the wait.
		if since, ok := l.upToDateSince[id]; ok && known.err == "" {
			m.UpToDate = max(1, min(now.Sub(since), awake))
		}
		c.Members = append(c.Members, m)
	}
	for _, known := range r.peers.snapshotAll() {
		hasReported := known.isReachable(now) && known.report.ID == known.id
		if member[known.id] || !hasReported || known.report.Stopping {
			continue
		}
		if err := r.checkJoin(known, committed.State, now); err != nil {
			r.refusals.logOnce(known.id, known.name, known.address, err)
			continue
		}
		c.Joining = append(c.Joining, known.id)
	}
	return c, future.Index()
}

// isNameInUse reports whether this replica or a reachable member has the given name.
func (r *Replica) isNameInUse(name string, now time.Time) bool {
	return name == r.cfg.Name || slices.ContainsFunc(r.servers(), func(s raft.Server) bool {
		peer, _ := r.peers.snapshotOf(string(s.ID))
		return peer.name == name && peer.isReachable(now)
	})
}

// isUpToDate reports whether a replica is reachable and has applied all but the most recent
// entries.
func isUpToDate(c peerState, committed Applied, now time.Time) bool {
	isRunning := c.isReachable(now) && !c.report.Stopping
	hasCaughtUp := !c.report.Boot && c.report.AppliedIndex+128 >= committed.Index
	return isRunning && hasCaughtUp
}

// checkJoin returns an error if the reachable non-member c must not be added. Its report arrived on
// the cluster port, so TLS has already authenticated it and its ID.
func (r *Replica) checkJoin(c peerState, s *fsm.State, now time.Time) error {
	switch {
	case s.Barred(c.id):
		return fmt.Errorf("%w: delete its data directory to rejoin", ErrRemoved)
	case c.report.ClusterID != "" && c.report.ClusterID != s.ClusterID():
		return transport.OtherCluster(r.cfg.Name, s.ClusterID(), c.name, c.report.ClusterID)
	case c.report.Promise != nil && c.report.Promise.ClusterID != s.ClusterID():
		return errors.New("has already agreed to form a cluster with other replicas")
	case c.report.Schema < s.Schema():
		return fmt.Errorf("its binary supports log schema versions up to %d, but the cluster uses version %d: upgrade it", c.report.Schema, s.Schema())
	case c.name == r.cfg.Name:
		return fmt.Errorf("replica.name: %s is %w (%s)", c.name, ErrNameTaken, r.Address())
	}
	for _, m := range r.servers() {
		other, _ := r.peers.snapshotOf(string(m.ID))
		if string(m.ID) != r.id && other.name == c.name && other.isReachable(now) {
			return fmt.Errorf("replica.name: %s is %w (%s)", c.name, ErrNameTaken, other.address)
		}
	}
	return nil
}

// wantedVoters returns the target number of voters.
func (r *Replica) wantedVoters() int {
	if n := r.State().State.Settings().Voters; n > 0 {
		return n
	}
	return r.cfg.WantedVoters
}
