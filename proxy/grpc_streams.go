package proxy

import (
	"cmp"
	"time"

	"github.com/quorate/quorate/internal/grpcwire"
)

// gRPC does not tell a proxy whether a method streams, so this file infers it. A stream needs no slot and has no
// response timeout; see long_lived_streams.go.

// maxNearDeadline is the longest deadline that marks a call as finite. Subscriptions have none, or a distant one.
const maxNearDeadline = time.Minute

func (c *grpcCall) isFinite() bool { return 0 < c.deadline && c.deadline <= maxNearDeadline }

func (t *http2Transport) method() grpcwire.Method {
	return grpcwire.Method{Balancer: t.x.result.balancer, Path: t.x.facts.Path.Target}
}

// isStreamingMethod reports whether an earlier call of this method has received several messages.
func (t *http2Transport) isStreamingMethod() bool { return t.x.p.streamingMethods.Has(t.method()) }

// useStreamTimeout lets a call be silent for as long as a WebSocket.
func (t *http2Transport) useStreamTimeout() {
	t.timeout = cmp.Or(t.x.tuning.upstream.Upgrade.IdleTimeout, 100*365*24*time.Hour)
}

// detectStream registers the call as a long-lived stream once either side behaves like one. silent means that
// no response data has moved for a poll interval.
func (t *http2Transport) detectStream(silent bool) {
	c := &t.call
	c.clientStreams = c.clientStreams || (silent && c.awaitsMessage.Load())
	c.serverStreams = c.serverStreams || t.isServerStream(silent)
	if t.streaming {
		t.dropRouting()
		return
	}
	if !c.clientStreams && !c.serverStreams {
		return
	}
	t.beginStream()
	// A deadline or a rule's timeout still limits the wait for a subscription's response headers.
	if c.clientStreams || (c.deadline == 0 && t.x.matched.ResponseTimeout(0) == 0) {
		t.useStreamTimeout()
	}
	t.dropRouting()
}

// isServerStream reports whether the response has carried a message and continues, or is that of a subscription
// that waits for its first event.
func (t *http2Transport) isServerStream(silent bool) bool {
	c := &t.call
	switch {
	case c.response.Count > 1:
		return time.Since(t.began) >= minPollInterval
	case !silent:
		return false
	case c.response.Count == 1:
		return true
	case c.isFinite():
		return false
	}
	// Servers also send their headers early for an upload, which has a single result.
	isBetweenMessages := c.active && c.response.AtBoundary()
	return (isBetweenMessages && !c.clientStreams) || t.isStreamingMethod()
}

// KeepWaiting implements http2.StallHandler. A client that stops reading applies gRPC's normal backpressure, so it
// can pause for as long as the worker can. It must not keep a slot meanwhile.
func (t *http2Transport) KeepWaiting(stalled time.Duration) bool {
	x, now := t.x, time.Now()
	if !t.streaming {
		t.beginStream()
	}
	if x.p.streamMustClose(x) && t.outlastsDrain() && stalled >= x.tuning.Timeouts.Write {
		return false // trailers cannot overtake the unread data, so only a reset can end the stream
	}
	pastDeadline := t.call.deadline > 0 && now.Sub(x.timing.start) > t.call.deadline+minPollInterval
	if stalled >= t.timeout || pastDeadline {
		return false
	}
	return !x.timing.expired(now) && !x.p.isAborting()
}

// callMustClose reports whether the call is a stream that a shutdown has to close now.
func (t *http2Transport) callMustClose() bool {
	c, x := &t.call, t.x
	switch {
	case !t.streaming || !x.grpc || !x.p.streamMustClose(x):
		return false
	case c.response.SentPartly(): // trailers can follow only a whole message
		return false
	case !c.serverStreams && x.pump.sentAll(): // only the result is missing, and a retry would repeat the work
		return false
	}
	return t.outlastsDrain()
}

// outlastsDrain reports whether the call's deadline lets it continue after a shutdown has stopped waiting.
func (t *http2Transport) outlastsDrain() bool {
	c, x := &t.call, t.x
	if drainEnd := x.p.shutdown.deadline.Load(); drainEnd != nil {
		return c.deadline == 0 || x.timing.start.Add(c.deadline).After(*drainEnd)
	}
	return !c.isFinite()
}
