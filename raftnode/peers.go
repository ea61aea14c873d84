package raftnode

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode/internal/datadir"
)

// unreachableAfter is how long a peer may fail to respond before it is considered unreachable:
// three rounds of reports. A peer that has never responded is unreachable after its first failure.
const unreachableAfter = 3 * time.Second

// A peerState is what this replica knows about one peer.
type peerState struct {
	id      string
	name    string
	address string // host:port of its cluster port

	lastSuccess  time.Time // last successful exchange; zero if none since startup
	connected    time.Time // first successful exchange since the peer was last unreachable
	firstFailure time.Time // first failed exchange after lastSuccess; zero if none
	err          string    // error of the last exchange, or ""
	refused      bool      // that error is a refused TCP connection
	report       Report    // the most recent report
	reported     time.Time // when that report was received
	notBefore    time.Time // the earliest time at which that report can have been created
	fetched      time.Time // when the peer last fetched the local report
	restarted    time.Time // when the first report of its current process was received
	down         bool      // whether the peer has been logged as unreachable

	skew      time.Duration // how far the peer's clock is off, at least; positive if it is ahead
	behind    time.Time     // when the peer started to lag behind the highest applied index
	progress  progress
	compared  uint64    // index of the last hash compared
	differs   time.Time // when its hash first differed; zero if it matches
	differsAt uint64    // first index at which the hash differed

	putBack  time.Time // when it restarted from a stale data directory; zero if never
	had, has uint64    // its applied index before and after that restart
}

func (c *peerState) isReachable(now time.Time) bool {
	if c.err == "" {
		return !c.lastSuccess.IsZero()
	}
	if c.report.Stopping {
		return false // the peer announced its shutdown, so it gets no grace period
	}
	return !c.lastSuccess.IsZero() && now.Sub(c.lastSuccess) < unreachableAfter
}

// isStopped reports whether the peer's process has evidently ended. Any other unreachable peer may
// still be running behind a partition.
func (c *peerState) isStopped(now time.Time) bool {
	return !c.isReachable(now) && (c.report.Stopping || c.refused)
}

// unreachableSince returns the time of the last response, or of the first failure if the peer has
// never responded.
func (c *peerState) unreachableSince() time.Time {
	if c.lastSuccess.IsZero() {
		return c.firstFailure
	}
	return c.lastSuccess
}

// A peerTable combines what is known about the other replicas from their reports, from gossip, and
// from replica.json.
type peerTable struct {
	name    string // name of the local replica
	dataDir *datadir.Dir
	hints   func() []Hint // returns the replicas discovered by gossip

	mu    sync.Mutex
	known map[string]*peerState // members and gossip peers, by ID
}

// lastCallFailed reports whether the last report exchange with the peer failed.
func (rs *peerTable) lastCallFailed(id string) bool {
	c, _ := rs.snapshotOf(id)
	return c.err != ""
}

// mayRespond reports whether a query should wait for the peer. A peer that has just restarted can be
// serving requests already, while the last failed call was still made to its previous process.
func (rs *peerTable) mayRespond(id string, now time.Time) bool {
	c, _ := rs.snapshotOf(id)
	return c.err == "" || now.Sub(c.restarted) < unreachableAfter
}

// clockAt converts a local time to a reading of the peer's clock, in Unix ms. The result is too early
// by the time that the peer's last report took to arrive. It is 0 if the peer has not reported its clock.
func (rs *peerTable) clockAt(id string, local time.Time) int64 {
	c, _ := rs.snapshotOf(id)
	if c.report.Clock == 0 {
		return 0
	}
	return c.report.Clock + local.Sub(c.reported).Milliseconds()
}

// nameOf returns the name of a replica, or a prefix of its ID if the name is unknown.
func (rs *peerTable) nameOf(id string) string {
	is := rs.dataDir.Identity()
	if id == is.ID {
		return rs.name
	}
	if c, ok := rs.snapshotOf(id); ok && c.name != "" {
		return c.name
	}
	for _, k := range is.Known {
		if k.ID == id && k.Name != "" {
			return k.Name
		}
	}
	for _, h := range rs.hints() {
		if h.ID == id && h.Name != "" {
			return h.Name
		}
	}
	return textfmt.ShortID(id)
}

