package overload

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// The replicas divide each limit in rounds, without a leader. In a round, a replica fetches the others'
// Reports and calls Share. It gives up slots immediately. To gain slots, it first claims them in its own
// Report, and uses them in the next round, as far as the others' claims leave room. Of two replicas that
// claim the same slots, at least one therefore sees the other's claim in time.

// Round is the time between two rounds.
const Round = 250 * time.Millisecond

// Demand counts the requests that hold or await a slot.
type Demand struct {
	Sessions int `json:"sessions,omitempty"`
	Visitors int `json:"visitors,omitempty"`
}

// without returns the demand apart from n requests that have their slots. It takes them for visitors
// as far as possible, so that no waiting session loses its priority.
func (d Demand) without(n int) Demand {
	visitors := min(n, d.Visitors)
	return Demand{Sessions: max(0, d.Sessions-(n-visitors)), Visitors: d.Visitors - visitors}
}

// A Claim is a replica's demand for a limit in the last second, and the number of slots that it may use.
type Claim struct {
	Demand
	Slots int `json:"slots"`
	Backlog
}

// A Backlog describes what the size of a demand does not show.
type Backlog struct {
	Long   int `json:"long,omitempty"`   // the slots that requests have held for a second or more
	Waited int `json:"waited,omitempty"` // the rounds for which the first session in the queue has waited
}

// A Report holds a replica's claims. Without an entry, it has no demand and claims an equal share.
type Report struct {
	Replicas int `json:"replicas"` // the number of equal shares
	// Claims is indexed by application, and then by worker, or "" for the total.
	Claims map[string]map[string]Claim `json:"claims,omitempty"`
}

// A Peer is another replica that serves traffic.
type Peer struct {
	ID     string
	Report Report // the latest one
	// Silent means that the Report is not from this round. The peer is assumed to keep its slots, but at
	// most an equal share, because its clients may have moved.
	Silent bool
}

// share is the part of a limit that concerns the other replicas.
type share struct {
	claim   int
	isIdle  bool                        // no replica had any demand in the last round
	peaks   [time.Second / Round]Demand // of the last rounds
	demand  Demand                      // their maximum
	backlog Backlog                     // at the end of the last round
}

func equalShare(size, replicas int) int { return min(size, max(1, size/replicas)) }

// Report returns this replica's claims.
func (s *Applications) Report() Report {
	r := Report{Replicas: int(s.replicas.Load()), Claims: map[string]map[string]Claim{}}
	for _, a := range s.current.Load().list {
		claims := map[string]Claim{}
		a.mu.Lock()
		a.eachLimit(func(worker string, l *limit, size int) {
			c := Claim{l.demand, max(l.claim, l.used), l.backlog}
			if c != (Claim{Slots: equalShare(size, r.Replicas)}) {
				claims[worker] = c
			}
		})
		a.mu.Unlock()
		if len(claims) > 0 {
			r.Claims[a.name] = claims
		}
	}
	return r
}

// Share ends a round. replicas counts all that serve traffic. peers omits the replica self, and those whose
// slots can be redistributed.
func (s *Applications) Share(self string, replicas int, peers []Peer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replicas.Store(int64(replicas))
	slices.SortFunc(peers, func(a, b Peer) int { return cmp.Compare(a.ID, b.ID) })
	for _, a := range s.current.Load().list {
		a.share(self, replicas, peers)
		a.noteRecovery(window * time.Second)
	}
}

// eachLimit calls f for each limit of a, with its size in the whole cluster. a.mu must be held.
func (a *Application) eachLimit(f func(worker string, l *limit, size int)) {
	if a.settings.Total > 0 {
		f("", &a.total, a.settings.Total)
	}
	if a.settings.PerWorker == 0 {
		return
	}
	for worker, l := range a.workers {
		f(worker, l, a.settings.PerWorker)
	}
}

