package proxy

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp"
	"github.com/quorate/quorate/proxy/answer"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
)

// Messages for clients. They must not reveal worker names or addresses.
const (
	msgNoWorker        = "No worker is available to handle this request."
	msgNoContext       = "No application is deployed at this path."
	msgTableNotLoaded  = "This replica has not loaded the worker table yet."
	msgInvalidResponse = "The worker did not return a valid response."
	msgTimeout         = "The worker did not respond in time."
	msgMalformed       = "The request is malformed."
	msgOnHold          = "This application is temporarily out of service."
)

var errTableNotLoaded = errors.New("this replica has not loaded the worker table yet")

// writeLocalResponse sends a response that quorate generates itself, in the format that the client
// accepts. If the closing argument is true, the connection closes afterwards. Each extra argument
// is a complete header line.
func (x *exchange) writeLocalResponse(status int, sentence string, closing bool, extra ...string) {
	if x.result.cause != nil {
		x.reportRestriction(x.restrictionOfCause(status), "")
	}
	text, kind := x.localBody(status, sentence)
	x.writeResponse(status, text, closing, append(extra, "Content-Type: "+kind)...)
}

// localBody returns the body of a local response and its content type: the error page or the default
// text, or JSON if the client prefers it.
func (x *exchange) localBody(status int, sentence string) (text, contentType string) {
	a := answer.Answer{Status: status, Sentence: sentence, Page: x.page, Values: x.templateValues(), Wants: x.req.acceptedTypes()}
	if a.Page == "" {
		a.Page, _ = x.matched.ErrorPage(status)
	}
	return a.Body()
}

// writePlainText sends a local response with text as its body, without content negotiation.
func (x *exchange) writePlainText(status int, text string, closing bool, extra ...string) {
	if text != "" {
		extra = append(extra, "Content-Type: text/plain; charset=utf-8")
	}
	x.writeResponse(status, text, closing, extra...)
}

// writeResponse sends a local response. The extra header lines must include Content-Type if there
// is a body.
func (x *exchange) writeResponse(status int, text string, closing bool, extra ...string) {
	if x.p.isAborting() { // abortAll closes the client's connection, so no status may be recorded as sent
		x.abandonRequest()
		return
	}
	x.acquireBuffers()
	if x.body.present {
		if closing && !x.body.complete || !x.body.discard() {
			closing, x.client.lingering = true, true
		}
	}
	x.client.closing = x.client.closing || closing
	x.result.closedBy = "quorate"
	x.result.status = status
	x.matched.DropContentChanges(status)
	none := x.req.method == "HEAD"
	err := x.downstream.WriteHeaders(&x.resp, x.buildResponse(status, "Cache-Control: no-store\r\n", extra...), int64(len(text)), none)
	if err == nil && !none {
		x.result.sent = int64(len(text))
		err = x.downstream.WriteBody([]byte(text), false)
	}
	if err == nil {
		err = x.downstream.end(nil)
	}
	if err != nil {
		x.client.broken, x.result.closedBy, x.result.cause = true, "client", err
	}
}

// buildResponse fills x.resp with a status, complete header lines and extra lines without CRLF. It
// applies the rules, and returns the buffer that x.resp refers to. It builds and parses HTTP/1.1
// headers, so that the response takes the same code path as a worker's response.
func (x *exchange) buildResponse(status int, lines string, extra ...string) []byte {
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
	return x.response.rewrite(&x.resp, head, nil)
}

// refuseHeaders responds to a request whose headers are malformed, too large or timed out. An
// HTTP/1 connection is closed afterwards.
func (p *Proxy) refuseHeaders(x *exchange, bad *http1.Error) {
	p.stats.counts.Add(x.shard, countInFlight, 1)
	defer x.finishRequest()
	if x.timing.start.IsZero() {
		x.timing.start = time.Now()
	}
	x.req.method = x.req.text(x.req.Method)
	x.identifyRequest()
	x.result.cause = bad
	x.client.lingering = true
	switch bad.Status {
	case 414:
		x.result.cause = fmt.Errorf("%w (traffic.limits.request_line_bytes)", bad)
		p.stats.countLocalResponse(localLimit)
		x.writeLocalResponse(414, "The URL is too long.", true)
	case 431:
		if bad != errManyFields {
			x.result.cause = fmt.Errorf("%w (traffic.limits.header_bytes)", bad)
		}
		p.stats.countLocalResponse(localLimit)
		x.writeLocalResponse(431, "The request headers are too large.", true)
	case 408:
		p.stats.countLocalResponse(localTimeout)
		x.writeLocalResponse(408, "Timed out waiting for the request headers.", true)
	case 405:
		p.stats.countLocalResponse(localBadRequest)
		x.writeLocalResponse(405, "This method is not allowed.", true, "Allow: "+p.allowedMethods())
	case 400:
		p.stats.countLocalResponse(localBadRequest)
		x.writeLocalResponse(400, msgMalformed, true)
	default:
		p.stats.countLocalResponse(localBadRequest)
		x.writeLocalResponse(bad.Status, "", true)
	}
}

