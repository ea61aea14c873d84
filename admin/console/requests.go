package console

import (
	"errors"
	"net/url"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/textfmt"
)

var errMayNotSeeRequests = errors.New("viewing requests requires the drain or admin role, because they contain paths and client addresses")

// requestsPage lists recent or running requests, or ranks their paths.
type requestsPage struct {
	requestlog.Result
	Asked    map[string]string // the filters, by parameter name
	InFlight bool
	Top      string
	Wrong    string // validation error
	Field    string // name of the invalid filter
	Command  string
}

// requestFilters lists the page's parameters that are also those of GET /api/v1/requests.
var requestFilters = []string{"status", "outcome", "context", "worker", "replica", "client", "user", "path", "slower", "since", "until", "limit", "top"}

// isSnapshot reports whether the page's content must not be updated, because a list of completed requests
// would move under the user's pointer.
func (q *request) isSnapshot() bool {
	return q.Page.Menu == "requests" && q.URL.Query().Get("in_flight") == ""
}

func (q *request) checkRequestAccess() error {
	if !q.May("drain") {
		return errMayNotSeeRequests
	}
	return nil
}

func (c *Console) loadRequests(q *request) (any, error) {
	if err := q.checkRequestAccess(); err != nil {
		return nil, err
	}
	asked, v := q.URL.Query(), url.Values{}
	p := &requestsPage{Asked: map[string]string{}, InFlight: asked.Get("in_flight") != "", Top: asked.Get("top")}
	if q.Then != nil && !p.InFlight && !asked.Has("until") {
		asked.Set("until", q.Then.Time.Format(time.RFC3339))
	}
	if site := asked.Get("site"); site != "" { // a link in the ranking, which does not know the application of a path
		why, err := c.Why(api.WhyRequest{Host: site, Path: asked.Get("path"), Disclosure: q.disclosure()})
		if err == nil && why.Context != "" {
			asked.Set("context", site+why.Context)
		}
	}
	command := textfmt.Command("quorate", "requests").Switch("--in-flight", p.InFlight)
	for _, name := range requestFilters {
		if value := strings.TrimSpace(asked.Get(name)); value != "" {
			p.Asked[name] = value
			v[name] = []string{value}
			command = command.Flag("--"+name, value)
		}
	}
	p.Command = command.String()
	if p.InFlight {
		v.Set("in_flight", "true")
	}
	var err error
	p.Result, err = c.Requests(q.Context(), v)
	if wrong, ok := errors.AsType[api.InvalidRequestError](err); ok {
		p.Wrong = wrong.Error()
		p.Field = wrong.Field
		return p, nil
	}
	return p, err
}

// requestPage explains one request.
type requestPage struct {
	api.RequestReport
	ID         string
	Steps      []api.Step // the routing steps, except those about single workers
	Candidates []api.Step
	Rows       []eventRow
	Command    string
}

func (c *Console) loadRequest(q *request) (any, error) {
	if err := q.checkRequestAccess(); err != nil {
		return nil, err
	}
	p := &requestPage{ID: q.PathValue("id")}
	var err error
	p.RequestReport, err = c.Request(q.Context(), p.ID)
	for _, s := range p.Routing {
		if s.Step != "worker" {
			p.Steps = append(p.Steps, s)
		} else if len(p.Candidates) < maxCandidates {
			p.Candidates = append(p.Candidates, s)
		}
	}
	p.Rows = q.eventRows(p.Events)
	p.Command = textfmt.Command("quorate", "why").Flag("--id", p.ID).String()
	return p, err
}

// RequestURL returns the URL of a request's page.
func (q *request) RequestURL(id string) string { return endpoint.URL("/requests/{id}", id, nil) }

// RequestLinks returns links to the requests that a filter selects.
func (q *request) RequestLinks(name, value string) []link {
	return []link{{"Recent requests", q.To("/requests", name, value)}, {"Failed", q.ErrorsURL(name, value)}, {"Slow", q.To("/requests", name, value, "slower", "1s")},
		{"In flight", q.To("/requests", name, value, "in_flight", "true")}, {"Top paths", q.To("/requests", name, value, "top", "time")}}
}

// StatusClass returns the CSS class of a status code.
func (q *request) StatusClass(status int) string {
	return map[int]string{2: "good", 4: "some", 5: "bad"}[min(status/100, 5)]
}
