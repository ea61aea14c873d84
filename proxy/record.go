package proxy

import (
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/tracing"
	"github.com/quorate/quorate/internal/worker/outcome"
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
	isTunnel     bool         // its duration is not a response time
	tcp          *tcpListener // set for a connection to a TCP listener
	fromFiles    bool         // see result.fromFiles
	isUnlogged   bool         // a rule leaves the request out of the access log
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
			if r.isUnlogged {
				return
			}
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
	switch {
	case x.result.closedBy != "client":
	case x.p.isAborting(): // abortAll has closed the client's connection
		x.result.closedBy = "quorate"
		x.result.cause = errAborted
		x.result.outcome = outcome.ProxyError
	case x.isClientExcluded():
		x.result.closedBy = "quorate"
		x.result.cause = errClientExcluded
	}
	x.matched.Count()
	x.l.requests.Add(1)
	x.report(x.body.total, x.p.observers...)
	if x.result.failedOver || x.result.outcome == outcome.Refused {
		x.countDisruption(&x.buffers.record)
	}
	if x.caching != nil {
		x.caching.End()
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
	// The other fields are always overwritten.
	r.Record = accesslog.Record{}
	r.failedWorker = nil
	r.trace = nil
}

// describeRequest fills in what the client sent. The record must be empty.
func (r *record) describeRequest(x *exchange) {
	req, peer := &x.req, x.peer
	r.Time, r.RequestID = x.timing.start, req.id
	r.shard = x.shard
	r.Listener, r.Protocol = x.l.label, x.downstream.protocol()
	r.Client, r.User = x.origin.Address, x.login.User
	r.Peer = peer.Addr
	r.PeerPort = peer.Port
	r.Local = peer.Local.Addr()
	if t := peer.TLS; t != nil {
		r.ServerName = t.ServerName
		r.TLSVersion = t.Version
		r.TLSCipher = t.Cipher
	}
	r.Method = req.method
	r.Host, r.Target = req.host(), req.target()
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
	if req.headerLen == 0 && !x.downstream.multiplexed() && !x.facts.IsTCP() {
		r.Unread = bytesconv.UnsafeString(req.buf[:req.buffered])
	}
}

// describeResult fills in how the request was routed and how it ended.
func (r *record) describeResult(x *exchange) {
	t, res := &x.timing, &x.result
	r.Duration = t.ended.Sub(t.start)
	r.Queue = t.queued
	r.Connect = t.connecting
	r.Response = t.firstByte
	r.Balancer, r.Context = res.balancer, res.context
	r.Worker = res.worker
	r.fromFiles = res.fromFiles
	r.isTunnel = x.client.tunnelled
	r.tcp = x.l.tcp
	table, d := x.p.table.Load(), &x.attempt.decision
	r.Outcome, r.application = res.outcome, table.ApplicationOf(&x.facts, d)
	if d.Why == route.NoContext || x.dispatch.hasVanished || (res.status == http.StatusNotFound && d.Node != nil) {
		id, ok := x.p.undeployed.find(table, &x.facts, fsm.Path(d.Path))
		if !ok && d.Node == nil {
			id, ok = x.p.displaced.find(table, &x.facts, "")
		}
		if ok {
			r.Outcome, r.application = outcome.Vanished, id
		} else if d.UnpublishedCause() != "" {
			x.countUnpublished(table)
		}
	}
	if d.Why == route.NoContext {
		x.p.refusedHosts.note(table, x.req.host(), t.ended)
	}
	r.class = x.class()
	r.RouteWanted = res.sessionRoute
	r.RouteChanged = res.failedOver
	r.Attempts = int(res.attempts)
	r.Index = res.index
	r.Status = res.status
	r.BytesOut = res.sent
	r.ClosedBy = res.closedBy
	r.Aborted, r.KeepAlive = x.client.broken, !x.client.closing
	if x.caching != nil {
		result, reason := x.caching.Result()
		r.Cache, r.CacheReason = result.String(), reason.String()
	}
	if res.hasGRPCStatus {
		r.GRPCStatus = res.grpcStatus.Number()
	}
	if res.cause != nil {
		r.Error = res.cause.Error()
	}
	if res.status == 0 {
		r.Status = statusAbandoned
	} else {
		r.HeaderBytesOut = int64(res.sentHeaderBytes)
		r.ResponseHeaders = bytesconv.UnsafeString(x.response.loggedHeaders)
	}
	r.isUnlogged = x.hasRules && x.hidesSuccess() && r.hasSucceeded()
	if res.outcome.FailsUser() {
		if t := x.p.workers.targetOf(fsm.JVMRoute(res.worker)); t != nil {
			r.failedWorker = t.hour
		}
	}
}

// hidesSuccess reports whether a rule leaves the request out of the access log if it succeeds.
func (x *exchange) hidesSuccess() bool { return x.unlogged || !x.matched.LogsSuccess() }

// hasSucceeded reports whether the client has received a response below 400, and there is no error to explain.
func (r *record) hasSucceeded() bool {
	return (r.Outcome == outcome.Served || r.Outcome == outcome.Local) && r.Status < 400 && r.Error == ""
}

// summarize fills in r.summary from the other fields. Related strings are assigned in pairs, which
// share one write barrier check.
func (r *record) summarize(x *exchange) {
	s, d := &r.summary, &x.attempt.decision
	s.Time, s.ID = r.Time, r.RequestID
	s.Listener, s.Protocol = r.Listener, r.Protocol
	s.Client = r.Client
	s.Method = r.Method
	s.Host, s.Path = r.Host, r.Path
	s.HTTPS = x.origin.HTTPS

	s.Status = r.Status
	s.GRPCStatus = r.GRPCStatus
	s.Cache, s.CacheReason = r.Cache, r.CacheReason
	s.Duration, s.Queued = requestlog.Seconds(r.Duration), requestlog.Seconds(r.Queue)
	s.ClosedBy, s.Error = r.ClosedBy, r.Error
	if d.Why == route.NoContext && s.Error == "" {
		s.Error = d.UnpublishedCause() // not in r.Error, which would bypass the sampling of the access log
	}
	s.BytesIn = r.BytesIn
	s.BytesOut = r.BytesOut
	s.Stream = x.result.streamed
	s.Kind = r.Outcome
	s.Exempt = r.class == outcome.Exempt

	s.Attempts = x.attempts
	s.Index = r.Index
	s.Site, s.Context = r.application.Host, string(r.application.Path)
	s.Balancer, s.Worker = r.Balancer, r.Worker
	s.Failover = r.RouteChanged || d.Changed

	s.SessionRoute = ""
	s.TraceID = ""
	if x.trace.Sampled() {
		s.TraceID = r.TraceID
	}
	if route := r.RouteWanted; route == r.Worker || (route != "" && x.p.table.Load().State().Knows(fsm.JVMRoute(route))) {
		s.SessionRoute = route
	}
	r.probe = x.result.probe
}
