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

// Sentences for clients. They name no worker and no address.
const (
	sayNoWorker  = "No worker is available to handle this request."
	sayNothing   = "No application is deployed at this path."
	sayLearning  = "This replica has not loaded the worker table yet."
	sayBroken    = "The worker did not return a valid response."
	sayLate      = "The worker did not respond in time."
	sayMalformed = "The request is malformed."
	sayOnHold    = "This application is temporarily out of service."
)

var errLearning = errors.New("this replica has not loaded the worker table yet")

// answer sends an answer of quorate itself, in the form that the client wants. extra are whole header lines.
func (x *exchange) answer(status int, sentence string, closing bool, extra ...string) {
	if x.cause != nil {
		x.restricted(x.restrictionOfCause(status), "")
	}
	a := answer.Answer{Status: status, Sentence: sentence, Page: x.page, Values: x.values()}
	if a.Page == "" {
		a.Page, _ = x.matched.ErrorPage(status)
	}
	for f, at := x.named("Accept", 0); f != nil; f, at = x.named("Accept", at) {
		a.Wants.Add(view(f.Value.Of(x.in)))
	}
	text, kind := a.Body()
	x.respond(status, text, closing, append(extra, "Content-Type: "+kind)...)
}

// plain is answer with another text.
func (x *exchange) plain(status int, text string, closing bool, extra ...string) {
	if text != "" {
		extra = append(extra, "Content-Type: text/plain; charset=utf-8")
	}
	x.respond(status, text, closing, extra...)
}

// respond is plain with a type of its own. The answer is written as a worker would write it, and is
// sent in the same way.
func (x *exchange) respond(status int, text string, closing bool, extra ...string) {
	x.takeBuffers()
	if x.body.present {
		if closing && !x.body.whole || !x.settle() {
			closing, x.lingering = true, true
		}
	}
	x.closing = x.closing || closing
	x.closedBy = "quorate"
	head := append(x.up[:0], "HTTP/1.1 "...)
	head = http1.AppendUint(head, uint64(status))
	head = append(append(append(head, ' '), http1.StatusText(status)...), "\r\n"...)
	head = append(head, "Cache-Control: no-store\r\n"...)
	for _, line := range extra {
		head = append(append(head, line...), "\r\n"...)
	}
	head = append(head, "\r\n"...)
	x.resp.Reset()
	if n, err := x.resp.Parse(head, http1.Limits{}); err != nil || n == 0 {
		panic("quorate generated a malformed response: " + string(head))
	}
	x.status = status
	none := x.method == "HEAD"
	err := x.down.begin(&x.resp, x.changed(&x.resp, head, nil), int64(len(text)), none)
	if err == nil && !none {
		x.sent = int64(len(text))
		err = x.down.write([]byte(text), false)
	}
	if err == nil {
		err = x.down.end(nil)
	}
	if err != nil {
		x.broken, x.closedBy, x.cause = true, "client", err
	}
}

// refuseHead answers a request whose head is malformed, too large or too slow. Then the connection
// is closed.
func (p *Proxy) refuseHead(x *exchange, bad *http1.Error) {
	p.stats.counts.Add(x.shard, countInFlight, 1)
	defer p.account(x)
	if x.start.IsZero() {
		x.start = time.Now()
	}
	x.method = view(x.req.Method.Of(x.in))
	x.identify()
	x.cause = bad
	x.lingering = true
	switch bad.Status {
	case 414:
		x.cause = fmt.Errorf("%w (traffic.limits.request_line_bytes)", bad)
		p.stats.own(ownLimit)
		x.answer(414, "The URL is too long.", true)
	case 431:
		if bad != errManyFields {
			x.cause = fmt.Errorf("%w (traffic.limits.header_bytes)", bad)
		}
		p.stats.own(ownLimit)
		x.answer(431, "The request headers are too large.", true)
	case 408:
		p.stats.own(ownTimeout)
		x.answer(408, "Timed out waiting for the request headers.", true)
	case 405:
		p.stats.own(ownBadRequest)
		x.answer(405, "This method is not allowed.", true, "Allow: "+p.allowed())
	case 400:
		p.stats.own(ownBadRequest)
		x.answer(400, sayMalformed, true)
	default:
		p.stats.own(ownBadRequest)
		x.answer(bad.Status, "", true)
	}
}

