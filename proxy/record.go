package proxy

import (
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/proxy/accesslog"
	"github.com/quorate/quorate/proxy/hour"
	"github.com/quorate/quorate/proxy/http1"
)

// A record describes a completed request. It is valid only during the call of an observer, because
// its strings alias the request's buffers.
type record struct {
	accesslog.Record
	shard        int          // the index of the metrics shard to update
	unserved     string       // see result.unserved
	fromFiles    bool         // see result.fromFiles
	failedWorker *hour.Worker // the counters of the worker, if the status is 5xx
}

// An observer is called for every completed request, on the request's goroutine. It must neither
// block nor allocate, and must copy what it keeps.
type observer func(*record)

// newObservers returns the observers that the configuration enables.
func (p *Proxy) newObservers() []observer {
	list := []observer{p.stats.observe}
	if log := p.cfg.AccessLog; log != nil {
		list = append(list, func(r *record) { log.Write(&r.Record) })
	}
	return list
}

// finishRequest passes a completed request to the observers, and stops counting it as in flight.
func (x *exchange) finishRequest() {
	if x.timing.ended.IsZero() {
		x.timing.ended = time.Now()
	}
	if x.result.closedBy == "client" && x.p.isAborting() { // abortAll has closed the client's connection
		x.result.closedBy, x.result.cause = "quorate", errAborted
	}
	x.acquireBuffers()
	r := &x.buffers.record
	r.describeRequest(x)
	r.describeResult(x)
	for _, observe := range x.p.observers {
		observe(r)
	}
	*r = record{}
	x.p.stats.counts.Add(x.shard, countInFlight, -1)
}

// describeRequest fills in what the client sent. The record must be empty.
func (r *record) describeRequest(x *exchange) {
	req, peer := &x.req, x.peer
	r.Time, r.RequestID, r.shard = x.timing.start, req.id, x.shard
	r.Listener, r.Protocol, r.Client, r.User = x.l.label, x.downstream.protocol(), x.origin.Address, x.login.User
	r.Peer, r.PeerPort, r.Local = peer.Addr, peer.Port, peer.Local.Addr()
	if t := peer.TLS; t != nil {
		r.ServerName, r.TLSVersion, r.TLSCipher = t.ServerName, t.Version, t.Cipher
	}
	r.Method, r.Host, r.Target = req.method, req.host(), req.target()
	r.Path, r.Query, _ = strings.Cut(r.Target, "?")
	r.HeaderBytesIn, r.BytesIn = int64(req.headerLen), x.body.total
	if n := len(req.Fields); n > 0 {
		r.RequestHeaders = req.text(http1.Span{Start: req.Fields[0].Name.Start, End: req.Fields[n-1].Value.End})
	}
	for i := len(req.Fields) - 1; i >= 0; i-- { // in reverse, so that the first of repeated headers wins
		switch f := &req.Fields[i]; f.ID {
		case http1.UserAgent:
			r.UserAgent = req.text(f.Value)
		case http1.Referer:
			r.Referer = req.text(f.Value)
		case http1.Authorization:
			r.Authorization = req.text(f.Value)
		case http1.XForwardedFor:
			r.ForwardedFor = req.text(f.Value)
		}
	}
	if req.headerLen == 0 && !x.downstream.multiplexed() {
		r.Unread = bytesconv.UnsafeString(req.buf[:req.buffered])
	}
}

// describeResult fills in how the request was routed and how it ended.
func (r *record) describeResult(x *exchange) {
	t, res := &x.timing, &x.result
	r.Duration, r.Connect, r.Response = t.ended.Sub(t.start), t.connecting, t.firstByte
	r.Balancer, r.Context, r.Worker, r.unserved, r.fromFiles = res.balancer, res.context, res.worker, res.unserved, res.fromFiles
	r.RouteWanted, r.RouteChanged, r.Attempts, r.Index = res.sessionRoute, res.failedOver, res.attempts, res.index
	r.Status, r.BytesOut, r.ClosedBy = res.status, res.sent, res.closedBy
	r.Aborted, r.KeepAlive = x.client.broken, !x.client.closing
	if res.cause != nil {
		r.Error = res.cause.Error()
	}
	if res.status == 0 {
		r.Status = 499 // the client disconnected before the response
	} else {
		r.HeaderBytesOut, r.ResponseHeaders = int64(res.sentHeaderBytes), bytesconv.UnsafeString(x.response.loggedHeaders)
	}
	if res.status >= 500 {
		if t := x.p.workers.targetOf(fsm.JVMRoute(res.worker)); t != nil {
			r.failedWorker = t.hour
		}
	}
}
