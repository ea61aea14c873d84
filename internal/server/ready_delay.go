package server

import (
	"sync"
	"time"
)

const (
	// minReadyDelay is the shortest automatic replica.ready_delay of a replica whose readiness is monitored.
	minReadyDelay = 5 * time.Second
	// pollWindow is the longest interval at which readiness checks count as polling. It covers the
	// 30 seconds that cloud load balancers use by default.
	pollWindow = 35 * time.Second
	// pollMargin allows for a poll that is late, and for the poller to act on its result.
	pollMargin = time.Second
)

// readinessPolls tracks the requests for the readiness endpoints, so that a graceful shutdown can wait for
// the next one.
type readinessPolls struct {
	mu       sync.Mutex
	last     time.Time
	interval time.Duration // the longest recent gap between two polls
	measured time.Time     // when that gap ended
}

func (p *readinessPolls) record(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch gap := now.Sub(p.last); {
	case gap > pollWindow:
		p.interval = 0
	case gap >= p.interval || now.Sub(p.measured) > pollWindow:
		p.interval, p.measured = gap, now
	}
	p.last = now
}

// delay returns how long the listeners must stay open from now for a poller to see that the replica is
// not ready. It is 0 if nobody is polling.
func (p *readinessPolls) delay(now time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Sub(p.last) > pollWindow {
		return 0
	}
	return max(minReadyDelay, p.last.Add(p.interval+pollMargin).Sub(now))
}

// pollReadiness is notReady for /health/ready and traffic.ready_path.
func (s *Server) pollReadiness() []string {
	s.polls.record(time.Now())
	return s.notReady()
}

// readyDelay returns how long a shutdown that starts now keeps serving after readiness has begun to fail.
func (s *Server) readyDelay() time.Duration {
	auto := s.polls.delay(time.Now())
	if s.conf.Traffic.ReadyPath != "" {
		auto = max(auto, minReadyDelay)
	}
	return s.conf.Replica.ReadyDelay.Or(auto)
}