func (p *Proxy) badRequest(x *exchange) {
	p.stats.own(ownBadRequest)
	x.lingering = true
	x.answer(400, sayMalformed, true)
}

// refuse answers a request for which no worker was chosen.
func (p *Proxy) refuse(x *exchange, d *route.Decision) {
	if x.last != nil && (d.Why == route.NoWorker || d.Why == route.Forced) {
		p.fail(x, x.last) // all workers were tried
		return
	}
	if d.Status >= 400 && d.Why != route.NoContext { // that is normal, so sampling counts for its line in the access log
		x.cause = errors.New(d.Cause())
		if d.Why == route.NoCertificate && x.peer.Invalid != nil {
			x.cause = fmt.Errorf("%w: %w", x.cause, x.peer.Invalid)
		}
	}
	var extra []string
	if d.RetryAfter > 0 {
		extra = append(extra, "Retry-After: "+strconv.Itoa(d.RetryAfter))
	}
	switch d.Why {
	case route.EmptySegment:
		x.restrictedPath(d.Why)
		p.badRequest(x)
	case route.NoContext:
		if p.c.Learning != nil && p.c.Learning() {
			p.stats.own(ownUnavailable)
			x.cause = errLearning
			x.answer(503, sayLearning, false, "Retry-After: 1")
			return
		}
		p.stats.own(ownNoContext)
		x.answer(d.Status, sayNothing, false, extra...)
	case route.Rejected, route.NotAllowed, route.NoCertificate:
		x.restricted(restrictRule, d.Rule())
		x.answer(d.Status, "", false, extra...)
	case route.Redirected:
		x.answer(d.Status, "", false, append(extra, "Location: "+d.Location)...)
	case route.ToHTTPS:
		p.redirect(x)
	case route.OnHold:
		p.stats.own(ownUnavailable)
		x.page = d.OnHold.Page
		x.answer(d.Status, sayOnHold, false, extra...)
	default:
		p.stats.own(ownUnavailable)
		x.answer(d.Status, sayNoWorker, false, extra...)
	}
}

// fail answers a request whose last try failed.
func (p *Proxy) fail(x *exchange, f *failure) {
	x.cause = f.err
	switch f.kind {
	case failedGone:
		x.left()
	case failedDial, failedFull:
		p.stats.own(ownConnectFailed)
		x.answer(503, sayNoWorker, false)
	case failedLate:
		p.stats.own(ownTimeout)
		x.answer(504, sayLate, false)
	case failedBody:
		p.failBody(x, f.err)
	case failedLimit:
		p.failLimit(x, f.err)
	default:
		p.stats.own(ownConnectFailed)
		x.answer(502, sayBroken, false)
	}
	if t := p.targetOf(fsm.JVMRoute(x.worker)); t != nil && x.status >= 500 {
		t.hour.Failed()
	}
}

// failLimit answers a request that is too large for workers.
func (p *Proxy) failLimit(x *exchange, err error) {
	var large *ajp.SizeError
	switch {
	case errors.As(err, &large) && large.Target:
		p.stats.own(ownLimit)
		x.answer(414, "The URL is too long.", true)
	case errors.As(err, &large):
		p.stats.own(ownLimit)
		x.answer(431, "The request headers are too large.", true)
	case err == ajp.ErrName:
		p.badRequest(x)
	default:
		p.stats.own(ownLimit)
		x.answer(431, "The request has too many headers.", true)
	}
}

// failBody answers a request whose body failed, if the client is still there.
func (p *Proxy) failBody(x *exchange, err error) {
	x.cause, x.lingering = err, true
	switch err {
	case errBodyLarge:
		p.stats.own(ownLimit)
		x.answer(413, "The request body is too large.", true)
	case errBodyLate:
		p.stats.own(ownTimeout)
		x.answer(408, "Timed out waiting for the request body.", true)
	case errTrailers:
		p.stats.own(ownLimit)
		x.answer(431, "The trailers are too large.", true)
	case errBodyBad:
		p.badRequest(x)
	default:
		x.left()
	}
}

// left ends an exchange whose client has left. There is no answer.
func (x *exchange) left() {
	x.closedBy, x.broken, x.closing = "client", true, true
	x.down.abort()
}
