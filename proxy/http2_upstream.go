package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/requestlog"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/http2"
	"github.com/quorate/quorate/proxy/internal/h2pool"
	"github.com/quorate/quorate/proxy/pool"
)

const (
	// http2IdleTimeout is below Tomcat's 20 seconds.
	http2IdleTimeout = 15 * time.Second
	// http2RecheckInterval is how long gRPC calls use HTTP/1.1 after the worker has not accepted HTTP/2.
	http2RecheckInterval = 10 * time.Second
)

// wantsHTTP2 reports whether the request is to use HTTP/2 on the selected worker, whose upstream is u.
func (a *attempt) wantsHTTP2(u *upstream, protocol string) bool {
	x := a.x
	switch {
	case protocol == fsm.ProtocolHTTP1 || u.protocol != &http1Protocol:
		return false
	case x.upgrade != "" || x.req.Login || x.facts.Prefer == u.node: // these need a connection of their own
		return false
	}
	return protocol == fsm.ProtocolHTTP2 || time.Since(x.p.started) >= time.Duration(u.noHTTP2Until.Load())
}

// http2Upstream returns the counterpart of u for HTTP/2, which it creates on first use.
func (s *workerSet) http2Upstream(t *target, u *upstream) *upstream {
	if shared := u.http2.Load(); shared != nil {
		return shared
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if u.http2.Load() == nil {
		conf, shared := s.settings(), s.newUpstream(u.config, t, &http2Protocol)
		shared.streams = h2pool.New(shared.pool, h2pool.Config{MaxStreams: cmp.Or(conf.MaxStreams, 20), HeaderBytes: u.maxHeaderBytes,
			PrefaceTimeout: conf.connectTimeout(&u.config), HostTimeout: u.hostTimeout, IdleTimeout: cmp.Or(conf.IdleTimeout, http2IdleTimeout)})
		if u.http2.Store(shared); t.retired.Load() || t.current.Load() != u {
			shared.close()
		}
	}
	return u.http2.Load()
}

// sendOnStream is sendToWorker for HTTP/2.
func (a *attempt) sendOnStream(u *upstream) *attemptError {
	x, t := a.x, a.target
	if x.http2 == nil {
		x.http2 = new(http2Transport)
	}
	// Tomcat closes a connection after many small DATA frames, which the client of an upload could provoke.
	exclusive := !x.grpc && !x.body.isBuffered()
	for {
		x.running.await(awaitsConnection)
		a.dialStart = x.timing.now()
		c, dialled, err := u.streams.Reserve(x.serverName(u), exclusive, x.goneWhileDialling)
		if dialled {
			took := time.Since(a.dialStart)
			a.logged().Connect += requestlog.Seconds(took)
			x.timing.connecting = max(0, x.timing.connecting) + took
		}
		switch unsupported := errors.Is(err, http2.ErrUnsupported); {
		case unsupported && a.decision.Context.Application().Protocol == fsm.ProtocolHTTP2:
			return a.fail(attemptError{kind: failedDial, dial: health.Local, bodyIntact: true, err: fmt.Errorf("%s: %w", t.node.Route, health.ErrNoHTTP2)})
		case unsupported:
			plain := x.p.workers.upstream(t)
			plain.noHTTP2Until.Store(int64(time.Since(x.p.started) + http2RecheckInterval))
			return a.sendToWorker(plain)
		case err == pool.ErrClosed && !t.retired.Load():
			return a.sendToWorker(a.upstream())
		case err != nil && a.shouldRedial(&a.decision, u, err):
			continue
		case err != nil:
			return a.dialFailed(t, u, err)
		}
		x.http2.conn = c
		if f := a.sendOnConn(u, nil); !a.shouldResend(f) {
			return f
		}
	}
}
