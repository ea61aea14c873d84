package proxy

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/local"
	"github.com/quorate/quorate/proxy/route"
)

// This file maps each reason for not serving a request to its response. The messages must not
// reveal worker names or addresses.

const (
	msgNoWorker        = "No worker is available to handle this request."
	msgNoContext       = "No application is deployed at this path."
	msgTableNotLoaded  = "This replica has not loaded the worker table yet."
	msgInvalidResponse = "The worker did not return a valid response."
	msgTimeout         = "The worker did not respond in time."
	msgMalformed       = "The request is malformed."
	msgOnHold          = "This application is temporarily out of service."
	msgOverloaded      = "This application is overloaded. Try again in a few seconds."
	msgMethod          = "This method is not allowed."
	msgLongURL         = "The URL is too long."
	msgLargeHeaders    = "The request headers are too large."
)

var errTableNotLoaded = errors.New("this replica has not loaded the worker table yet")

func badRequest(cause error) *local.Response {
	return &local.Response{Status: 400, Message: msgMalformed, Close: true, Reason: local.BadRequest, Cause: cause}
}

func overLimit(status int, message string, cause error) *local.Response {
	return &local.Response{Status: status, Message: message, Close: true, Reason: local.Limit, Cause: cause}
}

// refuseHeaders returns the response to a request whose headers are malformed, too large or timed out.
func refuseHeaders(c *Config, bad *http1.Error) *local.Response {
	r := &local.Response{Status: bad.Status, Close: true, Reason: local.BadRequest, Cause: bad}
	switch {
	case bad.Status == 414:
		return overLimit(414, msgLongURL, fmt.Errorf("%w (traffic.limits.request_line_bytes)", bad))
	case bad == errManyFields:
		return overLimit(431, msgLargeHeaders, bad)
	case bad.Status == 431:
		return overLimit(431, msgLargeHeaders, fmt.Errorf("%w (traffic.limits.header_bytes)", bad))
	case bad.Status == 408:
		r.Message = "Timed out waiting for the request headers."
		r.Reason = local.Timeout
	case bad.Status == 405:
		r.Message, r.Headers = msgMethod, []string{c.allowHeader()}
	case bad.Status == 400:
		r.Message = msgMalformed
	}
	return r
}

// refuseBody returns the response to a request whose body could not be read.
func refuseBody(err error) *local.Response {
	switch err {
	case errBodyTooLarge:
		return overLimit(413, "The request body is too large.", err)
	case errBodyTimeout:
		return &local.Response{Status: 408, Message: "Timed out waiting for the request body.", Close: true, Reason: local.Timeout, Cause: err}
	case errTrailers:
		return overLimit(431, "The trailers are too large.", err)
	case errBodyMalformed:
		return badRequest(err)
	}
	return &local.Response{Cause: err}
}

// refuseByDecision returns the response to a request for which routing selected no worker.
func refuseByDecision(x *exchange, d *route.Decision) *local.Response {
	r := &local.Response{Status: d.Status}
	// Record no cause for an unknown path, because requests with a cause bypass access log
	// sampling.
	if d.Status >= 400 && d.Why != route.NoContext {
		r.Cause = errors.New(d.Cause())
		if d.Why == route.NoCertificate && x.peer.Invalid != nil {
			r.Cause = fmt.Errorf("%w: %w", r.Cause, x.peer.Invalid)
		}
		if d.Rule() != "" && x.facts.OtherClient != nil {
			r.Cause = fmt.Errorf("%w; Forwarded and X-Forwarded-For name different clients, so let the front end remove the header that it does not set", r.Cause)
		}
	}
	if d.RetryAfter > 0 {
		r.Headers = []string{"Retry-After: " + strconv.Itoa(d.RetryAfter)}
	}
	switch d.Why {
	case route.EmptySegment, route.BadRewrite, route.BackslashAmbiguous:
		x.reportRefusedPath(d.Why)
		return badRequest(r.Cause)
	case route.NoContext:
		if learning := x.p.cfg.Learning; learning != nil && learning() {
			return &local.Response{Status: 503, Message: msgTableNotLoaded, Headers: []string{"Retry-After: 1"}, Reason: local.Unavailable, Cause: errTableNotLoaded, Outcome: outcome.ProxyError}
		}
		r.Message, r.Reason = msgNoContext, local.NoContext
	case route.Rejected, route.NotAllowed, route.NoCertificate:
		x.reportRestriction(restrictRule, d.Rule())
	case route.ManagementPage:
		x.reportRestriction(restrictManagement, d.ClosedPath())
	case route.Redirected:
		r.Headers = append(r.Headers, "Location: "+d.Location)
	case route.ToHTTPS:
		return redirectToHTTPS(x)
	case route.OnHold:
		r.Message = msgOnHold
		r.Reason = local.Unavailable
		r.Page = d.OnHold.Page
		r.Outcome = outcome.Maintenance
	case route.Forced:
		r.Message = msgNoWorker
		r.Reason = local.Unavailable
		r.Outcome = outcome.NoFailover
	default:
		r.Message = msgNoWorker
		r.Reason = local.Unavailable
		r.Outcome = outcome.NoWorker
	}
	return r
}

// redirectToHTTPS redirects a plain HTTP request to the same URL with https. See httpsAuthority for
// the port.
func redirectToHTTPS(x *exchange) *local.Response {
	host, port := x.httpsAuthority()
	if host == "" {
		return badRequest(nil)
	}
	if port != "" {
		host += ":" + port
	}
	return &local.Response{Status: 308, Headers: []string{"Location: https://" + host + route.Escape(x.req.target())}}
}

// A protocolLimitError means that a worker's protocol cannot carry a request.
type protocolLimitError struct {
	error
	status int // 400, 414 or 431
}

// response returns the response to a request whose last attempt failed with f.
func (f *attemptError) response() *local.Response {
	limit, byProtocol := f.err.(protocolLimitError)
	switch {
	case f.kind == failedClientGone:
		return &local.Response{Cause: f.err}
	case f.kind == failedFull:
		return &local.Response{Status: 503, Message: msgNoWorker, Headers: retryLater(), Reason: local.ConnectFailed, Cause: f.err, Outcome: outcome.Overloaded}
	case f.kind == failedDial:
		return &local.Response{Status: 503, Message: msgNoWorker, Reason: local.ConnectFailed, Cause: f.err}
	case f.kind == failedTimeout:
		return &local.Response{Status: 504, Message: msgTimeout, Reason: local.Timeout, Cause: f.err}
	case f.kind == failedBody:
		return refuseBody(f.err)
	case f.kind != failedLimit:
		return &local.Response{Status: 502, Message: msgInvalidResponse, Reason: local.ConnectFailed, Cause: f.err}
	case !byProtocol:
		return overLimit(431, "The request has too many headers.", f.err)
	case limit.status == 414:
		return overLimit(414, msgLongURL, f.err)
	case limit.status == 431:
		return overLimit(431, msgLargeHeaders, f.err)
	}
	return badRequest(f.err)
}
