// Package local describes the responses that quorate generates itself. Code that decides on such a
// response returns a Response instead of writing it, so that `quorate why` can run the same code.
package local

import (
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/internal/files"
)

// A Response ends a request without a worker.
type Response struct {
	Status   int      // 0 means that the client has disconnected, and nothing is sent
	Message  string   // the sentence on the error page; "" selects the default for the status
	Verbatim bool     // Message is the whole body, and Headers has its Content-Type
	Fixed    bool     // a rule with action: respond has supplied the response
	Page     string   // a page that overrides the error page
	Headers  []string // complete header lines
	Close    bool     // close the connection afterwards

	File *files.File // if set, the response is this file, which the sender closes

	Reason string // the label with which the response is counted; "" if it is not
	Cause  error  // why the request failed, for the access log

	Outcome outcome.Kind // set unless the response is an intended refusal, a redirect or a file
}

// Values of the reason label of quorate_http_local_responses_total.
const (
	NoContext     = "no_context"
	Unavailable   = "unavailable"
	BadRequest    = "bad_request"
	Limit         = "limit"
	Timeout       = "timeout"
	ConnectFailed = "connect_failed"
	Loop          = "loop"
	RateLimit     = "rate_limit"
	Overloaded    = "overloaded"
	AuthDenied    = "auth_denied"
	AuthFailed    = "auth_failed"
)

// Reasons lists all values of the reason label.
var Reasons = []string{NoContext, Unavailable, BadRequest, Limit, Timeout, ConnectFailed, Loop, RateLimit, Overloaded, AuthDenied, AuthFailed}

// Text returns a response with a plain-text body, which is not subject to content negotiation.
func Text(status int, text string, headers ...string) *Response {
	if text != "" {
		headers = append(headers, "Content-Type: text/plain; charset=utf-8")
	}
	return &Response{Status: status, Message: text, Verbatim: true, Headers: headers}
}
