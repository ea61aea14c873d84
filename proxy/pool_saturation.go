package proxy

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// saturationWindow is how long a pool is reported as saturated after it was last seen full. Without it, a
// pool at its limit would flap with every completed request.
const saturationWindow = 10 * time.Second

// saturation records when a worker's connection pool was full.
type saturation struct {
	timeouts atomic.Uint64 // requests that gave up waiting for a connection

	mu          sync.Mutex
	since, last time.Time // when the pool was first and last seen full in the current period of saturation
}

// observe records whether the pool is full at the given time. It returns the start of the current
// period of saturation, or the zero time if the pool is not saturated.
func (s *saturation) observe(full bool, now time.Time) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.last) > saturationWindow {
		s.since = time.Time{}
	}
	if full {
		if s.last = now; s.since.IsZero() {
			s.since = now
		}
	}
	return s.since
}

// checkSaturation samples a worker's pool, and returns the result of saturation.observe.
func (s *workerSet) checkSaturation(t *target, now time.Time) time.Time {
	return s.observeSaturation(t, t.node.Full(s.settings().MaxConnections), now)
}

func (s *workerSet) observeSaturation(t *target, full bool, now time.Time) time.Time {
	if full {
		s.saturatedUntil.Store(int64(now.Sub(s.started) + saturationWindow))
	}
	return t.saturation.observe(full, now)
}

// poolTimedOut records that a request got no connection because the pool was full.
func (s *workerSet) poolTimedOut(t *target) {
	t.saturation.timeouts.Add(1)
	s.observeSaturation(t, true, time.Now())
}

// SaturatedPool identifies a worker whose connection pool on this replica is full, or recently was.
type SaturatedPool struct {
	Worker fsm.JVMRoute
	Since  time.Time
}

// SaturatedPools lists the saturated pools in the order of the workers' registration.
func (p *Proxy) SaturatedPools() (pools []SaturatedPool) {
	now := time.Now()
	saturatedSince := func(n *route.Node) time.Time { return p.workers.checkSaturation(p.workers.target(n), now) }
	// Unless some pool was full recently, only the pools that are full now need to be checked.
	recently := int64(now.Sub(p.started)) <= p.workers.saturatedUntil.Load()
	saturated := func(n *route.Node) bool {
		return (recently || n.Full(p.currentUpstream().MaxConnections)) && !saturatedSince(n).IsZero()
	}
	for _, n := range p.table.Load().NodesThat(saturated) {
		pools = append(pools, SaturatedPool{Worker: fsm.JVMRoute(n.Route), Since: saturatedSince(n)})
	}
	return pools
}
