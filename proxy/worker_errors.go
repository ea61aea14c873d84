package proxy

import (
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/local"
	"github.com/quorate/quorate/proxy/rewrite"
)

// representationHeaders describe the body of a worker's response, so they are dropped with it. All
// other headers stay, because the client needs those such as WWW-Authenticate and Retry-After.
var representationHeaders = []string{"Content-Digest", "Content-Disposition", "Content-Encoding", "Content-Language",
	"Content-Location", "Content-MD5", "Digest", "ETag", "Expires", "Last-Modified", "Repr-Digest"}

// replaceWorkerError sends the response in x.resp with an error page instead of the worker's body.
// It reports whether the worker connection is reusable. k is nil for an HTTP worker.
func (p *Proxy) replaceWorkerError(x *exchange, w *roundTrip, k *ajpExchange) (reusable bool) {
	r, v := &x.resp, x.templateValues()
	page, contentType := x.response.errorPage(&local.Response{Status: r.Status})
	changes := rewrite.Answer{Headers: rewrite.ForAnswers(&fsm.HeaderChanges{
		Remove: representationHeaders,
		Set:    []fsm.Header{{Name: "Content-Type", Value: contentType}, {Name: "Cache-Control", Value: "no-store"}},
	})}
	head := changes.Head(r, x.upstreamBuf, nil, &v)
	x.matched.DropContentChanges(r.Status)
	if x.req.method != "HEAD" {
		x.result.sent = int64(len(page))
	}
	err := x.downstream.WriteHeaders(r, x.response.rewrite(r, head, w.u), int64(len(page)), x.req.method == "HEAD")
	if err == nil {
		err = x.downstream.WriteBody([]byte(page), true)
	}
	if err == nil && k != nil {
		k.expectBody(-1, true)
		return p.relayPackets(x, k)
	}
	if err == nil {
		err = x.downstream.end(nil)
	}
	if err != nil {
		return x.response.abort("client", err)
	}
	return w.skipBufferedBody()
}

// skipBufferedBody consumes the part of the response body that has already arrived, and reports
// whether that was all of it. Closing the connection is cheaper than waiting for an unwanted body.
func (w *roundTrip) skipBufferedBody() bool {
	x := w.x
	buffered := x.upstreamBuf[w.used:x.upstreamBufLen]
	switch kind, length := x.resp.Body(); kind {
	case http1.NoBody:
		return true
	case http1.ByLength:
		w.used += int(min(length, int64(len(buffered))))
		return length <= int64(len(buffered))
	case http1.ByChunks:
		x.chunks.Reset(w.u.maxHeaderBytes)
		_, took, done, err := x.chunks.Decode(buffered[:0], buffered)
		w.used += took
		return done && err == nil
	}
	return false
}
