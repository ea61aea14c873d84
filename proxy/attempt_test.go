package proxy

import (
	"os"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/internal/h2pool"
	"github.com/quorate/quorate/proxy/pool"
	"github.com/quorate/quorate/proxy/route"
)

func TestOnlyABusyWorkerIsDialledAgain(t *testing.T) {
	timeout := &pool.DialError{Err: os.ErrDeadlineExceeded}
	for _, c := range []struct {
		err                 error
		slow, suspect, want bool
	}{
		{err: h2pool.ErrLatePreface, want: true},
		{err: timeout},
		{err: timeout, slow: true, want: true},
		{err: timeout, slow: true, suspect: true},
	} {
		_, x := routedExchange(t, 1)
		a := &x.attempt
		a.target.node.SetSlow(c.slow)
		if c.suspect {
			a.target.health.Suspect(c.err)
		}
		if got := a.shouldRedial(&a.decision, a.upstream(), c.err); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestSilenceDiscreditsOnlyOlderIdleConnections(t *testing.T) {
	_, x := routedExchange(t, 1)
	x.dispatch.lastErr = &attemptError{err: errHostUnreachable}
	for idle, want := range map[time.Duration]bool{0: false, time.Hour: true} {
		if got := x.attempt.mayBeForgotten(&workerConn{Rested: idle}); got != want {
			t.Errorf("idle for %s: got %t", idle, got)
		}
	}
}

func TestWhichRequestsUseHTTP2(t *testing.T) {
	for name, c := range map[string]struct {
		protocol string
		change   func(*exchange, *upstream)
		want     bool
	}{
		"ordinary":          {fsm.ProtocolHTTP2, func(*exchange, *upstream) {}, true},
		"HTTP/1.1 only":     {fsm.ProtocolHTTP1, func(*exchange, *upstream) {}, false},
		"AJP":               {fsm.ProtocolHTTP2, func(_ *exchange, u *upstream) { u.protocol = protocolOf(&fsm.NodeConfig{Type: "ajp"}) }, false},
		"upgrade":           {fsm.ProtocolHTTP2, func(x *exchange, _ *upstream) { x.upgrade = "websocket" }, false},
		"login":             {fsm.ProtocolHTTP2, func(x *exchange, _ *upstream) { x.req.Login = true }, false},
		"pinned connection": {fsm.ProtocolHTTP2, func(x *exchange, u *upstream) { x.facts.Prefer = u.node }, false},
	} {
		a, u := attempt{x: &exchange{p: new(Proxy)}}, &upstream{node: new(route.Node), protocol: &http1Protocol}
		c.change(a.x, u)
		if got := a.wantsHTTP2(u, c.protocol); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestCounterpartsOfAnObsoleteUpstreamAreClosed(t *testing.T) {
	for _, removed := range []bool{false, true} {
		r, x := routedExchange(t, 1)
		w, u := x.attempt.target, x.attempt.upstream()
		if r.workers.verifiedUpstream(w, u, "none") != u {
			t.Error("a worker without TLS has a second pool")
		}
		x.attempt.logStart(u)
		secure := u.config
		secure.Type = "https"
		w.mu.Lock()
		u = r.workers.replaceUpstream(w, secure)
		w.mu.Unlock()
		if removed {
			w.retire()
		} else {
			r.workers.upstream(w) // returns to the registered configuration
		}
		if _, err := r.workers.verifiedUpstream(w, u, "none").pool.Open(pool.Criteria{}, nil, nil); err != pool.ErrClosed {
			t.Errorf("removed %t, other verification: got %v", removed, err)
		}
		if _, f := x.attempt.reserveConn(r.workers.http2Upstream(w, u), h2pool.Criteria{}); f == nil || f.err != pool.ErrClosed || f.unsent == removed {
			t.Errorf("removed %t, HTTP/2: got %+v", removed, f)
		}
	}
}
