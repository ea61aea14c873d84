package sim

import (
	"fmt"
	"slices"
	"time"
)

// environment holds the parameters that are constant during a simulation. They vary by seed,
// because most unforeseen bugs appear only with unusual values.
type environment struct {
	delay     time.Duration // network latency
	fsync     time.Duration // disk write latency
	snapshots uint64        // log entries between snapshots; low, so that replicas restart from a snapshot
	trailing  uint64        // entries retained after a snapshot

	floatingIPs         bool // the cluster has floating IP addresses
	registrationWorkers bool // the workers of registrationFaults run
}

func (c *config) chooseEnvironment(faults []string) environment {
	rng := c.newRand("conditions")
	all := environment{
		delay:     []time.Duration{100 * time.Microsecond, time.Millisecond, time.Millisecond, 20 * time.Millisecond}[rng.IntN(4)],
		fsync:     []time.Duration{100 * time.Microsecond, defaultLatency, defaultLatency, 20 * time.Millisecond}[rng.IntN(4)],
		snapshots: uint64(10 + rng.IntN(90)),
		trailing:  300,

		floatingIPs:         includesFloatingFault(faults),
		registrationWorkers: includesRegistrationFault(faults),
	}
	// With few trailing entries, a replica that was down needs a snapshot to catch up. Runs with
	// power cuts keep many trailing entries, however: archives are rarely synced, and the entries
	// that they lose must still be in the Raft log.
	if slices.Contains(faults, "power-cut") {
		return all
	}
	if few := uint64(1 + rng.IntN(50)); rng.IntN(2) == 0 {
		all.trailing = few
	}
	// RPC faults are most effective if the log is compacted almost up to its last entry.
	if slices.ContainsFunc(rpcFaults, func(f Fault) bool { return slices.Contains(faults, f.Name) }) {
		all.snapshots, all.trailing = 1, 1
	}
	return all
}

func (c environment) String() string {
	return fmt.Sprintf("delay %s, fsync %s, a snapshot every %d entries, %d trailing entries", c.delay, c.fsync, c.snapshots, c.trailing)
}
