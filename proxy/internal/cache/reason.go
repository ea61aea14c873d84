package cache

import "strings"

// A Result says what the cache has done for a request. Its name appears in the access log and in a metric.
type Result uint8

// The results.
const (
	Unused      Result = iota // no rule has `cache`, or the request has ended before a worker was selected
	Hit                       // a fresh entry
	Stale                     // an entry that has expired, or whose version has gone
	Revalidated               // an expired entry that the worker has confirmed
	Miss                      // the worker's response; with NoReason, it has been stored
	Bypass                    // the request cannot use the cache
	Refresh                   // the cache's own request, for an entry that it serves meanwhile
	numResults
)

var resultNames = [numResults]string{"", "hit", "stale", "revalidated", "miss", "bypass", "refresh"}

func (r Result) String() string { return resultNames[r] }

// A Reason says why a request has bypassed the cache, why a response was not stored, or why an entry was served stale.
type Reason uint8

// The table below describes each reason.
const (
	NoReason Reason = iota

	method
	requestBody
	upgrade
	requestHeader
	pathParameter
	connectionLogin
	noNewSessions
	sessionRemoved
	stopping

	head
	status
	setCookie
	credential
	sessionInBody
	forbidden
	forbiddenByRule
	vary
	noLifetime
	notPublic
	stream
	unframed
	incomplete
	tooLarge
	noMemory
	lent
	slow

	updating
	outage
	oldAsset

	numReasons
)

// In a text, % stands for the subject.
var reasons = [numReasons]struct{ name, text string }{
	method:          {"method", "only GET and HEAD are cached"},
	requestBody:     {"request_body", "the request has a body"},
	upgrade:         {"upgrade", "the request changes the protocol"},
	requestHeader:   {"request_header", "the request has the header %"},
	pathParameter:   {"path_parameter", "the path has a semicolon, which can carry a session"},
	connectionLogin: {"connection_login", "the request logs in with NTLM or Negotiate"},
	noNewSessions:   {"no_new_sessions", "it can reach a version that gets no new sessions, and that may not be public"},
	sessionRemoved:  {"session_removed", "its session fails over without its ID, so the worker would make the page for visitors"},
	stopping:        {"stopping", "the process is stopping, and may not learn of a purge"},

	head:            {"head", "the response to HEAD has no body"},
	status:          {"status", "it has the status %"},
	setCookie:       {"set_cookie", `it sets the cookie %; let the application start no session for this URL, for example with <%@ page session="false" %>`},
	credential:      {"credential", "it has the header %, which can identify a user"},
	sessionInBody:   {"session_in_body", "its links have %; let the application start no session for this URL"},
	forbidden:       {"forbidden", "it has %; if it is the same for all users, let the application send Cache-Control: public, max-age=SECONDS"},
	forbiddenByRule: {"forbidden_by_rule", "a rule's response_headers make it private or no-store"},
	vary:            {"vary", "it has Vary: %, so the client's own headers do not determine it"},
	noLifetime:      {"no_lifetime", "it has no lifetime, or has expired; let the application send Cache-Control: max-age=SECONDS, or set ttl in the rule's cache"},
	notPublic: {"not_public", "it is not public, and the request has %; if it is the same for all users, let the application send " +
		"Cache-Control: public, max-age=SECONDS, or list the cookies that it does not need in ignore_cookies"},
	stream:     {"stream", "it is an event stream, or has trailers"},
	unframed:   {"unframed", "it has neither Content-Length nor chunks, so it could be incomplete"},
	incomplete: {"incomplete", "it has not arrived completely, or does not match its Content-Length"},
	tooLarge:   {"too_large", "its body exceeds 4 MiB, or its headers 8 KiB"},
	noMemory:   {"no_memory", "there was no room; raise traffic.cache.memory"},
	slow:       {"slow", "it has not arrived within 5 s, like that of a long poll"},
	lent:       {"lent", "another worker has supplied the file"},

	updating: {"updating", "another request is fetching the response"},
	outage:   {"outage", "no worker could respond"},
	oldAsset: {"old_asset", "the current version lacks the file"},
}

func (r Reason) String() string { return reasons[r].name }

// A verdict is a Reason with the header, cookie or status that it is about. The zero value has no objection.
type verdict struct {
	reason  Reason
	subject string
}

const maxSubject = 64

// because returns a verdict that shares no memory with its subject.
func because(reason Reason, subject string) verdict {
	return verdict{reason, strings.Clone(subject[:min(len(subject), maxSubject)])}
}

func (v verdict) String() string { return strings.Replace(reasons[v.reason].text, "%", v.subject, 1) }