func (a *Application) share(self string, replicas int, peers []Peer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.initial = equalShare(a.settings.PerWorker, replicas)
	for _, p := range peers {
		for worker := range p.Report.Claims[a.name] {
			if worker != "" && !p.Silent && a.settings.PerWorker > 0 {
				a.limitOf(worker) // so that this replica gives up its equal share
			}
		}
	}
	visitors := 0 // the waiting visitors have no worker yet, so each worker counts its part of them
	if a.blocked && len(a.workers) > 0 {
		visitors = 1 + a.total.peak.Visitors/len(a.workers)
	}
	a.advanceRound()
	a.usable = usable{}
	a.eachLimit(func(worker string, l *limit, size int) {
		l.peak.Visitors = max(l.peak.Visitors, visitors)
		l.endRound()
		l.backlog = a.backlogOf(l)
		equal, claims, mine := equalShare(size, replicas), []Claim{}, 0
		room, available := size, size
		for _, p := range peers {
			c, listed := p.Report.Claims[a.name][worker]
			if !listed {
				c.Slots = equalShare(size, cmp.Or(p.Report.Replicas, replicas))
			}
			if p.Silent {
				c.Slots = min(c.Slots, equal)
				available -= c.Slots
			} else {
				claims = append(claims, c)
			}
			if !p.Silent && p.ID < self {
				mine++
			}
			room -= c.Slots
		}
		if available < size && worker == "" {
			a.usable.total = max(1, available)
		} else if available < size {
			a.usable.perWorker = lowestLimit(a.usable.perWorker, max(1, available))
		}
		claims = slices.Insert(claims, mine, Claim{Demand: l.demand, Backlog: l.backlog})
		granted := min(l.claim, max(l.size, room))
		l.isIdle = !slices.ContainsFunc(claims, func(c Claim) bool { return c.Demand != Demand{} })
		l.claim = equal
		if !l.isIdle {
			l.claim = divide(available, claims, mine)
		}
		a.resize(l, min(granted, l.claim))
	})
	maps.DeleteFunc(a.workers, func(_ string, l *limit) bool {
		hasEqualShare := a.settings.PerWorker == 0 || (l.isIdle && l.size == a.initial)
		return hasEqualShare && l.now == Demand{} && !a.isKnown(l)
	})
	a.total.peak, a.blocked = a.total.now, a.visitors.first != nil || a.passed.first != nil
}

// advanceRound starts the next round. It takes the sessions that wait for a slow worker out of the
// demand for the total, because they would draw slots from replicas that can use them.
func (q *Queue) advanceRound() {
	q.round++
	q.total.ages.advance()
	for _, l := range q.workers {
		l.ages.advance()
		if q.isSlow(l) && l.heldBack.first != nil && l.active >= l.reserve {
			waiting := l.now.Sessions + l.now.Visitors - l.active
			q.total.peak.Sessions = max(0, q.total.peak.Sessions-waiting)
		}
	}
}

func (q *Queue) backlogOf(l *limit) Backlog {
	b := Backlog{Long: max(0, l.long)}
	if l.sessions.first != nil {
		b.Waited = int(q.ageOf(l.sessions.first))
	}
	return b
}

// lowestLimit returns the lower of two limits, of which 0 means none.
func lowestLimit(a, b int) int {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

func (l *limit) endRound() {
	copy(l.peaks[1:], l.peaks[:])
	l.peaks[0], l.peak, l.demand = l.peak, l.now, Demand{}
	for _, d := range l.peaks {
		l.demand = Demand{max(l.demand.Sessions, d.Sessions), max(l.demand.Visitors, d.Visitors)}
	}
}

// divide returns the slots of the replica with the given index. Every replica gets one. While a session
// waits, the slots of long requests count as taken, because they will not become free soon. The replica with
// the longest-waiting session counts them first, so that it gets the next slot that is freed. The other slots
// go to sessions, except for the visitors' turn, and then to visitors, each in proportion to the remaining
// demand. What is left is divided equally.
func divide(size int, claims []Claim, index int) (slots int) {
	var sessions, visitors, equal []int
	urgent, long := make([]int, len(claims)), make([]int, len(claims))
	longestWait := slices.MaxFunc(claims, func(a, b Claim) int { return cmp.Compare(a.Waited, b.Waited) }).Waited
	for i, c := range claims {
		switch {
		case longestWait == 0:
		case c.Waited == longestWait:
			urgent[i] = c.Long
		default:
			long[i] = c.Long
		}
		d := c.Demand.without(urgent[i] + long[i])
		if d.Sessions > 0 {
			d.Sessions--
		} else if d.Visitors > 0 {
			d.Visitors--
		}
		sessions, visitors, equal = append(sessions, d.Sessions), append(visitors, d.Visitors), append(equal, 1)
	}
	left := max(0, size-len(claims))
	give := func(n int, weights []int) {
		if n > 0 { // rounding the running sum loses no slot
			upTo := func(i int) int { return int(int64(n) * int64(sum(weights[:i])) / int64(sum(weights))) }
			slots, left = slots+upTo(index+1)-upTo(index), left-n
		}
	}
	give(min(sum(urgent), left), urgent)
	give(min(sum(long), left), long)
	give(min(sum(sessions), left-min(sum(visitors), left/visitorTurn)), sessions)
	give(min(sum(visitors), left), visitors)
	give(left, equal)
	return 1 + slots
}

func sum(list []int) (n int) {
	for _, v := range list {
		n += v
	}
	return n
}
