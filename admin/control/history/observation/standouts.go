package observation

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/internal/counters"
)

// A Standout is a worker that had far more failed or slow requests than the application's other
// workers. It has only the counts in which it stood out.
type Standout struct {
	Worker     string `json:"worker"`
	Failed     uint64 `json:"failed,omitempty"`
	Slow       uint64 `json:"slow,omitempty"`
	SlowMillis int64  `json:"slow_ms,omitempty"` // the total wait for the slow ones
}

const (
	minStandoutCount  = 3
	minStandoutFactor = 4 // how many times as often as on the others
	maxStandouts      = 4 // for each of the two counts
)

// findStandouts returns the workers of an application that stand out, by name. The loads are the
// recent requests of each of its workers.
func findStandouts(trouble map[string]counters.Trouble, loads map[string]uint64) (list []Standout) {
	var failed, slow, totalLoad uint64
	for _, t := range trouble {
		failed += t.Failed
		slow += t.Slow
	}
	for _, load := range loads {
		totalLoad += load
	}
	for _, worker := range slices.Sorted(maps.Keys(trouble)) {
		load, isListed := loads[worker]
		peers := len(loads)
		if isListed {
			peers--
		}
		// Loads include other applications' requests, so they can excuse a busy worker, but must
		// not accuse a quiet one.
		peerWeight := min(float64(peers), float64(totalLoad-load)/float64(max(load, 1)))
		t, s := trouble[worker], Standout{Worker: worker}
		if standsOut(t.Failed, failed, peerWeight) {
			s.Failed = t.Failed
		}
		if standsOut(t.Slow, slow, peerWeight) {
			s.Slow, s.SlowMillis = t.Slow, t.SlowTime.Milliseconds()
		}
		if s.Failed+s.Slow > 0 {
			list = append(list, s)
		}
	}
	return list
}

// standsOut reports whether a worker's part of a total is remarkable, given that its peers together
// get peerWeight times as many requests.
func standsOut(own, total uint64, peerWeight float64) bool {
	const margin = 2 // peers with hardly any requests prove nothing
	ofPeersIfAlike := float64(own) * peerWeight
	return own >= minStandoutCount && own*maxStandouts >= total && ofPeersIfAlike >= float64(minStandoutFactor*(total-own)+margin)
}