// addressOf returns the address of a peer's cluster port, or "" if it is unknown. It consults
// gossip first, then the peer's last report, then replica.json.
func (rs *peerTable) addressOf(id string) string {
	for _, h := range rs.hints() {
		if h.ID == id && h.Address != "" {
			return h.Address
		}
	}
	if c, ok := rs.snapshotOf(id); ok && c.address != "" {
		return c.address
	}
	for _, k := range rs.dataDir.Identity().Known {
		if k.ID == id {
			return k.Address
		}
	}
	return ""
}

// lookupAddress adapts addressOf to transport.Config.Lookup.
func (rs *peerTable) lookupAddress(id string) (address string, ok bool) {
	address = rs.addressOf(id)
	return address, address != ""
}

func (rs *peerTable) getOrCreateLocked(id string) *peerState {
	c := rs.known[id]
	if c == nil {
		c = &peerState{id: id}
		if rs.known == nil {
			rs.known = make(map[string]*peerState)
		}
		rs.known[id] = c
	}
	return c
}

// recordReport stores a report received directly from a peer, solicited or not. The made argument
// is the earliest time at which the report can have been created. An inbound report does not prove
// that the peer is reachable from here; only recordSuccess and recordFailure update reachability.
func (rs *peerTable) recordReport(rep Report, made, now time.Time) {
	rep = rep.sorted()
	rs.mu.Lock()
	defer rs.mu.Unlock()
	c := rs.getOrCreateLocked(rep.ID)
	if made.Before(c.notBefore) && rep.StartedAt.Equal(c.report.StartedAt) {
		switch {
		case rep.Clock < c.report.Clock:
			return // a newer report arrived first
		case rep.Clock > c.report.Clock:
			made = c.notBefore
		}
	}
	c.detectStaleRestart(rep, now)
	if !rep.StartedAt.Equal(c.report.StartedAt) {
		c.restarted = now
	}
	c.report = rep
	c.reported = now
	c.notBefore = made
	if rep.Name != "" {
		c.name = rep.Name
	}
	if rep.Addresses.Cluster != "" {
		c.address = rep.Addresses.Cluster
	}
}

// detectStaleRestart records whether the peer restarted from an outdated copy of its data
// directory. Every applied entry is on disk and is replayed into the boot state, so a normal
// restart never lowers the applied index.
func (c *peerState) detectStaleRestart(rep Report, now time.Time) {
	was := c.report
	sameCluster := was.ClusterID != "" && was.ClusterID == rep.ClusterID
	hasRestarted := rep.StartedAt.After(was.StartedAt)
	hasLostEntries := !was.Boot && rep.AppliedIndex < was.AppliedIndex
	if sameCluster && hasRestarted && hasLostEntries {
		c.putBack = now
		c.had = was.AppliedIndex
		c.has = rep.AppliedIndex
	}
}

// recordSuccess records a successful exchange with a peer.
func (rs *peerTable) recordSuccess(id string, now time.Time) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	c := rs.getOrCreateLocked(id)
	if c.lastSuccess.IsZero() || now.Sub(c.lastSuccess) >= unreachableAfter {
		c.connected = now
	}
	c.lastSuccess = now
	c.firstFailure = time.Time{}
	c.err = ""
}

// recordFailure records a failed exchange with a peer, and the reason.
func (rs *peerTable) recordFailure(id, why string, now time.Time) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	c := rs.getOrCreateLocked(id)
	if c.firstFailure.IsZero() {
		c.firstFailure = now
	}
	c.err, c.refused = why, false
}

// snapshotOf returns a copy of the state of peer id, and whether the peer is known.
func (rs *peerTable) snapshotOf(id string) (peerState, bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	c := rs.known[id]
	if c == nil {
		return peerState{id: id}, false
	}
	return *c, true
}

// snapshotAll returns a copy of every peer's state, sorted by name and then by ID.
func (rs *peerTable) snapshotAll() []peerState {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	list := make([]peerState, 0, len(rs.known))
	for _, c := range rs.known {
		list = append(list, *c)
	}
	slices.SortFunc(list, func(a, b peerState) int {
		if c := strings.Compare(a.name, b.name); c != 0 {
			return c
		}
		return strings.Compare(a.id, b.id)
	})
	return list
}

// retainOnly deletes every peer for which the predicate returns false.
func (rs *peerTable) retainOnly(want func(id string) bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	maps.DeleteFunc(rs.known, func(id string, _ *peerState) bool { return !want(id) })
}

// update calls f with the state of peer id while holding the lock.
func (rs *peerTable) update(id string, f func(*peerState)) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	f(rs.getOrCreateLocked(id))
}
