package proxy

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/accesslog"
	"github.com/quorate/quorate/proxy/internal/local"
	"github.com/quorate/quorate/proxy/internal/ratelimit"
	"github.com/quorate/quorate/proxy/internal/tunnel"
	"github.com/quorate/quorate/proxy/pool"
	"github.com/quorate/quorate/proxy/wire"
)

// A connection to a TCP listener is an exchange without a request: it is dispatched like one, and becomes a tunnel
// as soon as a worker accepts it. Its status is only recorded. It is 200 if the connection was forwarded, and
// otherwise that of the response which a request would have received.

var errClientNotAllowed = errors.New("the client's address is not in the listener's allowed_cidrs")

// A tcpClient is the downstream of a connection to a TCP listener.
type tcpClient struct{ *h1 }

func (tcpClient) protocol() string { return accesslog.ProtocolTCP }

// disconnected ignores a FIN, because the client may have closed only its sending side.
func (c tcpClient) disconnected() bool {
	if !c.conn.Gone() {
		return false
	}
	c.x.client.halfClosedSince = time.Now()
	return c.conn.Broken()
}

// refusalOfTCP returns why a connection to a TCP listener is not forwarded, or nil. It needs only c.peer, so a
// refused client costs no TLS handshake.
func (c *clientConn) refusalOfTCP() *local.Response {
	switch {
	case !c.l.tcp.admits(c.peer.Addr):
		return &local.Response{Status: http.StatusForbidden, Cause: errClientNotAllowed}
	case c.admission == ratelimit.Refused:
		return &local.Response{Status: http.StatusTooManyRequests, Cause: errTooManyClientConns}
	}
	return nil
}

// serveTCP forwards the connection, and closes it when it has ended.
func (c *clientConn) serveTCP() {
	if c.x == nil {
		c.x = c.l.p.getExchange()
	}
	x := c.x
	x.tuning = c.tuning
	x.peer = &c.peer
	x.l = c.l
	x.h1.client = c
	x.h1.conn = c.conn
	x.downstream = tcpClient{&x.h1}
	x.client.closing = true
	x.serveTCP(c.refusalOfTCP())
	c.afterRequest(x)
}

// serveTCP is the counterpart of serve for a connection. The refusal can be nil.
func (x *exchange) serveTCP(refusal *local.Response) {
	x.p.stats.counts.Add(x.shard, countInFlight, 1)
	defer x.finishUnlessParking()
	defer x.recoverPanic()
	x.identifyRequest()
	x.body.init()
	x.facts = x.l.tcp.request
	x.facts.Client = x.origin.Addr
	x.result.balancer = x.l.tcp.Balancer
	x.p.requests.add(x)
	if refusal == nil {
		refusal = x.awaitFirstCheck()
	}
	if refusal == nil {
		refusal = x.prepareFirstBytes()
	}
	if refusal != nil {
		x.response.writeLocal(refusal)
		return
	}
	x.dispatch.tryWorkers()
}

// prepareFirstBytes fills x.req.buf with what the worker receives first: its PROXY header, and the data that has
// already arrived. The result is nil unless the client has failed.
func (x *exchange) prepareFirstBytes() *local.Response {
	r := &x.req
	x.body.total = int64(r.buffered) // these have arrived with the client's own PROXY header
	if version := x.l.tcp.SendProxyProtocol; version != 0 {
		header := wire.FormatProxyHeader(version, netip.AddrPortFrom(x.peer.Addr, x.peer.Port), x.peer.Local)
		r.buffered = len(slices.Insert(r.buf[:r.buffered], 0, header...))
	}
	err := x.pollFirstBytes()
	if err != nil {
		return &local.Response{Cause: err}
	}
	return nil
}

// pollFirstBytes appends the client's first data to x.req.buf, if that has arrived and has not been read yet.
// The tunnel finds an EOF again, so that is no error.
func (x *exchange) pollFirstBytes() error {
	if x.body.total > 0 {
		return nil
	}
	r := &x.req
	n, err := x.h1.conn.TryRead(r.buf[r.buffered:])
	r.buffered += n
	x.body.total = int64(n)
	if err == os.ErrDeadlineExceeded || err == io.EOF || err == io.ErrUnexpectedEOF {
		return nil
	}
	return err
}

// refuseConnection implements writeLocal for a connection, whose protocol quorate does not speak.
func (x *exchange) refuseConnection(r *local.Response) {
	x.result.status = r.Status
	x.result.cause = r.Cause
	x.result.closedBy = "quorate"
	if r.Status == 0 {
		x.result.closedBy = "client"
	}
	x.downstream.abort()
}

