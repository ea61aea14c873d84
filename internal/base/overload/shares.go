package overload

import (
	"cmp"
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

// A Claim is a replica's demand for a limit in the last second, and the number of slots that it may use.
type Claim struct {
	Demand
	Slots int `json:"slots"`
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
	claim  int
	peaks  [time.Second / Round]Demand // of the last rounds
	demand Demand                      // their maximum
}

func equalShare(size, replicas int) int { return min(size, max(1, size/replicas)) }

// Report returns this replica's claims.
func (s *Applications) Report() Report {
	r := Report{Replicas: int(s.replicas.Load()), Claims: map[string]map[string]Claim{}}
	for _, a := range s.current.Load().list {
		claims := map[string]Claim{}
		a.mu.Lock()
		a.eachLimit(func(worker string, l *limit, size int) {
			if c := (Claim{l.demand, max(l.claim, l.used)}); c != (Claim{Slots: equalShare(size, r.Replicas)}) {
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
			if worker != "" && !p.Silent {
				a.limitOf(worker) // so that this replica gives up its equal share
			}
		}
	}
	visitors := 0 // the waiting visitors have no worker yet, so each worker counts its part of them
	if a.blocked && len(a.workers) > 0 {
		visitors = 1 + a.total.peak.Visitors/len(a.workers)
	}
	a.eachLimit(func(worker string, l *limit, size int) {
		l.peak.Visitors = max(l.peak.Visitors, visitors)
		l.endRound()
		equal, demands, mine := equalShare(size, replicas), []Demand{}, 0
		room, available := size, size
		for _, p := range peers {
			c, listed := p.Report.Claims[a.name][worker]
			if !listed {
				c.Slots = equalShare(size, cmp.Or(p.Report.Replicas, replicas))
			}
			if p.Silent {
				c.Slots = min(c.Slots, equal)
				available -= c.Slots
			} else if demands = append(demands, c.Demand); p.ID < self {
				mine++
			}
			room -= c.Slots
		}
		demands = slices.Insert(demands, mine, l.demand)
		usable := min(l.claim, max(l.size, room))
		isIdle := !slices.ContainsFunc(demands, func(d Demand) bool { return d != Demand{} })
		if l.claim = equal; !isIdle {
			l.claim = divide(available, demands, mine)
		}
		a.resize(l, min(usable, l.claim))
		if isIdle && l.size == equal && l.now == (Demand{}) {
			delete(a.workers, worker)
		}
	})
	a.total.peak, a.blocked = a.total.now, a.visitors.first != nil || a.passed.first != nil
}

func (l *limit) endRound() {
	copy(l.peaks[1:], l.peaks[:])
	l.peaks[0], l.peak, l.demand = l.peak, l.now, Demand{}
	for _, d := range l.peaks {
		l.demand = Demand{max(l.demand.Sessions, d.Sessions), max(l.demand.Visitors, d.Visitors)}
	}
}

// divide returns the slots of the replica with the given index. Every replica gets one. The others go to
// sessions, except for the visitors' turn, and then to visitors, each in proportion to the demand. What is
// left is divided equally.
func divide(size int, demands []Demand, index int) (slots int) {
	var sessions, visitors, equal []int
	for _, d := range demands {
		if d.Sessions > 0 {
			d.Sessions--
		} else if d.Visitors > 0 {
			d.Visitors--
		}
		sessions, visitors, equal = append(sessions, d.Sessions), append(visitors, d.Visitors), append(equal, 1)
	}
	left := max(0, size-len(demands))
	give := func(n int, weights []int) {
		if n > 0 { // rounding the running sum loses no slot
			upTo := func(i int) int { return int(int64(n) * int64(sum(weights[:i])) / int64(sum(weights))) }
			slots, left = slots+upTo(index+1)-upTo(index), left-n
		}
	}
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
