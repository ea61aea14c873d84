package trialstats

import (
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/errorrate"
)

// A latencyWatch times the requests of a trial until their response headers arrive, and classifies them by
// what is usual for the old version. It takes no locks and does not allocate.
type latencyWatch struct {
	epoch time.Time
	next  atomic.Uint32
	// slots holds the requests in flight, as packed by packRequest. 0 is a free slot. A request whose slot
	// is taken is not timed.
	slots [watchSlots]atomic.Uint64
	// usual counts the old version's successful requests by the bit length of their time in milliseconds.
	usual     [24]atomic.Int64
	slowAbove atomic.Int64 // a time.Duration; 0 until the old version has had enough requests
	warmUps   warmUps
}

const (
	watchSlots = 4096
	// A request is slow if it takes slowFactor times as long as the old version's median, and at least
	// minSlowdown longer. The median is rounded up to a power of two milliseconds.
	slowFactor  = 3
	minSlowdown = 50 * time.Millisecond
	minUsual    = 20 // the number of requests from which the median counts
	// zoneAllowance is not counted for a request to another zone, so that distance does not make a version
	// slow. It covers a new TLS connection at a round-trip time of 80 ms.
	zoneAllowance = 250 * time.Millisecond
	// MinHang is the time without a response after which a slow request counts as hung.
	MinHang = errorrate.MinHang
)

// A pace is the class of a request's time.
type pace uint8

const (
	paceUsual pace = iota
	paceSlow
	paceHung // and already reported by sweep
)

// The bits of a slot below the start time, which is in milliseconds since the epoch.
const (
	slotUsed = 1 << iota
	slotHung
	slotDrawn
	slotNewVersion
	slotCrossesZones
	slotAddressShift = 8
	slotSessionShift = 16
	slotTimeShift    = 24
)

func packRequest(key Key, start time.Duration) uint64 {
	slot := uint64(start.Milliseconds())<<slotTimeShift | uint64(key.Session)<<slotSessionShift | uint64(key.Address)<<slotAddressShift | slotUsed
	if key.Drawn {
		slot |= slotDrawn
	}
	if key.Version == fsm.NewVersion {
		slot |= slotNewVersion
	}
	return slot
}

func unpackRequest(slot uint64) (key Key, start time.Duration) {
	key = Key{fsm.OldVersion, slot&slotDrawn != 0, uint8(slot >> slotAddressShift), uint8(slot >> slotSessionShift)}
	if slot&slotNewVersion != 0 {
		key.Version = fsm.NewVersion
	}
	return key, time.Duration(slot>>slotTimeShift) * time.Millisecond
}

// start begins to time a request. It returns the number of its slot plus one, or 0.
func (w *latencyWatch) start(key Key, crossesZones bool) uint16 {
	i, slot := w.next.Add(1)%watchSlots, packRequest(key, time.Since(w.epoch))
	if crossesZones {
		slot |= slotCrossesZones
	}
	if !w.slots[i].CompareAndSwap(0, slot) {
		return 0
	}
	return uint16(i + 1)
}

// stop frees the slot that start has returned.
func (w *latencyWatch) stop(number uint16, succeeded bool) pace {
	slot := w.slots[number-1].Swap(0)
	key, start := unpackRequest(slot)
	took := time.Since(w.epoch) - start
	if key.Version == fsm.OldVersion && succeeded {
		w.usual[min(bits.Len64(uint64(took.Milliseconds())), len(w.usual)-1)].Add(1)
		if w.slowAbove.Load() == 0 { // a baseline can be complete before the next sweep
			w.slowAbove.Store(int64(w.slowLimit()))
		}
	}
	if slot&slotCrossesZones != 0 {
		took -= zoneAllowance
	}
	switch limit := time.Duration(w.slowAbove.Load()); {
	case slot&slotHung != 0:
		return paceHung
	case limit > 0 && took > limit:
		return paceSlow
	}
	return paceUsual
}

// sweep updates the limit for slow requests, and calls hung once for each request that hangs. It returns
// the number of slow requests that a warm-up excuses so far, and the value of errorrate.Step.LongestWait.
func (w *latencyWatch) sweep(hung func(Key)) (waiting int, longest time.Duration) {
	limit := w.slowLimit()
	w.slowAbove.Store(int64(limit))
	now := time.Since(w.epoch)
	for i := range w.slots {
		slot := w.slots[i].Load()
		if slot == 0 || slot&slotHung != 0 {
			continue
		}
		key, start := unpackRequest(slot)
		waited := now - start
		isExcused := key.Version == fsm.NewVersion && now < time.Duration(w.warmUps.until.Load()) && waited < warmUpTime
		switch {
		case isExcused && waited >= max(minColdWait, limit):
			waiting++
		case waited >= max(MinHang, limit):
			isInFlight := w.slots[i].CompareAndSwap(slot, slot|slotHung)
			if isInFlight {
				hung(key)
			}
			continue
		}
		if key.Version == fsm.NewVersion {
			longest = max(longest, waited)
		}
	}
	return waiting, longest
}

func (w *latencyWatch) slowLimit() time.Duration {
	var total, seen int64
	for i := range w.usual {
		total += w.usual[i].Load()
	}
	for i := range w.usual {
		seen += w.usual[i].Load()
		if total >= minUsual && 2*seen >= total {
			median := time.Millisecond << i
			return max(slowFactor*median, median+minSlowdown)
		}
	}
	return 0
}
