package proxy

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/grpcwire"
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

// isRejectedCall is isGRPC for an HTTP/2 request whose headers could not be parsed.
func isRejectedCall(s *http2.Stream) bool {
	section := bytesconv.UnsafeString(s.Request)
	contentType := s.RejectedContentType
	if _, rest, ok := strings.Cut(section, "\nContent-Type: "); ok {
		contentType, _, _ = strings.Cut(rest, "\r")
	}
	return strings.HasPrefix(section, "POST ") && grpcwire.IsMediaType(contentType)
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
	active        bool          // the worker has started a gRPC response
	shared        bool          // other calls can use the same connection
	deadline      time.Duration // the value of grpc-timeout, or 0
	request       grpcwire.Messages
	response      grpcwire.Relay
	awaitsMessage atomic.Bool // the request has not ended, and has no incomplete message

	// See detectStream.
	clientStreams, serverStreams bool
}

func (c *grpcCall) scanRequest(data []byte, end bool) {
	c.request.Scan(data)
	c.awaitsMessage.Store(!end && c.request.AtBoundary())
}

// prepareCall replaces the timeouts and the header policy of an ordinary request.
func (t *http2Transport) prepareCall() *attemptError {
	value, _ := t.x.req.HeaderValue("grpc-timeout", 0)
	if d := grpcwire.ParseTimeout(value); d > 0 {
		t.call.deadline, t.timeout = d, d+minPollInterval // the client and the worker enforce the deadline first
	}
	if t.u.servesGRPC.Load() || !t.x.hasUnderscoreMetadata() {
		return nil
	}
	return t.probeForGRPC()
}

// firstMessageWait is how long a call waits for a message that follows its headers in another packet. Without the
// message, it could not share a connection.
const firstMessageWait = 10 * time.Millisecond

// mayShareConn reports whether the worker and the request body allow the call on a shared connection. A message
// that the server cannot read can end the connection, so all of them must be known in advance.
func (t *http2Transport) mayShareConn() bool {
	x, b := t.x, &t.x.body
	if !t.u.servesGRPC.Load() || t.u.isWebServer.Load() {
		return false
	}
	if x.req.Login || !b.isBuffered() || hasTrailers(&b.chunks) {
		return false
	}
	encoding, _ := x.req.HeaderValue("grpc-encoding", 0)
	return grpcwire.IsSingleMessage(b.decoded(), encoding)
}

// noteGRPCResponse records what the headers of a gRPC response reveal about the worker. Unlike gRPC libraries,
// web servers send Date. In Tomcat and Undertow, a call's response or cancellation can end or stall the whole
// connection, which the request does not show.
func (u *upstream) noteGRPCResponse(r *http1.Response) {
	if u.servesGRPC.Load() {
		return
	}
	u.isWebServer.Store(slices.ContainsFunc(r.Fields, func(f http1.Field) bool { return f.ID == http1.Date }))
	u.servesGRPC.Store(true)
}

// minBlamedDeadline keeps a client from discrediting a worker with tiny deadlines.
const minBlamedDeadline = 50 * time.Millisecond

// missedDeadline reports whether a unary call has reached its deadline, and the worker has had half of that time.
// The client cancels such a call by its own clock, which started slightly earlier.
func (t *http2Transport) missedDeadline() bool {
	d, x := t.call.deadline, t.x
	isUnary := !t.streaming && t.call.response.Count <= 1
	isOverdue := d >= minBlamedDeadline && time.Since(x.timing.start) >= d-d/10 && time.Since(t.began) >= d/2
	if !isUnary || !isOverdue {
		return false
	}
	sentRequest := !x.facts.PartialBody || x.pump.sentAll()
	return sentRequest && !t.isStreamingMethod()
}

// startCall is called once the headers of a gRPC response have arrived.
func (t *http2Transport) startCall() {
	t.call.active = true
	t.u.noteGRPCResponse(&t.x.resp)
	t.noteStatus(t.x.resp.Fields, t.x.upstreamBuf) // of a trailers-only response
	t.useStreamTimeout()
	t.x.h2.startCall(t)
}

// closeCall undoes startCall.
func (t *http2Transport) closeCall() {
	t.x.h2.endCall()
	t.call.response.Discard()
}

// forwardMessages writes the complete messages of the response, so that trailers can follow if the worker fails.
func (t *http2Transport) forwardMessages(data []byte, end bool, write func([]byte) error) error {
	response := &t.call.response
	before := response.Count
	err := response.Forward(data, end, write)
	if before <= 1 && response.Count > 1 {
		t.x.p.streamingMethods.Add(t.method())
	}
	return err
}

// noteStatus records the grpc-status among the fields, which were parsed from b. It leaves grpc-message out,
// because applications put user names and tokens there.
func (t *http2Transport) noteStatus(fields []http1.Field, b []byte) {
	res := &t.x.result
	for i := range fields {
		if f := &fields[i]; string(f.Name.Of(b)) == "Grpc-Status" {
			res.grpcStatus = grpcwire.ParseCode(bytesconv.UnsafeString(f.Value.Of(b)))
			res.hasGRPCStatus = true
		}
	}
	if res.hasGRPCStatus && res.grpcStatus != 0 && res.cause == nil {
		res.cause = errors.New("grpc-status " + res.grpcStatus.String())
	}
}

// grpcCodeFor returns the code for quorate's error response with the given status and cause, or 0 if it has
// none. A worker that resets a stream or violates the protocol may have processed the call, so the code is the
// one that a direct client would report, and not the retryable UNAVAILABLE.
func grpcCodeFor(status int, cause error) grpcwire.Code {
	if cause == http2.ErrMalformed || cause == errRequestRejected {
		return grpcwire.Internal
	}
	reset, ok := cause.(http2.ResetError)
	if !ok {
		return grpcwire.CodeFor(status)
	}
	switch http2.Code(reset) { // see forwardCancellation for CANCEL
	case http2.RefusedStream:
		return grpcwire.Unavailable
	case http2.EnhanceYourCalm:
		return grpcwire.ResourceExhausted
	case http2.InadequateSecurity:
		return grpcwire.PermissionDenied
	}
	return grpcwire.Internal
}

// failCall records that the call has failed with err after its response headers, and returns its trailers.
func (t *http2Transport) failCall(err error) []byte {
	res, code := &t.x.result, grpcCodeFor(502, err)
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
	case t.wasGivenUp() && t.missedDeadline():
		res.status, res.cause = 504, errResponseTimeout
	case res.closedBy == "" && !res.hasGRPCStatus:
		res.status = grpcwire.Unknown.HTTPStatus()
	case res.closedBy == "":
		res.status = res.grpcStatus.HTTPStatus()
	}
	x.resp.Status, x.attempt.logged().Status = res.status, res.status
	x.attempt.recordResponse()
}

// wasGivenUp reports whether the call ended with DEADLINE_EXCEEDED, or the client left before its status arrived.
func (t *http2Transport) wasGivenUp() bool {
	res := &t.x.result
	if res.grpcStatus == grpcwire.DeadlineExceeded {
		return true
	}
	return !res.hasGRPCStatus && (res.closedBy == "client" || t.x.h2.resetCode == http2.Cancel)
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
	return w.writeOwn(w.build(200, lines), "", -1, false)
}
