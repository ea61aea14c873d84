package api

import "github.com/quorate/quorate/internal/requestlog"

// RequestReport is the response to GET /api/v1/requests/{id}.
type RequestReport struct {
	Request *requestlog.Request `json:"request"`          // the record of the request; never null in a successful response
	Source  string              `json:"source,omitempty"` // where it was found: `memory` or `access log`
	Routing []Step              `json:"routing"`          // the routing decision, with the state at the request's `index`
	Events  []Happening         `json:"events"`           // the history from a minute before the request to a minute after it, newest first
	Notes   []string            `json:"notes"`            // caveats about the report
}

// RequestSearch selects requests. Its filters correspond to the flags of `quorate requests`.
type RequestSearch struct {
	Status  []string `query:"status" json:"-"`  // status codes or classes, such as `504` or `4xx,5xx`
	Outcome []string `query:"outcome" json:"-"` // [outcomes](monitoring.md#outcomes), such as `incomplete`, or `failed` for all failures
	Context string   `query:"context" json:"-"` // the [application](sites.md#naming-an-application)
	Worker  string   `query:"worker" json:"-"`  // a worker that received the request, even in a failed attempt
	Replica string   `query:"replica" json:"-"` // the replica that received the request
	Client  string   `query:"client" json:"-"`  // an IP address or a network
	User    string   `query:"user" json:"-"`    // a user name; searches only the [access log](requests.md#searching-the-access-log)
	Path    string   `query:"path" json:"-"`    // a path prefix
	ID      string   `query:"id" json:"-"`      // a request ID
	Slower  string   `query:"slower" json:"-"`  // the minimum duration, such as `500ms`
	Since   string   `query:"since" json:"-"`   // the start of the period: a duration before now, or an RFC 3339 time
	Until   string   `query:"until" json:"-"`   // the end of the period, in the same format

	Top      string `query:"top" json:"-" enum:"time,count,errors"` // ranks paths instead of listing requests
	Limit    int    `query:"limit" json:"-" min:"1" max:"1000"`     // the maximum number of results; the default is 50
	InFlight bool   `query:"in_flight" json:"-"`                    // selects running instead of completed requests
	After    string `query:"after" json:"-"`                        // to follow new requests, pass `start`, and then each response's `next`

	Judged bool `query:"judged" json:"-"` // leaves out the failures that a rule [exempts](monitoring.md#expected-failures)
}

// RequestLookup selects one request.
type RequestLookup struct {
	ID string `path:"id" json:"-"` // the request ID
}
