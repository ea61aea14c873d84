package zones

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
)

// An Application describes the workers among which a request without a session is balanced.
type Application struct {
	Host     string // the host of one such request
	Path     string // the context path
	Balancer string
	Version  fsm.Version // set during a rollout
}

// Demand holds two counts of new sessions, in which a session loses weight exponentially with its age.
type Demand struct {
	Smoothed float64 `json:"smoothed"` // over smoothingTime
	Recent   float64 `json:"recent"`   // over recentTime
}

// The time constants of the counts in a Demand, and the priors of newSplit for them.
//
// The smoothed count keeps the split steady. Alone, it would leave a small zone overloaded for half a
// minute after the clients of another have moved there. The recent count covers that time. Its larger
// prior keeps its greater sampling error from sending sessions away.
const (
	smoothingTime, smoothingPrior = 30 * time.Second, 3
	recentTime, recentPrior       = 2 * time.Second, 10
)

// A Flow measures and directs the new sessions that this replica receives for one application.
type Flow struct {
	application Application
	surges      chan<- struct{}

	sessions atomic.Uint64
	surgeAt  atomic.Uint64 // the number of sessions that shows that the demand has outgrown the split
	split    atomic.Pointer[Split]

	mu       sync.Mutex // guards the fields below
	demand   Demand
	measured time.Time // the time of demand
	counted  uint64    // the number of sessions that demand includes
}

// Split returns the current split, or nil if there is none yet. A nil Flow has none.
func (f *Flow) Split() *Split {
	if f == nil {
		return nil
	}
	return f.split.Load()
}

// NextZone returns the zone for the next session. The result ok is false if there is no split, or
// if it found no available worker.
func (f *Flow) NextZone() (zone string, ok bool) {
	s := f.Split()
	if s == nil || len(s.Shares) == 0 {
		return "", false
	}
	return s.zoneFor(f.sessions.Load()), true
}

// CountSession counts a new session.
func (f *Flow) CountSession() {
	if f.sessions.Add(1) == f.surgeAt.Load() {
		select {
		case f.surges <- struct{}{}:
		default:
		}
	}
}

// measure returns the demand at the given time.
func (f *Flow) measure(now time.Time) Demand {
	f.mu.Lock()
	defer f.mu.Unlock()
	total := f.sessions.Load()
	added, elapsed := float64(total-f.counted), max(0, now.Sub(f.measured))
	f.demand.Smoothed = decay(f.demand.Smoothed, added, elapsed, smoothingTime)
	f.demand.Recent = decay(f.demand.Recent, added, elapsed, recentTime)
	f.counted, f.measured = total, f.measured.Add(elapsed)
	return f.demand
}

// decay returns a count after the elapsed time, in which sessions were added at an even rate. The
// result therefore does not depend on how often a replica measures.
func decay(count, added float64, elapsed, constant time.Duration) float64 {
	age := float64(elapsed) / float64(constant)
	if age == 0 {
		return count + added
	}
	return count*math.Exp(-age) - added*math.Expm1(-age)/age
}

// minSurge is the smallest number of unexpected sessions that counts as a surge.
const minSurge = 10

// expect sets the number of sessions that counts as a surge: twice as many as the given demand
// brings in one Interval.
func (f *Flow) expect(d Demand) {
	f.surgeAt.Store(f.sessions.Load() + minSurge + uint64(2*d.Recent*float64(Interval)/float64(recentTime)))
}