func (p *Proxy) badRequest(x *exchange) {
	p.stats.countLocalResponse(localBadRequest)
	x.client.lingering = true
	x.writeLocalResponse(400, msgMalformed, true)
}

// writeDecision responds to a request for which routing selected no worker.
func (p *Proxy) writeDecision(x *exchange, d *route.Decision) {
	if x.lastErr != nil && (d.Why == route.NoWorker || d.Why == route.Forced) {
		p.writeAttemptError(x, x.lastErr) // no worker is left to try, so report why the last attempt failed
		return
	}
	// Record no cause for an unknown path, because requests with a cause bypass access log
	// sampling.
	if d.Status >= 400 && d.Why != route.NoContext {
		x.result.cause = errors.New(d.Cause())
		if d.Why == route.NoCertificate && x.peer.Invalid != nil {
			x.result.cause = fmt.Errorf("%w: %w", x.result.cause, x.peer.Invalid)
		}
	}
	var extra []string
	if d.RetryAfter > 0 {
		extra = append(extra, "Retry-After: "+strconv.Itoa(d.RetryAfter))
	}
	switch d.Why {
	case route.EmptySegment:
		x.reportRefusedPath(d.Why)
		p.badRequest(x)
	case route.BadRewrite:
		p.badRequest(x)
	case route.NoContext:
		if p.cfg.Learning != nil && p.cfg.Learning() {
			p.stats.countLocalResponse(localUnavailable)
			x.result.cause = errTableNotLoaded
			x.writeLocalResponse(503, msgTableNotLoaded, false, "Retry-After: 1")
			return
		}
		p.stats.countLocalResponse(localNoContext)
		x.writeLocalResponse(d.Status, msgNoContext, false, extra...)
	case route.Rejected, route.NotAllowed, route.NoCertificate:
		x.reportRestriction(restrictRule, d.Rule())
		x.writeLocalResponse(d.Status, "", false, extra...)
	case route.Redirected:
		x.writeLocalResponse(d.Status, "", false, append(extra, "Location: "+d.Location)...)
	case route.ToHTTPS:
		p.redirectToHTTPS(x)
	case route.OnHold:
		p.stats.countLocalResponse(localUnavailable)
		x.page = d.OnHold.Page
		x.writeLocalResponse(d.Status, msgOnHold, false, extra...)
	default:
		p.stats.countLocalResponse(localUnavailable)
		x.writeLocalResponse(d.Status, msgNoWorker, false, extra...)
	}
}

// writeAttemptError responds to a request whose last attempt failed.
func (p *Proxy) writeAttemptError(x *exchange, f *attemptError) {
	x.result.cause = f.err
	switch f.kind {
	case failedClientGone:
		x.abandonRequest()
	case failedDial, failedFull:
		p.stats.countLocalResponse(localConnectFailed)
		x.writeLocalResponse(503, msgNoWorker, false)
	case failedTimeout:
		p.stats.countLocalResponse(localTimeout)
		x.writeLocalResponse(504, msgTimeout, false)
	case failedBody:
		p.writeBodyError(x, f.err)
	case failedLimit:
		p.writeLimitError(x, f.err)
	default:
		p.stats.countLocalResponse(localConnectFailed)
		x.writeLocalResponse(502, msgInvalidResponse, false)
	}
	if t := p.workers.targetOf(fsm.JVMRoute(x.result.worker)); t != nil && x.result.status >= 500 {
		t.hour.Failed()
	}
}

// writeLimitError responds to a request that is too large to forward.
func (p *Proxy) writeLimitError(x *exchange, err error) {
	var large *ajp.SizeError
	switch {
	case errors.As(err, &large) && large.Target:
		p.stats.countLocalResponse(localLimit)
		x.writeLocalResponse(414, "The URL is too long.", true)
	case errors.As(err, &large):
		p.stats.countLocalResponse(localLimit)
		x.writeLocalResponse(431, "The request headers are too large.", true)
	case err == ajp.ErrName:
		p.badRequest(x)
	default:
		p.stats.countLocalResponse(localLimit)
		x.writeLocalResponse(431, "The request has too many headers.", true)
	}
}

// writeBodyError responds to a request whose body could not be read, unless the client has
// disconnected.
func (p *Proxy) writeBodyError(x *exchange, err error) {
	x.result.cause, x.client.lingering = err, true
	switch err {
	case errBodyTooLarge:
		p.stats.countLocalResponse(localLimit)
		x.writeLocalResponse(413, "The request body is too large.", true)
	case errBodyTimeout:
		p.stats.countLocalResponse(localTimeout)
		x.writeLocalResponse(408, "Timed out waiting for the request body.", true)
	case errTrailers:
		p.stats.countLocalResponse(localLimit)
		x.writeLocalResponse(431, "The trailers are too large.", true)
	case errBodyMalformed:
		p.badRequest(x)
	default:
		x.abandonRequest()
	}
}

// abandonRequest ends the exchange without a response, because the client's connection has ended.
func (x *exchange) abandonRequest() {
	x.result.closedBy, x.client.broken, x.client.closing = "client", true, true
	x.downstream.abort()
}
