package proxy

import (
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/failure"
	"github.com/quorate/quorate/proxy/route"
)

const (
	// maxCheckedCandidates limits how many workers one request checks after a worker has gone silent.
	maxCheckedCandidates = 64
	// candidateGrace is how long a request waits for further workers after one has accepted a
	// connection. Without it, the nearest worker would receive all sessions that fail over.
	candidateGrace = 250 * time.Millisecond
)

// excludeFailedWorker excludes the worker of an attempt from its retry, unless the request's session
// stays there.
func (s *dispatch) excludeFailedWorker(d *route.Decision, f *attemptError) {
	x, t := s.x, s.x.attempt.target
	failsNewConnections := x.attempt.repeated && f.kind == failedClosed
	mayKeepSession := d.Sticky && !failsNewConnections
	switch {
	case mayKeepSession && (f.isSilence() || t.node.Failure.Latest().Is(failure.NoConnection)):
		if s.recheckSessionWorker(t) {
			return
		}
	case f.isSilence():
		if others := s.candidates(d.Node); len(others) > 1 {
			s.avoidSilentWorkers(others)
		}
	}
	x.facts.Avoid(d.Node)
}

// recheckBeforeFailover calls recheckSessionWorker if d would be the first decision to move a session away from a
// worker to which this replica could not connect. It reports whether the request must be routed again.
func (s *dispatch) recheckBeforeFailover(d *route.Decision) bool {
	t := s.x.p.workers.targetOf(fsm.JVMRoute(d.Wanted))
	if s.rechecked || t == nil || !t.health.NeedsRecheck() {
		return false
	}
	s.recheckSessionWorker(t)
	return true
}

// recheckSessionWorker reports whether a session stays on its worker although the worker's host has not
// responded. The replica's own link may have been down, and can return at any moment. The session
// therefore leaves only if its worker still fails after another one has accepted a connection.
func (s *dispatch) recheckSessionWorker(t *target) (stays bool) {
	s.rechecked = true
	others := s.candidates(t.node)
	if len(others) == 0 {
		return false
	}
	others = s.avoidSilentWorkers(others)
	if len(others) == 0 {
		return true
	}
	t.health.Recheck()
	own := t.node.Failure.Latest()
	return !slices.ContainsFunc(others, func(n *route.Node) bool { return own.YieldsTo(n.Failure.Latest()) })
}

// avoidSilentWorkers connects to the workers that could receive a retry, in parallel. It excludes those
// that do not accept, and returns the others. Workers often go silent together, for example with their
// site, and a request has few retries.
func (s *dispatch) avoidSilentWorkers(candidates []*route.Node) (accepting []*route.Node) {
	x := s.x
	type outcome struct {
		node     *route.Node
		accepted bool
	}
	outcomes := make(chan outcome, len(candidates))
	for _, n := range candidates {
		if t := x.p.workers.targetOf(n.Record().Route); t != nil {
			t.health.TryConnect(func(accepted bool) { outcomes <- outcome{n, accepted} })
		} else {
			outcomes <- outcome{node: n}
		}
	}
	accepted := map[*route.Node]bool{}
	var graceEnded <-chan time.Time
collect:
	for range candidates {
		select {
		case o := <-outcomes:
			accepted[o.node] = o.accepted
			if o.accepted && graceEnded == nil {
				graceEnded = time.After(candidateGrace)
			}
		case <-graceEnded:
			break collect
		}
	}
	for _, n := range candidates {
		if accepted[n] {
			accepting = append(accepting, n)
		} else {
			x.facts.Avoid(n)
		}
	}
	return accepting
}

// candidates returns the workers that successive retries would select instead of a failed one. It returns
// those that are known to be unreachable only if there are no others, and none if probes are disabled.
func (s *dispatch) candidates(failed *route.Node) (list []*route.Node) {
	if s.x.tuning.upstream.Health.Probe == "none" {
		return nil
	}
	table, request := s.x.p.table.Load(), s.x.facts
	request.Avoid(failed)
	for len(list) < maxCheckedCandidates {
		n := route.Decide(table, &request).Node
		if n == nil {
			break
		}
		hasBetterCandidate := n.Suspect() && len(list) > 0 && !list[0].Suspect()
		if hasBetterCandidate {
			break
		}
		list = append(list, n)
		request.Avoid(n)
	}
	return list
}
