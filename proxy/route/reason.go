package route

import (
	"fmt"
	"strconv"
)

// Reason says why a request gets no worker. None: it got one.
type Reason uint8

// The reasons. Up to EmptySegment they are about the request target, and the answer is 400.
const (
	None         Reason = iota
	BadTarget           // does not begin with "/"
	BadByte             // a control character, a blank, or "#"
	BadEscape           // "%" without two hex digits
	EncodedNUL          // %00
	Backslash           // "\" or %5C
	SlashEscaped        // %2F, if traffic.path.encoded_slash is reject
	DotSegment          // "." or "..", also with parameters or escaped
	EmptySegment        // "//", if the path would get another context or other rules without it

	NoContext   // no worker has a context for the path, or the alias
	Unavailable // the longest context is stopped, held, or disabled for this request
	NoWorker    // there are contexts, but no usable worker
	Forced      // the session's worker is not usable, and the session must not move
	Rejected    // by a rule
	Redirected  // by a rule

	ToHTTPS       // a rule wants https
	NotAllowed    // the client's address, by a rule
	NoCertificate // a rule wants one of the client

	OnHold // an operator drains or holds the application on all workers
)

var reasons = [...]string{
	None:         "ok",
	BadTarget:    "request target does not start with a slash",
	BadByte:      "invalid character in the request target",
	BadEscape:    "invalid percent-encoding",
	EncodedNUL:   "encoded NUL",
	Backslash:    "backslash in the path",
	SlashEscaped: "encoded slash",
	DotSegment:   "dot segment",
	EmptySegment: "empty path segment changes the matching application",
	NoContext:    "no matching application",
	Unavailable:  "application not available",
	NoWorker:     "no available worker",
	Forced:       "session failover not allowed",
	OnHold:       "application out of service",
}

// ruleReasons are the reasons that refer to a rule.
var ruleReasons = [len(reasons)]string{
	Rejected:      "rejected by %s",
	Redirected:    "redirected by %s",
	ToHTTPS:       "redirected to https by %s",
	NotAllowed:    "client not allowed by %s",
	NoCertificate: "no client certificate, which %s requires",
}

func (r Reason) String() string {
	if format := ruleReasons[r]; format != "" {
		return fmt.Sprintf(format, "a rule")
	}
	return reasons[r]
}

// Cause is Why in words. It names the rule that decided, as the check of a configuration does.
func (d *Decision) Cause() string {
	if format := ruleReasons[d.Why]; format != "" && d.rule != nil {
		return fmt.Sprintf(format, d.Rule())
	}
	return d.Why.String()
}

// Rule returns the key of the rule that decided, such as shared.rules[2], or "" if no rule did.
func (d *Decision) Rule() string {
	if d.rule == nil {
		return ""
	}
	return d.rule.name()
}

func (r *rule) name() string { return "shared.rules[" + strconv.Itoa(r.number) + "]" }