// forwardConnection implements forward for a connection.
func (a *attempt) forwardConnection() *attemptError {
	x := a.x
	u := x.p.workers.upstream(a.target)
	a.logStart(u)
	x.running.await(awaitsConnection)
	began := x.timing.now()
	own, _ := x.h1.conn.Addrs()
	isOwn := func(to netip.AddrPort) bool {
		return to == netip.AddrPortFrom(own.Addr().Unmap(), own.Port()) || x.p.isControlPort(to)
	}
	health := a.target.health
	c, err := u.pool.Dial(isOwn, x.req.buffered > 0, func() { health.SlowDial(began) })
	took := time.Since(began)
	a.logged().Connect = requestlog.Seconds(took)
	if errors.Is(err, pool.ErrLoop) {
		a.target.health.Suspect(err)
	}
	if err != nil {
		return a.dialFailed(a.target, u, err)
	}
	health.Accepted()
	a.decision.Context.NoteConnection()
	x.timing.connecting = max(0, x.timing.connecting) + took
	w := &x.trip
	*w = roundTrip{x: x, u: u, c: c, transport: noTransport{}}
	w.runTCPTunnel()
	return nil
}

// noTransport is the transport of a connection, of which only close is used.
type noTransport struct{ transport }

func (noTransport) close() {}

// runTCPTunnel is the counterpart of runTunnel for a connection.
func (w *roundTrip) runTCPTunnel() {
	x := w.x
	settings, client := x.l.tcp, x.h1.conn
	x.result.status = http.StatusOK
	x.client.tunnelled = true
	x.spot.Leave()

	// A receiver can pause for as long as a sender, for example while its user reads a page of output.
	client.SetWriteTimeout(settings.IdleTimeout)
	w.c.SetWriteTimeout(settings.IdleTimeout)
	w.tunnel = x.p.streams.tunnels.New(tunnel.Config{
		Client:            client,
		Worker:            w.c.Conn,
		TCP:               true,
		Request:           &x.spot,
		Lasted:            w.establishConnection,
		IdleTimeout:       settings.IdleTimeout,
		HalfClosedTimeout: x.tuning.upstream.Upgrade.HalfClosedTimeout,
		HostTimeout:       w.u.hostTimeout,
	}, nil)
	w.beginStream()

	if err := x.pollFirstBytes(); err != nil {
		x.result.closedBy = "client"
		x.result.cause = err
	} else if _, err := w.c.Write(x.req.buf[:x.req.buffered]); err != nil {
		x.result.closedBy = "worker"
		x.result.cause = err
	}
	x.req.releaseBuf()
	w.startTunnel()
}

var errClosedSilently = errors.New("the worker closed the connection at once, without sending anything")

// establishConnection counts a connection as served by its worker, unless it has been counted. For an open connection,
// that waits a second or two, because a server that fails on every connection still accepts them. It then runs while
// the request is parked, because resuming thousands at once would cost a goroutine for each.
func (w *roundTrip) establishConnection() {
	x := w.x
	if x.result.outcome == outcome.Served {
		return
	}
	x.attempt.logged().Status = http.StatusOK
	x.attempt.target.hour.Answered(statusClass(http.StatusOK), "")
	w.establishStream()
}

// endConnection judges a connection whose tunnel is not running, and resets the streams that were cut.
func (w *roundTrip) endConnection() {
	x := w.x
	isReset := x.result.closedBy == "worker" && x.result.sent == 0
	if x.result.outcome != outcome.Served && (isReset || w.hasTurnedAway()) {
		x.result.status = http.StatusBadGateway
		x.result.closedBy = "worker"
		x.result.cause = cmp.Or(x.result.cause, errClosedSilently)
	} else {
		w.establishConnection()
	}
	w.resetCutStreams()
}

// hasTurnedAway reports whether the worker has closed first, without sending or reading anything. One that has read
// the client's data has done its work, as PostgreSQL does for a cancellation. Unread data would have caused a reset.
func (w *roundTrip) hasTurnedAway() bool {
	if !w.tunnel.WasClosedSilently() {
		return false
	}
	forwarded := uint64(w.x.body.total)
	acked, isKnown := w.c.Acked() // includes the SYN
	wasTooLate := isKnown && acked <= forwarded
	return forwarded == 0 || wasTooLate || w.c.Broken()
}

// resetCutStreams resets the ends of a connection's tunnel that have not received all data and then EOF.
// A normal close would make their data look complete.
func (w *roundTrip) resetCutStreams() {
	toClient, toWorker := w.tunnel.Completed()
	w.x.body.truncated = !toWorker
	if !toClient {
		w.x.downstream.abort()
	}
}

// resultOfConnection returns the index in tcpResults for a connection that has ended with the outcome.
func resultOfConnection(kind outcome.Kind) int {
	switch {
	case kind == outcome.Served:
		return tcpForwarded
	case kind.FailsUser():
		return tcpFailed
	}
	return tcpRefused
}
