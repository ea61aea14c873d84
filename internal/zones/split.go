package zones

import (
	"maps"
	"slices"
)

// maxOverload is the factor by which locality can raise the share of a worker above its fair share.
const maxOverload = 1.5

// Weights holds the total weight of an application's available workers in each zone. The name ""
// stands for the workers without a zone.
type Weights map[string]float64

// Supply describes the available workers of an application.
type Supply struct {
	Weights Weights
	OnTrial map[string]bool // the zones with workers that a rolling deployment has updated
	Failing map[string]bool // the zones in which many new sessions fail on every worker
}

// trialShare is the part of its fair share that a zone on trial receives at least. A rolling deployment
// judges a version by its requests, and would otherwise update a whole zone that has no clients unjudged.
const trialShare = 0.5

// A Split divides the new sessions that one replica receives for one application among the zones.
type Split struct {
	Capacity float64 // the share of the replica's zone in the weight of all zones
	Demand   float64 // the share of that zone in the new sessions
	Kept     float64 // the fraction of those sessions for which the zone has capacity
	Failing  bool    // the application fails in that zone, so the shares follow the capacity alone

	Shares []Share // ordered by name; empty if no worker is available
}

// A Share is the fraction of a replica's new sessions that one zone receives.
type Share struct {
	Zone     string
	Fraction float64
}

// newSplit returns the split for a replica in the zone home, given the number of new sessions that
// arrived in each zone.
//
// Each zone keeps its sessions up to maxOverload times its share of the capacity. The rest goes to
// the zones that are below their share, in proportion to what they lack. Workers without a zone
// receive their fair share from every replica.
//
// A few sessions are a poor estimate of the demand. The count therefore starts at prior sessions, which
// are divided like the capacity.
func newSplit(home string, supply Supply, sessions map[string]float64, prior float64) Split {
	weights := supply.Weights
	names := slices.Sorted(maps.Keys(weights))
	var zoneWeight, allSessions float64
	for _, name := range names {
		if name != "" {
			zoneWeight += weights[name]
		}
	}
	if zoneWeight == 0 {
		if weights[""] > 0 {
			return Split{Shares: []Share{{"", 1}}}
		}
		return Split{}
	}
	for _, count := range sessions {
		allSessions += count
	}
	capacity := func(zone string) float64 { return weights[zone] / zoneWeight }
	demand := func(zone string) float64 { return (sessions[zone] + prior*capacity(zone)) / (allSessions + prior) }
	spare := func(zone string) float64 { return max(0, capacity(zone)-demand(zone)) }

	s := Split{Capacity: capacity(home), Demand: demand(home)}
	if supply.Failing[home] {
		// Outlier detection compares workers, so it needs requests to some that may be healthy.
		s.Failing = true
		for _, name := range names {
			s.Shares = append(s.Shares, Share{name, weights[name] / (zoneWeight + weights[""])})
		}
		return s
	}
	if s.Capacity > 0 {
		s.Kept = min(1, maxOverload*s.Capacity/s.Demand)
	}
	// owed returns the fraction of all new sessions that a zone on trial lacks.
	owed := func(zone string) float64 {
		if !supply.OnTrial[zone] {
			return 0
		}
		return max(0, trialShare*capacity(zone)-demand(zone))
	}
	var allSpare, allOwed float64
	for _, name := range names {
		if name != "" {
			allSpare, allOwed = allSpare+spare(name), allOwed+owed(name)
		}
	}
	if allSpare == 0 { // the replica's zone has neither workers nor demand
		spare, allSpare = capacity, 1
	}
	inZones := zoneWeight / (zoneWeight + weights[""])
	for _, name := range names {
		fraction := (1 - s.Kept) * spare(name) / allSpare
		if name == home {
			fraction = s.Kept
		}
		fraction = inZones * (owed(name) + (1-allOwed)*fraction)
		if name == "" {
			fraction = 1 - inZones
		}
		if fraction > 0 {
			s.Shares = append(s.Shares, Share{name, fraction})
		}
	}
	return s
}

// zoneFor returns the zone of the nth session. s must have shares. The fractional parts of the
// multiples of the golden ratio are evenly spread, so even a short run of sessions follows them.
func (s *Split) zoneFor(n uint64) string {
	const goldenRatio = 0x9e3779b97f4a7c15
	point := float64(n*goldenRatio>>11) / (1 << 53)
	last := len(s.Shares) - 1
	for _, share := range s.Shares[:last] {
		if point < share.Fraction {
			return share.Zone
		}
		point -= share.Fraction
	}
	return s.Shares[last].Zone
}
