package proxy

import (
	"time"

	"github.com/quorate/quorate/proxy/route"
)

const (
	// maxCheckedCandidates limits how many workers one request checks after a worker has gone silent.
	maxCheckedCandidates = 64
	// candidateGrace is how long a request waits for further workers after one has accepted a
	// connection. Without it, the nearest worker would receive all sessions that fail over.
	candidateGrace = 250 * time.Millisecond
)

// avoidSilentWorkers connects to the workers that could receive a retry, in parallel, and excludes those
// that do not accept. Workers often go silent together, for example with their site, and a request has
// few retries. The failed worker must already be excluded.
func (s *dispatch) avoidSilentWorkers() {
	x := s.x
	if x.tuning.upstream.Health.Probe == "none" {
		return
	}
	candidates := s.candidates()
	if len(candidates) < 2 {
		return
	}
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
		if !accepted[n] {
			x.facts.Avoid(n)
		}
	}
}

// candidates returns the workers that successive retries would select, until one is known to be
// unreachable.
func (s *dispatch) candidates() (list []*route.Node) {
	table, request := s.x.p.table.Load(), s.x.facts
	for len(list) < maxCheckedCandidates {
		n := route.Decide(table, &request).Node
		if n == nil || n.Suspect() {
			break
		}
		list = append(list, n)
		request.Avoid(n)
	}
	return list
}
