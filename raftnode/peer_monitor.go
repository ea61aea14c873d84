package raftnode

import (
	"cmp"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/raftnode/internal/transport"
)

// watcher compares the reports of one round with what was known before, and logs what has
// changed. One goroutine uses it.
type watcher struct {
	r      *Replica
	seen   map[string]seen // the members, by id
	target uint64          // applied index that some replica had at the last round
	last   time.Time       // round
}

// seen is what was logged of a member.
type seen struct {
	since  time.Time // first seen as a member
	joined bool      // "replica joined" was logged, or is not to be
	voter  bool
}

// look is called after each round of reports.
func (w *watcher) look(now time.Time) {
	w.lookAtMembers(now)
	w.lookAtReach(now)
	w.lookAtStates(now)
	w.lookAtGossip()
	w.remember()
	w.last = now
	hinted := make(map[string]bool)
	for _, h := range w.r.c.Hints() {
		hinted[h.ID] = true
	}
	w.r.roster.keep(func(id string) bool { _, member := w.seen[id]; return member || hinted[id] })
}

// lookAtMembers logs changes of Raft's configuration.
func (w *watcher) lookAtMembers(now time.Time) {
	r, servers := w.r, w.r.servers()
	if w.seen == nil {
		w.seen = make(map[string]seen)
		if r.booted { // the members from before the restart do not join now
			for _, m := range servers {
				w.seen[string(m.ID)] = seen{since: now, joined: true, voter: m.Suffrage == raft.Voter}
			}
		}
	}
	s := r.Status()
	tell := func(msg, id string) {
		r.log.Info(msg, "name", r.roster.nameOf(id), "id", id, "address", r.roster.addressOf(id), "voters", s.Voters, "failure_tolerance", s.Tolerance)
	}
	member := make(map[string]bool)
	for _, m := range servers {
		id, voter := string(m.ID), m.Suffrage == raft.Voter
		member[id] = true
		was, ok := w.seen[id]
		if !ok {
			was = seen{since: now, joined: id == r.id, voter: voter}
		}
		// Its name comes with its first report: wait for that, but not for ever.
		if c, _ := r.roster.copy(id); !was.joined && (c.name != "" || now.Sub(was.since) > unreachableAfter) {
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
		w.seen[id] = was
	}
	for id := range w.seen {
		if !member[id] {
			delete(w.seen, id)
			tell("replica removed", id)
		}
	}
}

// lookAtReach logs which members cannot be reached any more, and which can again.
func (w *watcher) lookAtReach(now time.Time) {
	r := w.r
	for id := range w.seen {
		c, ok := r.roster.copy(id)
		if !ok || id == r.id || c.answered.IsZero() && c.tried.IsZero() || c.down == !c.reachable(now) {
			continue
		}
		r.roster.update(id, func(c *contact) { c.down = !c.down })
		who := []any{"name", r.roster.nameOf(id), "id", id, "address", r.roster.addressOf(id)}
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

// lookAtStates notes which replicas are behind the others, and compares their states with
// this one's.
func (w *watcher) lookAtStates(now time.Time) {
	r, target := w.r, w.target
	reached := func(index uint64, boot bool) {
		if !boot {
			w.target = max(w.target, index)
		}
	}
	mine := r.report()
	w.noteBehind(mine.AppliedIndex < target, now)
	reached(mine.AppliedIndex, mine.Boot)
	for _, c := range r.roster.all() {
		if _, member := w.seen[c.id]; !member || c.report.ID == "" {
			continue
		}
		reached(c.report.AppliedIndex, c.report.Boot)
		if c.putBack.After(w.last) {
			r.log.Warn("replica put back", "name", c.name, "had", c.had, "has", c.has, "advice", "never restore a data directory: acknowledged changes can be lost")
		}
		r.roster.update(c.id, func(c *contact) {
			if c.report.AppliedIndex >= target {
				c.behind = time.Time{}
			} else if c.behind.IsZero() {
				c.behind = now
			}
		})
		w.compare(c, now)
	}
}

// noteBehind keeps since when this replica itself is behind the others.
func (w *watcher) noteBehind(behind bool, now time.Time) {
	switch {
	case !behind:
		w.r.behind.Store(nil)
	case w.r.behind.Load() == nil:
		w.r.behind.Store(&now)
	}
}

// compare checks that another replica's state, at the index of its last report, is the one
// that this replica had there. This also applies during a rolling upgrade.
func (w *watcher) compare(c contact, now time.Time) {
	r, index := w.r, c.report.AppliedIndex
	mine, ok := r.machine.HashAt(index)
	if !ok || c.report.Boot || c.report.Schema < firstComparedSchema || c.compared == index {
		return
	}
	equal := c.report.StateHash == mine.String()
	r.roster.update(c.id, func(c *contact) {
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
	majority := r.majorityAt(index)
	r.log.Error("state differs", "index", index, "hash", mine.String(), "peer", r.roster.nameOf(c.id), "peer_hash", c.report.StateHash, "majority", majority)
	if majority != "" && majority != mine.String() {
		r.diverge(Divergence{Index: index, Hash: mine.String(), Majority: majority, Since: now})
	}
}

// lookAtGossip looks for replicas of another cluster in this one's gossip: a data directory
// was copied or recovered, or two clusters were formed apart. This replica never dials them.
func (w *watcher) lookAtGossip() {
	r, mine := w.r, w.r.home.get().ClusterID
	for _, h := range r.c.Hints() {
		if mine != "" && h.ClusterID != "" && h.ClusterID != mine && h.ID != r.id {
			r.refusals.tell(h.ID, h.Name, h.Address, transport.OtherCluster(r.c.Name, mine, h.Name, h.ClusterID))
		}
	}
}

// remember keeps the names and addresses of the other members in replica.json, for a start
// while they are down.
func (w *watcher) remember() {
	r := w.r
	was := r.home.get().Known
	var list []known
	for _, m := range r.servers() {
		id := string(m.ID)
		if id == r.id {
			continue
		}
		c, _ := r.roster.copy(id)
		k := known{ID: id, Name: c.name, Address: c.address}
		if i := slices.IndexFunc(was, func(old known) bool { return old.ID == id }); i >= 0 {
			k.Name, k.Address = cmp.Or(k.Name, was[i].Name), cmp.Or(k.Address, was[i].Address)
		}
		list = append(list, k)
	}
	slices.SortFunc(list, func(a, b known) int { return cmp.Compare(a.ID, b.ID) })
	if r.home.readOnly || len(list) == 0 || slices.Equal(list, was) {
		return
	}
	err := r.home.change(func(is *identity) error {
		is.Known = list
		return nil
	})
	if err != nil {
		r.log.Warn("failed to save the member list", "error", err)
	}
}
