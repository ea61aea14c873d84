package proxy

import (
	"net/http"
	"slices"
	"time"

	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/cache"
	"github.com/quorate/quorate/proxy/internal/compress"
)

// sendCached sends the cache's response as if a worker had just made it. If bindsClient is true, it gets quorate's
// cookies for the selected worker.
func (x *exchange) sendCached(bindsClient bool) {
	x.running.await(awaitsClient)
	x.acquireBuffers()
	now := x.timing.now()
	entry, item := x.caching.Response()
	head := x.parseCachedHead(now)
	if result, _ := x.caching.Result(); result == cache.Revalidated {
		x.dropReplacedCookies(head)
	}
	if d := &x.attempt.decision; bindsClient && d.SetsCookies() {
		x.addCookies(d)
	}
	h := compress.Headers{Response: &x.resp, Buffer: x.response.rewrite(&x.resp, head, entry.Upstream().(*upstream))}
	body := entry.SharedBody()
	plan := compress.SharedPlan{Plan: x.planForWorker(h.Buffer, int64(len(body.Content()))), Item: item}
	plan.Lasts = plan.Plan != compress.Plan{} && entry.Lasts(now)
	content := x.p.compressor.Select(body, &x.req, plan, &h)

	length, none := int64(len(content)), x.req.method == http.MethodHead
	if r := x.cacheRequest(); x.caching.IsNotModified(&r) {
		makeNotModified(&h)
	}
	if h.Status == http.StatusNoContent || h.Status == http.StatusNotModified {
		length, none = -1, true
	}
	if none {
		content = nil
	}
	if x.p.keepAliveDisabled(x.peer.Socket) {
		x.client.closing = true
	}
	x.result.status, x.result.sent = h.Status, 0
	x.timing.ended = time.Time{}
	err := x.downstream.WriteHeaders(&x.resp, h.Buffer, length, none)
	if err == nil {
		err = x.response.writeStored(content)
	}
	if err != nil {
		x.response.abort("client", err)
		return
	}
	x.response.complete(nil)
}

// parseCachedHead puts the headers of the cache's response into x.upstreamBuf and x.resp, and returns that part of the buffer.
func (x *exchange) parseCachedHead(now time.Time) []byte {
	head := x.caching.AppendHead(x.upstreamBuf[:0], now)
	if len(head) > len(x.upstreamBuf) { // only a 304 can have added that much
		x.upstreamBuf = head
	}
	x.resp.Reset()
	if n, err := x.resp.Parse(head, http1.Limits{}); err != nil || n == 0 {
		panic("the cache holds a malformed response: " + string(head))
	}
	return head
}

// makeNotModified turns the headers of a 200 into those of a 304 (RFC 9110, section 15.4.5).
func makeNotModified(h *compress.Headers) {
	h.Status = http.StatusNotModified
	start := len(h.Buffer)
	h.Buffer = append(h.Buffer, http1.StatusText(h.Status)...)
	h.Reason = http1.Span{Start: uint32(start), End: uint32(len(h.Buffer))}
	h.Fields = slices.DeleteFunc(h.Fields, func(f http1.Field) bool {
		return f.ID == http1.ContentType || h.IsNamed(&f, "Content-Encoding")
	})
}
