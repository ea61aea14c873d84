package proxy

import (
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/internal/base/outcome"
	"github.com/quorate/quorate/internal/base/requestlog"
	"github.com/quorate/quorate/internal/base/tracing"
	"github.com/quorate/quorate/proxy/accesslog"
	"github.com/quorate/quorate/proxy/hour"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
)

// A record describes a completed request. It is valid only during the call of an observer, because
// its strings alias the request's buffers.
type record struct {
	accesslog.Record
	summary      requestlog.Request // the part for the request log and for traces
	trace        *tracing.Trace     // nil unless the request's spans are to be exported
	traceState   string
	traceID      [32]byte // the memory of TraceID
	probe        bool     // see result.probe
	shard        int      // the index of the metrics shard to update
	application  appid.ID // the one that the host and path select; its path is "" if there is none
	class        outcome.Class
	fromFiles    bool         // see result.fromFiles
	failedWorker *hour.Worker // the counters of the worker, if the request has failed on one
	refusingRule string       // the rule behind result.refusedBy, valid only if that names a rule
	lastCounted  statsCache   // outlasts the request
}

// statusAbandoned is recorded if the client disconnected before the response.
const statusAbandoned = 499

// An observer is called for every completed request, on the request's goroutine. It must neither
// block nor allocate, and must copy what it keeps.
type observer func(*record)

// newObservers returns the observers that the configuration enables.
func (p *Proxy) newObservers() []observer {
	list := []observer{p.stats.observe, p.requests.observe, p.exportSpans}
	if log := p.cfg.AccessLog; log != nil {
		list = append(list, func(r *record) {
			if r.GRPCStatus != "" {
				r.Status = 200 // as sent; see grpc.go
			}
			log.Write(&r.Record)
		})
	}
	return list
}

// finishRequest passes a completed request to the observers, and stops counting it as in flight.
func (x *exchange) finishRequest() {
	if x.timing.ended.IsZero() {
		x.timing.ended = time.Now()
	}
	if x.result.closedBy == "client" && x.p.isAborting() { // abortAll has closed the client's connection
		x.result.closedBy, x.result.cause, x.result.outcome = "quorate", errAborted, outcome.ProxyError
	}
	x.matched.Count()
	x.l.requests.Add(1)
	x.report(x.body.total, x.p.observers...)
	if x.result.failedOver || x.result.outcome == outcome.Refused {
		x.countDisruption(&x.buffers.record)
	}
	x.p.requests.remove(x) // last, so that a search by ID cannot miss the request
	x.p.stats.counts.Add(x.shard, countInFlight, -1)
}

// report passes the request's record to observers.
func (x *exchange) report(bytesIn int64, observers ...observer) {
	x.acquireBuffers()
	r := &x.buffers.record
	r.BytesIn = bytesIn
	r.describeRequest(x)
	r.describeResult(x)
	r.describeTrace(x)
	r.summarize(x)
	for _, observe := range observers {
		observe(r)
	}
	r.Record, r.failedWorker, r.trace = accesslog.Record{}, nil, nil // the other fields are always overwritten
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
	r.HeaderBytesIn = int64(req.headerLen)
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
	r.Duration, r.Queue, r.Connect, r.Response = t.ended.Sub(t.start), t.queued, t.connecting, t.firstByte
	r.Balancer, r.Context, r.Worker, r.fromFiles = res.balancer, res.context, res.worker, res.fromFiles
	table, d := x.p.table.Load(), &x.attempt.decision
	r.Outcome, r.application = res.outcome, table.ApplicationOf(&x.facts, d)
	if d.Why == route.NoContext || (res.status == http.StatusNotFound && d.Node != nil) {
		id, ok := x.p.undeployed.find(table, &x.facts, fsm.Path(d.Path))
		if !ok && d.Node == nil {
			id, ok = x.p.displaced.find(table, &x.facts, "")
		}
		if ok {
			r.Outcome, r.application = outcome.Vanished, id
		}
	}
	r.class = x.class()
	r.RouteWanted, r.RouteChanged, r.Attempts, r.Index = res.sessionRoute, res.failedOver, int(res.attempts), res.index
	r.Status, r.BytesOut, r.ClosedBy = res.status, res.sent, res.closedBy
	r.Aborted, r.KeepAlive = x.client.broken, !x.client.closing
	if res.hasGRPCStatus {
		r.GRPCStatus = res.grpcStatus.Number()
	}
	if res.cause != nil {
		r.Error = res.cause.Error()
	}
	if res.status == 0 {
		r.Status = statusAbandoned
	} else {
		r.HeaderBytesOut, r.ResponseHeaders = int64(res.sentHeaderBytes), bytesconv.UnsafeString(x.response.loggedHeaders)
	}
	if res.outcome.FailsUser() {
		if t := x.p.workers.targetOf(fsm.JVMRoute(res.worker)); t != nil {
			r.failedWorker = t.hour
		}
	}
}

// summarize fills in r.summary from the other fields.
func (r *record) summarize(x *exchange) {
	s, d := &r.summary, &x.attempt.decision
	s.ID, s.Time, s.Listener, s.Protocol, s.Client = r.RequestID, r.Time, r.Listener, r.Protocol, r.Client
	s.Method, s.Host, s.Path, s.HTTPS = r.Method, r.Host, r.Path, x.origin.HTTPS
	s.Status, s.Duration, s.ClosedBy, s.Error = r.Status, requestlog.Seconds(r.Duration), r.ClosedBy, r.Error
	s.BytesIn, s.BytesOut, s.Stream, s.Attempts = r.BytesIn, r.BytesOut, x.result.streamed, x.attempts
	s.Index, s.Balancer, s.Context, s.Worker, s.Failover = r.Index, r.Balancer, string(r.application.Path), r.Worker, r.RouteChanged || d.Changed
	s.GRPCStatus, s.Site, s.Kind = r.GRPCStatus, r.application.Host, r.Outcome
	s.SessionRoute, s.TraceID, s.Exempt = "", "", r.class == outcome.Exempt
	if x.trace.Sampled() {
		s.TraceID = r.TraceID
	}
	if route := r.RouteWanted; route == r.Worker || (route != "" && x.p.table.Load().State().Knows(fsm.JVMRoute(route))) {
		s.SessionRoute = route
	}
	r.probe = x.result.probe
}
