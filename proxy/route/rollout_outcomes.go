package route

import (
	"encoding/binary"
	"net/netip"
	"sync/atomic"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/errorrate"
)

// versionCounters is the concurrent form of errorrate.Version.
type versionCounters struct {
	drawn                outcomeCounter
	byAddress, bySession [errorrate.Buckets]outcomeCounter
}

type outcomeCounter struct{ successes, failures atomic.Int64 }

func (c *outcomeCounter) add(failed bool) {
	if failed {
		c.failures.Add(1)
	} else {
		c.successes.Add(1)
	}
}

func (c *outcomeCounter) load() errorrate.Counts {
	failures := float64(c.failures.Load())
	return errorrate.Counts{Requests: failures + float64(c.successes.Load()), Failures: failures}
}

func (r *rollout) bucket(hash uint64) uint8 {
	return uint8(mix(hash, uint64(r.ID)) % errorrate.Buckets)
}

// bucketOfAddress treats an IPv6 /64 as one client, because a host can use any address in it.
func (r *rollout) bucketOfAddress(client netip.Addr) uint8 {
	b := client.As16()
	if client.Unmap().Is4() {
		return r.bucket(binary.BigEndian.Uint64(b[8:]))
	}
	return r.bucket(binary.BigEndian.Uint64(b[:8]))
}

// record counts the outcome of a request that has started.
func (a *assignment) record(failed bool) {
	if c := &a.rollout.step.outcomes[a.version]; a.drawn {
		c.drawn.add(failed)
	} else {
		c.byAddress[a.address].add(failed)
		c.bySession[a.session].add(failed)
	}
}

func (c *versionCounters) load() (v errorrate.Version) {
	v.Drawn = c.drawn.load()
	for i := range errorrate.Buckets {
		v.ByAddress[i], v.BySession[i] = c.byAddress[i].load(), c.bySession[i].load()
	}
	return v
}

// RolloutOutcomes returns this replica's outcomes for each rollout that is running or paused.
func (t *Table) RolloutOutcomes() (list []errorrate.Step) {
	for path, rollouts := range t.rollouts.byPath {
		for _, r := range rollouts {
			if r.IsAnalyzed() {
				list = append(list, errorrate.Step{Context: path, Rollout: r.ID, Number: r.Step,
					Old: r.step.outcomes[fsm.OldVersion].load(), New: r.step.outcomes[fsm.NewVersion].load()})
			}
		}
	}
	return list
}
