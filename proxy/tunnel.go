package proxy

import (
	"strings"

	"github.com/quorate/quorate/proxy/internal/tunnel"
	"github.com/quorate/quorate/proxy/route"
)

// allowedUpgrade returns the protocol to which the request may upgrade, or "" to treat it as an
// ordinary request. An upgrade requires HTTP/1.1, no body, and a protocol listed in a rule's
// upgrade_protocols, or else in upstream.upgrade.protocols. h2c, HTTP and TLS are never allowed.
func allowedUpgrade(x *exchange) string {
	r := &x.req
	if r.UpgradeBad || r.Length != 0 || r.Minor == 0 {
		return ""
	}
	token := x.req.text(r.Upgrade)
	for i := range len(token) { // accept only a single protocol name, optionally with a version
		if c := token[i]; !isAlnum(c) && strings.IndexByte("!#$%&'*+-.^_`|~/", c) < 0 {
			return ""
		}
	}
	name, _, _ := strings.Cut(token, "/")
	if strings.EqualFold(name, "h2c") || strings.EqualFold(name, "http") || strings.EqualFold(name, "tls") {
		return ""
	}
	allowed, refusal := x.tuning.upstream.Upgrade.Protocols, restrictUpgrade
	if protocols, ok := x.matched.UpgradeProtocols(); ok {
		allowed, refusal = protocols, restrictRuleUpgrade
	}
	if route.AllowsUpgrade(allowed, token) {
		return token
	}
	x.reportRestriction(refusal, token)
	return ""
}

// runTunnel starts copying bytes in both directions after a 101 response, and parks the request. The
// tunnel lasts until both ends have closed, either end fails, a timeout of upstream.upgrade expires,
// or this replica shuts down. The request counts as in flight until then.
func (w *roundTrip) runTunnel() {
	x := w.x
	x.spot.Leave() // the tunnel watches the connections from now on
	x.client.tunnelled, x.client.closing = true, true
	client, tcp := x.downstream.switchProtocols(&x.resp, x.response.rewrite(&x.resp, x.upstreamBuf, w.u))
	tcp.SetKeepAlive(true) // detects a client that has vanished
	settings := &x.tuning.upstream.Upgrade
	first := x.upstreamBuf[w.headerLen:x.upstreamBufLen]
	w.tunnel = x.p.streams.tunnels.New(tunnel.Config{Client: client, Worker: w.c.Conn, WebSocket: strings.EqualFold(x.upgrade, "websocket"), Request: &x.spot,
		IdleTimeout: settings.IdleTimeout, HalfClosedTimeout: settings.HalfClosedTimeout, HostTimeout: w.u.hostTimeout}, first)
	w.beginStream()
	w.establishStream()
	x.out = append(x.out, first...)
	x.result.sent += int64(len(first))
	if _, err := client.Write(x.out); err != nil {
		x.result.closedBy, x.result.cause = "client", err
	} else if behind := x.req.buf[x.body.raw:x.req.buffered]; len(behind) > 0 { // sent without waiting for the 101 response
		x.body.total += int64(len(behind))
		if _, err := w.c.Write(behind); err != nil {
			x.result.closedBy, x.result.cause = "worker", err
		}
	}
	w.startTunnel()
}

// startTunnel starts w.tunnel, unless forwarding the first bytes has failed.
func (w *roundTrip) startTunnel() {
	x := w.x
	if x.result.closedBy != "" || x.p.isAborting() {
		w.endTunnel()
		return
	}
	x.req.buffered = x.body.raw
	x.releaseBuffers()
	x.shrinkRequestBuf()
	if x.p.streamMustClose(x) {
		w.tunnel.GoAway()
	}
	w.tunnel.Start(x.req.id)
	w.awaitTunnelEnd()
}

// awaitTunnelEnd completes the request if its tunnel has ended, and otherwise parks it.
func (w *roundTrip) awaitTunnelEnd() {
	x := w.x
	if w.tunnel.Running() {
		x.resumeAt = atTunnelEnd
		return
	}
	w.tunnel.Release() // from now on, only this goroutine writes the result
	sent, received, closedBy, cause := w.tunnel.Result()
	x.result.sent += sent
	x.body.total += received
	x.result.closedBy, x.result.cause = closedBy, cause
	w.endTunnel()
}

// endTunnel closes the worker's connection. The tunnel must not be running.
func (w *roundTrip) endTunnel() {
	if w.tunnel.TCP {
		w.endConnection()
	}
	w.release(false, 0)
}
