package proxy

import (
	"sync"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/local"
	"github.com/quorate/quorate/proxy/rewrite"
)

// bigBuffer is the buffer size for copying a long response body.
const bigBuffer = 64 << 10

// bigPiece is how much of a long body is sent to the client at once. With its HTTP and TLS framing, it fits into
// one packet of TCP segmentation offload, which is just under 64 KiB. A second packet for the last few bytes would
// cost the kernel much more than those bytes.
const bigPiece = 60 << 10

var bigBuffers = sync.Pool{New: func() any { return new([bigBuffer]byte) }}

// relayResponse sends the response in x.resp to the client, flushing after each read from the
// worker. Its result is that of transport.relayBody.
//
// If the response fails partway, it aborts the client connection or stream. If the client has
// received nothing yet, it withdraws the response instead; see responseWriter.abort.
func (w *roundTrip) relayResponse() (complete bool) {
	x, r := w.x, &w.x.resp
	kind, length := w.transport.framing()
	declared, none := int64(-1), false
	switch {
	case kind == http1.ByLength:
		declared = length
	case kind != http1.NoBody:
	case r.Status == 204: // a 204 never has a Content-Length, even for HEAD (RFC 9110, section 8.6)
		none = true
	case x.req.method == "HEAD", r.Status == 304:
		none = true
		if r.HasLength {
			declared = r.Length
		}
	default: // any other response without a body is sent with Content-Length: 0
		declared = 0
	}
	if x.body.present && !x.pump.receivedAll() {
		x.client.closing, x.client.lingering = true, true // the worker responded before the client had sent its body
	}
	if x.p.keepAliveDisabled(x.peer.Socket) {
		x.client.closing = true
	}
	x.result.status = r.Status
	if r.Status >= 400 && x.matched.ReplacesWorkerError(r.Status) {
		return w.replaceWorkerError()
	}
	isOpenEnded := kind != http1.NoBody && kind != http1.ByLength
	if isOpenEnded && !w.streaming && isEventStream(r, x.upstreamBuf) {
		w.beginStream()
	}
	if err := x.response.writeHeaders(x.response.rewrite(r, x.upstreamBuf, w.u), declared, none); err != nil {
		return x.response.abort("client", err)
	}
	w.transport.expectBody(declared, none)
	return w.transport.relayBody()
}

// logExcessBody warns, at most once a minute, that a worker sent more than its Content-Length. The
// client receives a truncated body, so the operator needs to find the application.
func (w *roundTrip) logExcessBody() {
	x := w.x
	if x.caching != nil {
		x.caching.RefuseIfFilling()
	}
	if onceAMinute(&w.u.excessBodyLogged) {
		x.p.log.Warn("response exceeded its Content-Length and was truncated", "worker", x.result.worker, "context", x.result.context, "request", x.req.id)
	}
}

// closerOf returns the party that err is attributed to in the access log.
func closerOf(err error) string {
	switch err {
	case errClientGone, errBodyTooLarge, errBodyTimeout, errBodyMalformed, errTrailers:
		return "client"
	case errAborted, errRequestTimeout:
		return "quorate"
	}
	return "worker"
}

// representationHeaders describe the body of a worker's response, so they are dropped with it. All
// other headers stay, because the client needs those such as WWW-Authenticate and Retry-After.
var representationHeaders = []string{"CDN-Cache-Control", "Content-Digest", "Content-Disposition", "Content-Encoding",
	"Content-Language", "Content-Location", "Content-MD5", "Digest", "ETag", "Expires", "Last-Modified", "Repr-Digest",
	"Surrogate-Control"}

// replaceWorkerError sends the response in x.resp with an error page instead of the worker's body.
// Its result is that of transport.discardBody.
func (w *roundTrip) replaceWorkerError() (complete bool) {
	x := w.x
	r, v := &x.resp, x.templateValues()
	page, contentType := x.response.errorPage(&local.Response{Status: r.Status})
	changes := rewrite.Answer{Headers: rewrite.ForAnswers(&fsm.HeaderChanges{
		Remove: representationHeaders,
		Set:    []fsm.Header{{Name: "Content-Type", Value: contentType}, {Name: "Cache-Control", Value: "no-store"}},
	}, nil)}
	head := changes.Head(r, x.upstreamBuf, nil, &v)
	x.matched.DropContentChanges(r.Status)
	err := x.response.writeOwn(x.response.rewrite(r, head, w.u), page, int64(len(page)), x.req.method == "HEAD")
	if err == nil {
		err = x.response.flushOutput(false)
	}
	if err != nil {
		return x.response.abort("client", err)
	}
	return w.transport.discardBody()
}
