package cache

import (
	"sync"
	"time"

	"github.com/quorate/quorate/proxy/internal/memstore"
)

const (
	// flightTime is how long other requests rely on one request to a worker. After that, one of them tries too, because
	// that worker may hang.
	flightTime = 5 * time.Second
	// A request waits for at most maxWait in all, and for at most maxFlights that store a response which it cannot use.
	maxWait    = 2 * flightTime
	maxFlights = 2
	// refusalTime is how long no request waits for a URL whose response was not stored.
	refusalTime = 2 * time.Minute
)

// A flight is a request to a worker whose response other requests wait for. They get it only from the store.
type flight struct {
	key     memstore.Key
	until   time.Time
	waiters map[*Visit]struct{}

	hasLanded, hasStored bool
}

// flights holds the latest flight for each key. Its mutex also guards the fields of the flights.
type flights struct {
	mu    sync.Mutex
	byKey map[memstore.Key]*flight
}

// A seat is the part of a Visit that concerns flights.
type seat struct {
	flight      *flight
	leads       bool
	waitEnds    time.Time // maxWait after the first wait began
	landings    int
	hasGivenUp  bool // it no longer waits
	hasTimedOut bool // a flight has taken too long
}

// board makes the visit lead a flight for a key, or wait for another visit's. It reports whether the visit must wait.
func (v *Visit) board(key memstore.Key, now time.Time) (mustWait bool) {
	if v.leads && v.flight.key == key {
		return false
	}
	v.leaveFlight(false)
	all := &v.cache.flights
	all.mu.Lock()
	defer all.mu.Unlock()
	f := all.byKey[key]
	if f == nil || !now.Before(f.until) {
		f = &flight{key: key.Clone(), until: now.Add(flightTime)}
		all.byKey[f.key] = f
		v.flight, v.leads = f, true
		return false
	}
	if v.waitEnds.IsZero() {
		v.waitEnds = now.Add(maxWait)
	}
	if v.hasGivenUp || !now.Before(v.waitEnds) {
		return false
	}
	if f.waiters == nil {
		f.waiters = map[*Visit]struct{}{}
	}
	f.waiters[v] = struct{}{}
	v.flight = f
	return true
}

// leaveFlight ends the visit's part in its flight, if it has one. A leader says whether it has stored a response.
func (v *Visit) leaveFlight(hasStored bool) {
	f := v.flight
	if f == nil {
		return
	}
	all := &v.cache.flights
	all.mu.Lock()
	defer all.mu.Unlock()
	switch {
	case v.leads:
		if next := all.byKey[f.key]; next == f || (next != nil && hasStored) {
			delete(all.byKey, f.key)
			next.land(hasStored)
		}
		f.land(hasStored)
	case f.hasLanded:
		v.landings++
		v.hasGivenUp = !f.hasStored || v.landings >= maxFlights
	default:
		delete(f.waiters, v)
		v.hasTimedOut = v.hasTimedOut || !time.Now().Before(f.until)
	}
	v.flight, v.leads = nil, false
}

func (f *flight) land(hasStored bool) {
	if f.hasLanded {
		return
	}
	f.hasLanded, f.hasStored = true, hasStored
	for v := range f.waiters {
		v.Wake()
	}
	f.waiters = nil
}

// WaitsUntil returns when a visit that waits for a flight must call LookUp again, or the zero time if it does not wait.
func (v *Visit) WaitsUntil() time.Time {
	switch {
	case v.flight == nil || v.leads:
		return time.Time{}
	case v.waitEnds.Before(v.flight.until):
		return v.waitEnds
	}
	return v.flight.until
}

// maxOrphanTime is how long after its start a request continues for others when its own client has left.
const maxOrphanTime = 30 * time.Second

// OutlivesClient reports whether the request must continue if its client leaves, so that the response is stored.
func (v *Visit) OutlivesClient() bool {
	return v != nil && v.leads && time.Until(v.flight.until) > flightTime-maxOrphanTime
}
