// Package reason lists why path parsing, the rules or selection can keep a request from the workers.
package reason

import (
	"cmp"
	"fmt"
)

// A Reason explains why a request is not forwarded to a worker. It is None if the request is
// forwarded.
type Reason uint8

// The reasons. BadTarget through EmptySegment concern the request target and result in status 400.
const (
	None         Reason = iota
	BadTarget           // the target does not start with "/"
	BadByte             // a control character, a space or "#"
	BadEscape           // "%" without two hex digits
	EncodedNUL          // %00
	Backslash           // "\" or %5C
	SlashEscaped        // %2F, if traffic.path.encoded_slash is reject
	DotSegment          // "." or "..", even if percent-encoded or followed by parameters
	EmptySegment        // "//", if removing it would change the matching context or rules

	NoContext   // no worker has a context for the path and host
	Unavailable // the longest matching context is stopped, held, or disabled for this request
	NoWorker    // the context exists, but no worker is available
	Forced      // the session's worker is unavailable, and failover is not allowed
	Rejected    // a rule rejects the request
	Redirected  // a rule redirects the request

	ToHTTPS       // a rule requires HTTPS
	NotAllowed    // a rule denies the client's address
	NoCertificate // a rule requires a client certificate

	OnHold // the application is drained or held on all workers

	FromFiles  // a rule serves static files; the status depends on the files of the replica
	BadRewrite // a rule's captures result in an invalid path or redirect target

	SlashRejected  // %2F, if a rule sets encoded_slash to reject; results in status 400
	SlashAmbiguous // %2F, if decoding it would change the matching rules; results in status 400

	BackslashAmbiguous // %5C, if a slash in its place would change the matching rules or context; results in status 400

	Responded // a rule sends a fixed response

	ManagementPage // the page belongs to the server itself, and no rule says who can use it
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
	FromFiles:    "static files",

	SlashRejected:  "encoded slash rejected by a rule",
	SlashAmbiguous: "encoded slash changes the matching rules",

	BackslashAmbiguous: "encoded backslash changes the matching rules or application",

	Responded: "fixed response",

	ManagementPage: "closed page of the server itself",
}

// ruleReasons holds the text of each Reason that a rule causes. %s stands for the rule.
var ruleReasons = [len(reasons)]string{
	Rejected:      "rejected by %s",
	Redirected:    "redirected by %s",
	ToHTTPS:       "redirected to https by %s",
	NotAllowed:    "client not allowed by %s",
	NoCertificate: "no client certificate, which %s requires",
	FromFiles:     "if the file exists: static files of %s",
	Responded:     "fixed response of %s",
	BadRewrite:    "%s produces an invalid path or URL for this request",
}

func (r Reason) String() string { return Describe(r, "") }

// Describe returns the text of r. rule is the name of the rule that has caused it, or "".
func Describe(r Reason, rule string) string {
	if format := ruleReasons[r]; format != "" {
		return fmt.Sprintf(format, cmp.Or(rule, "a rule"))
	}
	return reasons[r]
}
