package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/requestlog"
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
	case protocol == fsm.ProtocolHTTP1 || u.protocol != &http1Protocol || a.needsHTTP1:
		return false
	case x.upgrade != "": // an upgrade takes over its connection
		return false
	case (x.req.Login && !x.grpc) || x.facts.Prefer == u.node: // these tie a connection to their client
		return false
	}
	return protocol == fsm.ProtocolHTTP2 || time.Since(x.p.started) >= time.Duration(cmp.Or(u.primary, u).noHTTP2Until.Load())
}

// http2Upstream returns the counterpart of u for HTTP/2, which it creates on first use.
func (s *workerSet) http2Upstream(t *target, u *upstream) *upstream {
	if shared := u.http2.Load(); shared != nil {
		return shared
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if u.http2.Load() == nil {
		conf := s.settings()
		shared := s.newUpstream(u.config, t, &http2Protocol, u.verify)
		shared.streams = h2pool.New(shared.pool, h2pool.Config{
			MaxStreams:     cmp.Or(conf.MaxStreams, 20),
			MaxIdle:        u.maxIdle,
			HeaderBytes:    u.maxHeaderBytes,
			PrefaceTimeout: conf.connectTimeout(&u.config),
			HostTimeout:    u.hostTimeout,
			IdleTimeout:    cmp.Or(conf.IdleTimeout, http2IdleTimeout),
			Log:            s.log.With("worker", t.node.Route),
		})
		u.http2.Store(shared)
		if t.retired.Load() || t.current.Load() != cmp.Or(u.primary, u) {
			shared.close()
		}
	}
	return u.http2.Load()
}

// sendOnStream is sendToWorker for HTTP/2. The transport reserves the connection, because the choice depends on
// the request as the worker will receive it.
func (a *attempt) sendOnStream(u *upstream) *attemptError {
	if a.x.http2 == nil {
		a.x.http2 = new(http2Transport)
	}
	f := a.sendOnConn(u, nil)
	if a.shouldResend(f) {
		return a.sendToWorker(a.upstream())
	}
	return f
}

// reserveConn reserves a connection to u. After an error that is marked as unsent, attempt.upstream returns
// another upstream.
func (a *attempt) reserveConn(u *upstream, want h2pool.Criteria) (*h2pool.Conn, *attemptError) {
	x, t := a.x, a.target
	want.ServerName = x.serverName(u)
	want.Address = x.workerAddress(u)
	for {
		x.running.await(awaitsConnection)
		a.dialStart = x.timing.now()
		c, dialled, err := u.streams.Reserve(want, x.goneWhileDialling)
		if dialled {
			took := time.Since(a.dialStart)
			a.logged().Connect += requestlog.Seconds(took)
			x.timing.connecting = max(0, x.timing.connecting) + took
		}
		if err == nil {
			return c, nil
		}
		f := attemptError{kind: failedDial, dial: health.Local, bodyIntact: true, err: err}
		switch unsupported := errors.Is(err, http2.ErrUnsupported); {
		case unsupported && a.decision.Context.Application().Protocol == fsm.ProtocolHTTP2:
			f.err = fmt.Errorf("%s: %w", t.node.Route, health.ErrNoHTTP2)
		case unsupported:
			x.p.workers.upstream(t).noHTTP2Until.Store(int64(time.Since(x.p.started) + http2RecheckInterval))
			f.unsent = true
		case err == pool.ErrClosed && !t.retired.Load(): // the worker's address or the upstream settings have changed
			f.unsent = true
		case a.shouldRedial(&a.decision, u, err):
			continue
		default:
			return nil, a.dialFailed(t, u, err)
		}
		return nil, a.fail(f)
	}
}
