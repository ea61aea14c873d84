package api

import (
	"cmp"
	"errors"
	"net/netip"
	"net/url"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

// Why is the response to GET /api/v1/why. It explains step by step how a request is routed.
type Why struct {
	Index  uint64 `json:"index"`  // the log index of the state that was used
	Steps  []Step `json:"steps"`  // the steps of the decision, in order
	Worker string `json:"worker"` // the worker that would receive the request; empty if none would
	Status *int   `json:"status"` // the status code that quorate itself would return; null if a worker would respond

	Context string `json:"context,omitempty"` // the context path of the matching application

	At   string  `json:"at,omitempty"`   // the time of the state that was used
	Hold *Intent `json:"hold,omitempty"` // present if the application is drained or held on all workers

	// The following fields break down the final step for the console.
	IsConnection bool   `json:"-"` // the subject is a connection to a TCP listener
	NoContext    bool   `json:"-"` // no worker has an application for the path
	Failover     string `json:"-"` // for example "session moved from app-1"
	Problem      string `json:"-"` // the selected worker's problem, such as "is unreachable"
	Consequence  string `json:"-"` // effect of Problem, such as "503 unless it responds"
}

// Step is one stage of a routing decision and its result. The first step, "at", gives the index and
// time of the state. The last step, "answer", describes the response to the client.
type Step struct {
	// Step is the kind of step, such as `context`, `session`, `route` or `answer`. There is a `worker`
	// step for each worker that has the application, and a `rule` step for each rule that applies. A
	// `balancer` step explains the choice among several balancers. A `file` step shows which
	// [static file](static-files.md) this replica would serve, or why it would serve none. A `setting`
	// step appears if a setting rejects the request or drops part of it, and a `listener` step for a connection.
	Step   string `json:"step"`
	Detail string `json:"detail"` // the explanation for people

	Worker string `json:"worker,omitempty"` // in a `worker` step: the name of the worker
	Status string `json:"status,omitempty"` // in a `worker` step: its state
	Why    string `json:"why,omitempty"`    // in a `worker` step: the explanation of its state

	Setting string `json:"setting,omitempty"` // in a `setting` step: the name of the setting
}

// WhyRequest describes the request that GET /api/v1/why explains.
type WhyRequest struct {
	Host    string   `query:"host"`   // the `Host` header of the request
	Path    string   `query:"path"`   // the request target, including the query
	Cookies []string `query:"cookie"` // the cookies, each as `NAME=VALUE`
	Headers []string `query:"header"` // further headers, each as `NAME: VALUE`; `Host` is not accepted
	At      string   `query:"at"`     // an earlier point in time; local settings keep their current values

	Method      string     `query:"method"`                       // the request method; the default is `GET`
	Client      netip.Addr `query:"client"`                       // the client's address; the default is `127.0.0.1`
	Scheme      string     `query:"scheme" enum:"http,https,tcp"` // the scheme of the request, or `tcp` for a [connection](tcp.md); the default is `https`
	Port        int        `query:"port" min:"0" max:"65535"`     // the listener's port; the default is that of the host or the scheme
	Certificate bool       `query:"certificate"`                  // the client presents a valid certificate

	// URL is the whole URL, instead of Host and Path. It also supplies the default of Scheme.
	URL string `query:"url"`

	// Disclosure follows from the caller's role, and is not sent.
	Disclosure fsm.Disclosure `json:"-"`
}

// ReadQuestion parses the query parameters of GET /api/v1/why. Errors are of type
// InvalidRequestError.
func ReadQuestion(v url.Values) (WhyRequest, error) {
	var q WhyRequest
	if invalid, ok := errors.AsType[*endpoint.ParameterError](endpoint.DecodeQuery(v, &q)); ok {
		return q, InvalidRequestError{Field: invalid.Name, Err: invalid.Rule}
	}
	err := q.Validate()
	return q, err
}

// Validate also moves the components of q.URL to the other fields.
func (q *WhyRequest) Validate() error {
	if q.URL != "" {
		scheme, host, path, ok := SplitURL(q.URL)
		if !ok {
			return InvalidField("url", "must be http://HOST/PATH, HOST/PATH or /PATH")
		}
		q.Host = host
		q.Path = path
		q.Scheme = cmp.Or(q.Scheme, scheme)
		q.URL = ""
	}
	for _, line := range q.Headers {
		if err := CheckHeader(line); err != nil {
			return InvalidRequestError{Field: "header", Err: err}
		}
	}
	return nil
}

// IsConnection reports whether q describes a connection to a TCP listener: by its scheme, or by the name of
// its application instead of a URL.
func (q *WhyRequest) IsConnection() bool {
	namesApplication := q.Scheme == "" && q.Host == "" && fsm.Path(q.Path).IsTCP()
	return q.Scheme == fsm.TypeTCP || namesApplication
}

// CheckHeader validates an element of WhyRequest.Headers.
func CheckHeader(line string) error {
	name, _, ok := strings.Cut(line, ":")
	hasName := ok && name != "" && !strings.ContainsAny(name, " \t")
	switch {
	case !hasName || strings.ContainsAny(line, "\r\n"):
		return errors.New("must be NAME: VALUE on one line")
	case strings.EqualFold(name, "Host"):
		return errors.New("the Host header is taken from the URL")
	}
	return nil
}

// SplitURL splits http://HOST/PATH, HOST/PATH or /PATH into its components. The path includes the
// query and is not decoded, because escapes affect routing. The scheme is empty unless it is http,
// https or tcp.
func SplitURL(text string) (scheme, host, path string, ok bool) {
	text, _, _ = strings.Cut(strings.TrimSpace(text), "#")
	if strings.HasPrefix(text, "/") {
		return "", "", text, true
	}
	// The query can contain another URL.
	if before, rest, found := strings.Cut(text, "://"); found && !strings.ContainsAny(before, "/?") {
		text = rest
		if before == "http" || before == "https" || before == fsm.TypeTCP {
			scheme = before
		}
	}
	host, path = text, "/"
	if at := strings.IndexAny(text, "/?"); at >= 0 {
		host, path = text[:at], "/"+strings.TrimPrefix(text[at:], "/")
	}
	u, err := url.Parse("http://" + host)
	if err != nil || u.Host == "" {
		return "", "", "", false
	}
	return scheme, u.Host, path, true
}
