package admin

import (
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
)

// resolveApplication returns the application that the context and the alias of a request name. Every handler starts
// with it, so that all accept the same spellings. The path is empty if the context is.
func resolveApplication(st *fsm.State, context, alias string) (appid.ID, error) {
	id, err := appid.ParseSelector(context, alias)
	if err != nil {
		return id, InvalidRequestError{Field: "alias", Err: err}
	}
	if context != "" && !strings.HasPrefix(string(id.Path), "/") {
		return id, errNoContextPath(context)
	}
	if id.Path.IsTCP() && id.Host != "" && id.Host != fsm.TCPAlias {
		return id, invalidField("context", "%s has no host names: omit %s", id.Path, id.Host)
	}
	if id.Path.IsTCP() {
		id.Host = ""
	}
	return appid.Canonical(st, id), nil
}

func errNoContextPath(context string) error {
	return invalidField("context", "context is %q: a context path must start with a slash", context)
}

// unknownApplication returns the error for a selector that matches nothing.
func unknownApplication(st *fsm.State, id appid.ID) *endpoint.Error {
	return endpoint.Errorf(endpoint.NotFound, "%s", appid.DescribeUnknown(id, appid.All(st))).In("context")
}

// SelectorRequest is the name of an application, as an operator has given it.
type SelectorRequest struct {
	Context  string `query:"context" json:"-" required:"true"` // the [application](sites.md#naming-an-application)
	Balancer string `query:"balancer" json:"-"`                // with a balancer other than the site's, the name stays as it is
}

// Selector is the response to GET /api/v1/contexts/resolve.
type Selector struct {
	Host     string `json:"host"`     // the host that identifies the declared site, or else the requested one
	Path     string `json:"path"`     // the context path, which lacks the final slash of a URL
	Balancer string `json:"balancer"` // the balancer of the declared site, or else the requested one

	OuterContexts []string `json:"outer_contexts,omitempty"` // for the URL of a declared site, the contexts that serve it from outside its path
}

func resolveSelector(c *call, q *SelectorRequest) (Selector, error) {
	if q.Context == "" {
		return Selector{}, errNoContextPath(q.Context)
	}
	st, err := c.latestState()
	if err != nil {
		return Selector{}, err
	}
	id, err := resolveApplication(st, q.Context, "")
	if err != nil {
		return Selector{}, err
	}
	id, balancer := appid.Resolve(st, id, q.Balancer)
	resolved := Selector{Host: id.Host, Path: string(id.Path), Balancer: balancer}
	for _, path := range st.OuterContexts(id.Host, id.Path) {
		resolved.OuterContexts = append(resolved.OuterContexts, string(path))
	}
	return resolved, nil
}
