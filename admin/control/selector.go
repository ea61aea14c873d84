package control

import (
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
)

// resolveApplication returns the application that the context and the alias of a request name. Every handler starts
// with it, so that all accept the same spellings. The path is empty if the context is.
func resolveApplication(st *fsm.State, context, alias string) (appid.ID, error) {
	id, err := appid.ParseSelector(context, alias)
	if err != nil {
		return id, api.InvalidRequestError{Field: "alias", Err: err}
	}
	if context != "" && !strings.HasPrefix(string(id.Path), "/") {
		return id, api.NoContextPathError(context)
	}
	if id.Path.IsTCP() && id.Host != "" && id.Host != fsm.TCPAlias {
		return id, api.InvalidField("context", "%s has no host names: omit %s", id.Path, id.Host)
	}
	if id.Path.IsTCP() {
		id.Host = ""
	}
	return appid.Canonical(st, id), nil
}

// unknownApplication returns the error for a selector that matches nothing.
func unknownApplication(st *fsm.State, id appid.ID) *endpoint.Error {
	return endpoint.Errorf(endpoint.NotFound, "%s", appid.DescribeUnknown(id, appid.All(st))).In("context")
}

func (c *Call) ResolveSelector(q *api.SelectorRequest) (api.Selector, error) {
	if q.Context == "" {
		return api.Selector{}, api.NoContextPathError(q.Context)
	}
	st := c.State()
	id, err := resolveApplication(st, q.Context, "")
	if err != nil {
		return api.Selector{}, err
	}
	id, balancer := appid.Resolve(st, id, q.Balancer)
	resolved := api.Selector{Host: id.Host, Path: string(id.Path), Balancer: balancer}
	for _, path := range st.OuterContexts(id.Host, id.Path) {
		resolved.OuterContexts = append(resolved.OuterContexts, string(path))
	}
	return resolved, nil
}
