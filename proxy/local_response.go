package proxy

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/proxy/answer"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/local"
)

// writeLocal sends a response that quorate generates itself, in the format that the client accepts.
func (w *responseWriter) writeLocal(r *local.Response) {
	x := w.x
	x.running.await(awaitsClient)
	x.result.outcome = x.outcomeOfLocal(r)
	if x.facts.IsTCP() {
		x.refuseConnection(r)
		return
	}
	if r.File != nil {
		w.writeFile(r.File)
		return
	}
	if r.Reason != "" {
		x.p.stats.countLocalResponse(r.Reason)
	}
	x.recordCause(r.Cause, r.Status)
	if r.Status == 0 || x.p.isAborting() { // abortAll closes the client's connection, so no status may be recorded as sent
		x.result.closedBy = "client"
		x.client.broken = true
		x.client.closing = true
		x.downstream.abort()
		return
	}
	text, headers := r.Message, r.Headers
	if !r.Verbatim {
		var contentType string
		text, contentType = w.errorPage(r)
		headers = append(slices.Clip(headers), "Content-Type: "+contentType)
	}
	x.acquireBuffers()
	if r.Close || !x.body.discard() {
		x.client.closing, x.client.lingering = true, true
	}
	x.result.status, x.result.closedBy = r.Status, "quorate"
	if r.Fixed {
		x.matched.DropForeignChanges()
	} else {
		x.matched.DropContentChanges(r.Status)
	}
	if x.redirectsToForwardedHost(r) {
		x.matched.DropLifetimeChanges()
	}
	var err error
	if code := grpcCodeFor(r.Status, r.Cause); x.grpc && code != 0 {
		err = w.writeGRPCError(r, code)
	} else {
		length := int64(len(text))
		if r.Status == 204 || r.Status == 304 { // RFC 9110, section 8.6
			length = -1
		}
		none := x.req.method == "HEAD" || length < 0
		err = w.writeOwn(w.build(r.Status, "Cache-Control: no-store\r\n", headers...), text, length, none)
	}
	if err == nil {
		err = w.end(nil)
	}
	if err != nil {
		x.client.broken = true
		x.result.closedBy = "client"
		x.result.cause = err
	}
}

// errorPage returns the body for r and its content type: the error page or the default text, or JSON
// if the client prefers it.
func (w *responseWriter) errorPage(r *local.Response) (text, contentType string) {
	x := w.x
	a := answer.Answer{Status: r.Status, Sentence: r.Message, Page: r.Page, Values: x.templateValues(), Wants: x.req.acceptedTypes()}
	if a.Page == "" {
		a.Page, _ = x.matched.ErrorPage(r.Status)
	}
	return a.Body()
}

// build fills x.resp with a status, complete header lines and extra lines without CRLF. It
// applies the rules, and returns the buffer that x.resp refers to. It builds and parses HTTP/1.1
// headers, so that the response takes the same code path as a worker's response.
func (w *responseWriter) build(status int, lines string, extra ...string) []byte {
	x := w.x
	head := http1.AppendUint(append(x.upstreamBuf[:0], "HTTP/1.1 "...), uint64(status))
	head = append(append(append(head, ' '), http1.StatusText(status)...), "\r\n"...)
	head = append(head, lines...)
	for _, line := range extra {
		head = append(append(head, line...), "\r\n"...)
	}
	head = append(head, "\r\n"...)
	x.resp.Reset()
	if n, err := x.resp.Parse(head, http1.Limits{}); err != nil || n == 0 {
		panic("quorate generated a malformed response: " + string(head))
	}
	return w.rewrite(&x.resp, head, nil)
}

// redirectsToForwardedHost reports whether r redirects to a host that only a forwarding header has named. No cache may
// store such a response, because a front end can pass on a client's header.
func (x *exchange) redirectsToForwardedHost(r *local.Response) bool {
	if r.Status/100 != 3 {
		return false
	}
	host := forwarded.HostOf(x.origin.Host)
	namesHost := func(header string) bool { return strings.Contains(strings.ToLower(header), strings.ToLower(host)) }
	return !strings.EqualFold(host, forwarded.HostOf(x.req.host())) && slices.ContainsFunc(r.Headers, namesHost)
}
