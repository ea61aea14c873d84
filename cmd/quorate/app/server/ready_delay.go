package server

import (
	"maps"
	"net/netip"
	"sync"
	"time"
)

const (
	// minReadyDelay is the lower bound of the automatically chosen replica.ready_delay, if anything
	// polls this replica's readiness.
	minReadyDelay = 5 * time.Second
	// pollWindow is the longest gap between two readiness checks from a source that still counts as
	// regular polling. It exceeds the 30-second default interval of cloud load balancers.
	pollWindow = 35 * time.Second
	// pollMargin is extra time that allows for a late poll, and for the poller to act on the
	// result.
	pollMargin = time.Second
	// maxPollers bounds the sources that are tracked individually, because anyone can request traffic.ready_path.
	maxPollers = 256
)

// poller is the history of readiness checks from one source address.
type poller struct {
	last     time.Time
	interval time.Duration // the longest recent gap between two polls
	measured time.Time     // when that gap ended
}

func (p *poller) record(now time.Time) {
	switch gap := now.Sub(p.last); {
	case gap > pollWindow:
		p.interval = 0
	case gap >= p.interval || now.Sub(p.measured) > pollWindow:
		p.interval, p.measured = gap, now
	}
	p.last = now
}

// delay returns how long the listeners must stay open from now for the poller to see that the replica is
// not ready. It is 0 if the poller has stopped.
func (p *poller) delay(now time.Time) time.Duration {
	if now.Sub(p.last) > pollWindow {
		return 0
	}
	return max(minReadyDelay, p.last.Add(p.interval+pollMargin).Sub(now))
}

// readinessPolls tracks the requests for /health/ready and traffic.ready_path, so that a graceful
// shutdown can wait until every source has polled again and seen that the replica is not ready.
type readinessPolls struct {
	mu       sync.Mutex
	all      poller // all sources combined, which covers a poller whose address changes
	bySource map[netip.Addr]poller
}

func (p *readinessPolls) record(source netip.Addr, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all.record(now)
	history, known := p.bySource[source]
	if !known {
		maps.DeleteFunc(p.bySource, func(_ netip.Addr, other poller) bool { return other.delay(now) == 0 })
		if len(p.bySource) >= maxPollers {
			return
		}
	}
	if p.bySource == nil {
		p.bySource = map[netip.Addr]poller{}
	}
	history.record(now)
	p.bySource[source] = history
}

// delay returns the longest delay that any poller needs.
func (p *readinessPolls) delay(now time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	longest := p.all.delay(now)
	for _, history := range p.bySource {
		longest = max(longest, history.delay(now))
	}
	return longest
}

func (s *Server) readinessPolled(source netip.Addr) { s.polls.record(source, time.Now()) }

// readyDelay returns how long a shutdown that starts now keeps serving after readiness has begun to fail.
func (s *Server) readyDelay() time.Duration {
	auto := s.polls.delay(time.Now())
	if s.cfg.Traffic.ReadyPath != "" {
		auto = max(auto, minReadyDelay)
	}
	return s.cfg.Replica.ReadyDelay.Or(auto)
}
