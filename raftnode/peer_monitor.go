package raftnode

import (
	"cmp"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/internal/datadir"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// A peerMonitor compares each round of reports with the previous one and logs the changes. It is
// not safe for concurrent use.
type peerMonitor struct {
	r       *Replica
	members map[string]memberRecord // what has been logged about each member, by ID
	target  uint64                  // highest applied index of any replica in the previous round
	last    time.Time               // time of the previous round
}

// A memberRecord tracks what has been logged about a member.
type memberRecord struct {
	since  time.Time // when the replica was first seen as a member
	joined bool      // "replica joined" has been logged or is not needed
	voter  bool
}

// update is called after each round of reports.
func (w *peerMonitor) update(now time.Time) {
	w.logMembershipChanges(now)
	w.logReachabilityChanges(now)
	w.checkPeerStates(now)
	w.logForeignClusters()
	w.saveKnownPeers()
	w.last = now
	hinted := make(map[string]bool)
	for _, h := range w.r.cfg.Hints() {
		hinted[h.ID] = true
	}
	w.r.peers.retainOnly(func(id string) bool { _, member := w.members[id]; return member || hinted[id] })
}

// logMembershipChanges logs changes to the Raft configuration.
func (w *peerMonitor) logMembershipChanges(now time.Time) {
	r, servers := w.r, w.r.servers()
	if w.members == nil {
		w.members = make(map[string]memberRecord)
		if r.hadLog { // do not log existing members as joining after a restart
			for _, m := range servers {
				w.members[string(m.ID)] = memberRecord{since: now, joined: true, voter: m.Suffrage == raft.Voter}
			}
		}
	}
	s := r.Status()
	tell := func(msg, id string) {
		r.log.Info(msg, "name", r.peers.nameOf(id), "id", id, "address", r.peers.addressOf(id), "voters", s.Voters, "failure_tolerance", s.Tolerance)
	}
	member := make(map[string]bool)
	for _, m := range servers {
		id, voter := string(m.ID), m.Suffrage == raft.Voter
		member[id] = true
		was, ok := w.members[id]
		if !ok {
			was = memberRecord{since: now, joined: id == r.id, voter: voter}
		}
		// The name arrives with the member's first report, so wait a limited time for it.
		if c, _ := r.peers.snapshotOf(id); !was.joined && (c.name != "" || now.Sub(was.since) > unreachableAfter) {
			was.joined = true
			tell("replica joined", id)
		}
		if voter != was.voter {
			was.voter = voter
			if voter {
				tell("replica promoted", id)
			} else {
				tell("replica demoted", id)
			}
		}
		w.members[id] = was
	}
	for id := range w.members {
		if !member[id] {
			delete(w.members, id)
			tell("replica removed", id)
		}
	}
}

// logReachabilityChanges logs the members that have become unreachable or reachable.
func (w *peerMonitor) logReachabilityChanges(now time.Time) {
	r := w.r
	for id := range w.members {
		c, ok := r.peers.snapshotOf(id)
		if !ok || id == r.id {
			continue
		}
		wasContacted := !c.lastSuccess.IsZero() || !c.firstFailure.IsZero()
		isDown := !c.isReachable(now)
		if !wasContacted || c.down == isDown {
			continue
		}
		r.peers.update(id, func(c *peerState) { c.down = !c.down })
		who := []any{"name", r.peers.nameOf(id), "id", id, "address", r.peers.addressOf(id)}
		switch {
		case c.down:
			r.log.Info("replica reachable", who...)
		case c.report.Stopping:
			r.log.Info("replica left", who...)
		default:
			r.log.Warn("replica unreachable", append(who, "error", c.err)...)
		}
	}
}

// checkPeerStates records which replicas are lagging, and compares their state hashes with the
// local ones.
func (w *peerMonitor) checkPeerStates(now time.Time) {
	r, target := w.r, w.target
	reached := func(index uint64, boot bool) {
		if !boot {
			w.target = max(w.target, index)
		}
	}
	mine := r.State()
	w.noteBehind(mine.Index < target, now)
	reached(mine.Index, r.isBootState(mine))
	for _, c := range r.peers.snapshotAll() {
		if _, member := w.members[c.id]; !member || c.report.ID == "" {
			continue
		}
		reached(c.report.AppliedIndex, c.report.Boot)
		if c.putBack.After(w.last) {
			r.log.Warn("replica put back", "name", c.name, "had", c.had, "has", c.has, "advice", "never restore a data directory: acknowledged changes can be lost")
		}
		r.peers.update(c.id, func(c *peerState) {
			if c.report.AppliedIndex != c.progress.index || !c.isReachable(now) {
				c.progress = progress{c.report.AppliedIndex, now}
			}
			if c.report.AppliedIndex >= target {
				c.behind = time.Time{}
			} else if c.behind.IsZero() {
				c.behind = now
			}
		})
		w.compareHash(c, now)
	}
}

// noteBehind records when this replica started to lag behind the others.
func (w *peerMonitor) noteBehind(behind bool, now time.Time) {
	switch {
	case !behind:
		w.r.behind.Store(nil)
	case w.r.behind.Load() == nil:
		w.r.behind.Store(&now)
	}
}

// compareHash checks that the state hash in a peer's last report equals the local hash at the same
// index. This also applies during a rolling upgrade.
func (w *peerMonitor) compareHash(c peerState, now time.Time) {
	r, index := w.r, c.report.AppliedIndex
	mine, ok := r.fsm.HashAt(index)
	isComparable := ok && !c.report.Boot && c.report.Schema >= fsm.MinSchema
	if !isComparable || c.compared == index {
		return
	}
	equal := c.report.StateHash == mine.String()
	r.peers.update(c.id, func(c *peerState) {
		c.compared = index
		switch {
		case equal:
			c.differs = time.Time{}
		case c.differs.IsZero():
			c.differs, c.differsAt = now, index
		}
	})
	if equal || !c.differs.IsZero() {
		return
	}
	majority := r.majorityHashAt(index)
	r.log.Error("state differs", "index", index, "hash", mine.String(), "peer", r.peers.nameOf(c.id), "peer_hash", c.report.StateHash, "majority", majority)
	if majority != "" && majority != mine.String() {
		r.handleDivergence(Divergence{Index: index, Hash: mine.String(), Majority: majority, Since: now})
	}
}

// logForeignClusters logs replicas that appear in gossip but belong to another cluster. That
// happens if a data directory was copied or recovered, or if two clusters were formed
// independently. This replica never dials them.
func (w *peerMonitor) logForeignClusters() {
	r, mine := w.r, w.r.dataDir.Identity().ClusterID
	for _, h := range r.cfg.Hints() {
		isForeign := mine != "" && h.ClusterID != "" && h.ClusterID != mine
		if isForeign && h.ID != r.id {
			r.refusals.logOnce(h.ID, h.Name, h.Address, transport.OtherCluster(r.cfg.Name, mine, h.Name, h.ClusterID))
		}
	}
}

// saveKnownPeers stores the names, addresses and zones of the other members in replica.json, so that
// they are available after a restart while those members are down.
func (w *peerMonitor) saveKnownPeers() {
	r := w.r
	was := r.dataDir.Identity().Known
	var list []datadir.KnownPeer
	for _, m := range r.servers() {
		id := string(m.ID)
		if id == r.id {
			continue
		}
		c, _ := r.peers.snapshotOf(id)
		k := datadir.KnownPeer{ID: id, Name: c.name, Address: c.address, Zone: c.report.Zone}
		if i := slices.IndexFunc(was, func(old datadir.KnownPeer) bool { return old.ID == id }); i >= 0 {
			k.Name = cmp.Or(k.Name, was[i].Name)
			k.Address = cmp.Or(k.Address, was[i].Address)
			if c.name == "" { // no report since startup
				k.Zone = was[i].Zone
			}
		}
		list = append(list, k)
	}
	slices.SortFunc(list, func(a, b datadir.KnownPeer) int { return cmp.Compare(a.ID, b.ID) })
	if r.dataDir.ReadOnly || len(list) == 0 || slices.Equal(list, was) {
		return
	}
	err := r.dataDir.UpdateIdentity(func(is *datadir.Identity) error {
		is.Known = list
		return nil
	})
	if err != nil {
		r.log.Warn("failed to save the member list", "error", err)
	}
}
