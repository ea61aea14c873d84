package sim

import (
	"fmt"
	"slices"
	"time"
)

// conditions are the same for a whole simulation. Most faults that nobody thought of need some that are
// unusual.
type conditions struct {
	delay     time.Duration // of the network
	fsync     time.Duration // how long a write to the disk takes
	snapshots uint64        // entries between two of them, few enough that replicas begin with one
	trailing  uint64        // entries kept behind a snapshot
}

func (c *config) conditions(faults []string) conditions {
	dice := c.source("conditions")
	all := conditions{
		delay:     []time.Duration{100 * time.Microsecond, time.Millisecond, time.Millisecond, 20 * time.Millisecond}[dice.IntN(4)],
		fsync:     []time.Duration{100 * time.Microsecond, usualLatency, usualLatency, 20 * time.Millisecond}[dice.IntN(4)],
		snapshots: uint64(10 + dice.IntN(90)),
		trailing:  300,
	}
	// With few entries a replica that was away needs a snapshot. But after a power cut the log must still have
	// what the archives, which are seldom synced, have lost.
	if slices.Contains(faults, "power-cut") {
		return all
	}
	if few := uint64(1 + dice.IntN(50)); dice.IntN(2) == 0 {
		all.trailing = few
	}
	// These faults are most effective if the log is compacted almost up to its last entry.
	if slices.ContainsFunc(rpcFaults, func(f Fault) bool { return slices.Contains(faults, f.Name) }) {
		all.snapshots, all.trailing = 1, 1
	}
	return all
}

func (c conditions) String() string {
	return fmt.Sprintf("delay %s, fsync %s, a snapshot every %d entries, %d trailing entries", c.delay, c.fsync, c.snapshots, c.trailing)
}
