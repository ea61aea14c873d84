package proxy

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/grpcwire"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/http2"
	"github.com/quorate/quorate/proxy/internal/h2pool"
)

// gRPC metadata can have names that quorate drops from HTTP messages.

// isTrailingMetadata reports whether a trailer of a gRPC response is forwarded. The rule is that for response
// headers, which hold the same metadata in a trailers-only response.
func isTrailingMetadata(f *http1.Field, _ []byte) bool { return http1.AnswerPasses(f) }

// forwardsAsMetadata reports whether a request header with an underscore is forwarded as metadata. Any client can
// claim gRPC's Content-Type, so the worker must be known to serve gRPC. It may serve other applications too, so
// the name must not imitate a header that quorate vouches for, such as X-Forwarded-For.
func (x *exchange) forwardsAsMetadata(f *http1.Field) bool {
	if !x.grpc || x.trip.u == nil || !x.trip.u.servesGRPC.Load() {
		return false
	}
	name := append(make([]byte, 0, 64), f.Name.Of(x.req.buf)...)
	for i, c := range name {
		if c == '_' {
			name[i] = '-'
		}
	}
	id := http1.NameOf(name)
	return id == http1.Other || id == http1.UserAgent || id == http1.ContentType
}

// hasUnderscoreMetadata reports whether the call has metadata that only a gRPC server may receive.
func (x *exchange) hasUnderscoreMetadata() bool {
	return !x.p.cfg.Underscores && slices.ContainsFunc(x.req.Fields, func(f http1.Field) bool { return f.Underscore })
}

// probeForGRPC finds out whether a worker that has not responded to a call yet serves gRPC, so that the first calls
// after a restart do not lose metadata. It calls the health check, to which every gRPC server responds with a
// status, if only UNIMPLEMENTED.
func (t *http2Transport) probeForGRPC() *attemptError {
	x := t.x
	conn, f := x.attempt.reserveConn(t.u, h2pool.Criteria{New: true})
	if f != nil {
		return f
	}
	defer conn.Release()
	headers, err := t.callHealthCheck(conn)
	switch _, isReset := err.(http2.ResetError); {
	case err == errClientGone:
		return t.fail(attemptError{kind: failedClientGone, err: err})
	case err == errResponseTimeout || err == errRequestTimeout:
		return t.fail(attemptError{kind: failedTimeout, err: err})
	case err != nil && !isReset:
		return t.fail(attemptError{kind: failedDial, dial: health.Broken, bodyIntact: true, unsent: true, err: err})
	}
	var response http1.Response
	response.Reset()
	if n, _ := response.Parse(headers, http1.Limits{}); n > 0 && isGRPCResponse(&response, headers) {
		t.u.noteGRPCResponse(&response)
	} else {
		conn.Retire() // every such call probes again, so the connections would accumulate
	}
	return nil
}

// callHealthCheck returns the response headers for an empty health check request.
func (t *http2Transport) callHealthCheck(conn *h2pool.Conn) ([]byte, error) {
	request := fmt.Appendf(nil, "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Type: %s\r\nTE: trailers\r\n\r\n",
		grpcwire.HealthMethod, t.x.hostFor(t.u), grpcwire.MediaType)
	stream := conn.Open(http2.AppendRequest(nil, request, t.u.config.Type, false), false)
	if stream == nil {
		return nil, http2.ErrRefused
	}
	defer stream.Release(true)
	began := time.Now()
	_ = stream.Send(nil, []byte(grpcwire.EmptyMessage), true, maxPollInterval) // a failure also ends the following wait
	for {
		if headers, err := stream.TakeHeaders(nil); err != nil || len(headers) > 0 {
			return headers, err
		}
		if err := t.checkAbort(time.Now(), began, t.timeout); err != nil {
			return nil, err
		}
		stream.Wait(time.Now().Add(minPollInterval))
	}
}
