package proxy

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/internal/base/grpcwire"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/http2"
	"github.com/quorate/quorate/proxy/internal/local"
)

// A gRPC call reports its result in grpc-status, under the HTTP status 200. For the statistics and the request
// log, result.status holds the equivalent HTTP status instead.

// isGRPC reports whether the request is a gRPC call.
func (x *exchange) isGRPC() bool {
	if x.req.method != "POST" || !x.downstream.multiplexed() {
		return false
	}
	f := x.req.findHeader(http1.ContentType)
	return f != nil && grpcwire.IsMediaType(x.req.text(f.Value))
}

// isGRPCResponse reports whether r, which was parsed from b, is the response of a gRPC server.
func isGRPCResponse(r *http1.Response, b []byte) bool {
	return r.Status == 200 && slices.ContainsFunc(r.Fields, func(f http1.Field) bool {
		return f.ID == http1.ContentType && grpcwire.IsMediaType(bytesconv.UnsafeString(f.Value.Of(b)))
	})
}

// isCall reports whether the worker has started a gRPC response.
func (w *roundTrip) isCall() bool { return w.c == nil && w.x.http2.call.active }

// A grpcCall is the state of a call on an http2Transport.
type grpcCall struct {
	active            bool          // the worker has started a gRPC response
	deadline          time.Duration // the value of grpc-timeout, or 0
	request, response grpcwire.Messages
	awaitsMessage     atomic.Bool // the request has not ended, and has no incomplete message
}

func (c *grpcCall) scanRequest(data []byte, end bool) {
	c.request.Scan(data)
	c.awaitsMessage.Store(!end && c.request.AtBoundary())
}

// prepareCall replaces the timeouts of an ordinary request.
func (t *http2Transport) prepareCall() {
	t.x.body.isCall = true
	value, _ := t.x.req.HeaderValue("grpc-timeout", 0)
	if d := grpcwire.ParseTimeout(value); d > 0 {
		t.call.deadline, t.timeout = d, d+minPollInterval // the client and the worker enforce the deadline first
	}
}

// minBlamedDeadline keeps a client from discrediting a worker with tiny deadlines.
const minBlamedDeadline = 50 * time.Millisecond

// missedDeadline reports whether a unary call has reached its deadline, and the worker has had half of that time.
// The client cancels such a call by its own clock, which started slightly earlier.
func (t *http2Transport) missedDeadline() bool {
	d, x := t.call.deadline, t.x
	return d >= minBlamedDeadline && !t.streaming && t.call.response.Count <= 1 && time.Since(x.timing.start) >= d-d/10 &&
		time.Since(t.began) >= d/2 && (!x.facts.PartialBody || x.pump.sentAll())
}

// startCall is called once the headers of a gRPC response have arrived.
func (t *http2Transport) startCall() {
	t.call.active = true
	if !t.u.servesGRPC.Load() {
		t.u.servesGRPC.Store(true)
	}
	t.noteStatus(t.x.resp.Fields, t.x.upstreamBuf) // of a trailers-only response
	t.useStreamTimeout()
}

// useStreamTimeout lets a call be silent for as long as a WebSocket.
func (t *http2Transport) useStreamTimeout() {
	t.timeout = cmp.Or(t.x.tuning.upstream.Upgrade.IdleTimeout, 100*365*24*time.Hour)
}

// detectStream registers the call as a long-lived stream once it cannot be unary. silent means that the worker
// has sent nothing for a poll interval.
func (t *http2Transport) detectStream(silent bool) {
	c := &t.call
	if !t.streaming && (silent && (c.awaitsMessage.Load() || c.response.Count > 0 && c.response.AtBoundary()) ||
		c.response.Count > 1 && time.Since(t.began) >= minPollInterval) {
		t.beginStream()
		t.useStreamTimeout()
	}
}

// noteStatus records the grpc-status among the fields, which were parsed from b.
func (t *http2Transport) noteStatus(fields []http1.Field, b []byte) {
	res, message := &t.x.result, ""
	for i := range fields {
		switch name, value := bytesconv.UnsafeString(fields[i].Name.Of(b)), bytesconv.UnsafeString(fields[i].Value.Of(b)); name {
		case "Grpc-Status":
			res.grpcStatus, res.hasGRPCStatus = grpcwire.ParseCode(value), true
		case "Grpc-Message":
			message = ": " + value[:min(len(value), 200)]
		}
	}
	if res.hasGRPCStatus && res.grpcStatus != 0 && res.cause == nil {
		if text, err := url.PathUnescape(message); err == nil {
			message = strings.ToValidUTF8(text, "?")
		}
		res.cause = errors.New("grpc-status " + res.grpcStatus.String() + message)
	}
}

// failCall records that the call has failed with err after its response headers, and returns its trailers.
func (t *http2Transport) failCall(err error) []byte {
	res, code := &t.x.result, grpcwire.Unavailable
	if res.closedBy, res.cause = closerOf(err), err; err == errStreamClosed {
		res.closedBy, res.cause = "quorate", errAborted
	} else if err == errRequestTimeout || err == errResponseTimeout {
		if code = grpcwire.DeadlineExceeded; t.streaming {
			res.closedBy = "quorate" // a stream may be silent
		}
	} else if err == errBodyTooLarge {
		code = grpcwire.CodeFor(413)
	}
	return []byte("0\r\nGrpc-Status: " + code.Number() + "\r\nGrpc-Message: The load balancer has lost or closed the stream.\r\n\r\n")
}

// finishCall counts the result of a call, which the response headers did not have.
func (t *http2Transport) finishCall() {
	x, res := t.x, &t.x.result
	switch {
	case res.closedBy == "worker":
		res.status = 502
	case ((res.closedBy == "client" || x.h2.resetCode == http2.Cancel) && !res.hasGRPCStatus || res.grpcStatus == grpcwire.DeadlineExceeded) && t.missedDeadline():
		res.status, res.cause = 504, errResponseTimeout
	case res.closedBy == "" && !res.hasGRPCStatus:
		res.status = grpcwire.Unknown.HTTPStatus()
	case res.closedBy == "":
		res.status = res.grpcStatus.HTTPStatus()
	}
	x.resp.Status, x.attempt.logged().Status = res.status, res.status
	x.attempt.recordResponse()
}

// forwardCancellation reports whether the worker has cancelled the call, and makes the client's stream end likewise.
func (t *http2Transport) forwardCancellation(err error) bool {
	if !t.x.grpc || err != http2.ResetError(http2.Cancel) {
		return false
	}
	t.x.h2.resetCode = http2.Cancel
	return true
}

// writeGRPCError sends quorate's own error as a trailers-only response.
func (w *responseWriter) writeGRPCError(r *local.Response, code grpcwire.Code) error {
	x := w.x
	x.result.grpcStatus, x.result.hasGRPCStatus = code, true
	message := strings.ReplaceAll(url.PathEscape(cmp.Or(r.Message, http1.StatusText(r.Status))), "%20", " ")
	lines := "Content-Type: " + grpcwire.MediaType + "\r\nGrpc-Status: " + code.Number() + "\r\nGrpc-Message: " + strings.TrimSpace(message) + "\r\nX-Request-Id: " + x.req.id + "\r\n"
	return x.downstream.WriteHeaders(&x.resp, w.build(200, lines), -1, false)
}
