package admin

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
)

// parameters are the query parameters that a route accepts, by name.
type parameters map[string]parameterType

type parameterType int

const (
	textParameter parameterType = iota
	boolParameter               // exactly true or false
)

// isDryRun reports whether the request has dry_run=true and so must not change anything. The router
// has already rejected values other than "true" and "false".
func isDryRun(r *http.Request) bool { return r.URL.Query().Get(endpoint.DryRunParameter) == "true" }

// acceptedParameters returns the query parameters of the route's request type. They include the
// wildcard of its path; see endpoint.NamePlaceholder.
func (rt *route) acceptedParameters() parameters {
	accepted := parameters{}
	if rt.endpoint.Request == nil {
		return accepted
	}
	for _, f := range endpoint.Fields(rt.endpoint.Request) {
		switch {
		case f.In == endpoint.InQuery && f.IsBool():
			accepted[f.Name] = boolParameter
		case f.In == endpoint.InQuery || f.In == endpoint.InPath:
			accepted[f.Name] = textParameter
		}
	}
	return accepted
}

// validate returns an InvalidRequestError if a query is malformed or has an unknown, repeated or
// invalid parameter.
func (p parameters) validate(rawQuery string) error {
	query, err := url.ParseQuery(rawQuery)
	if err != nil {
		return api.InvalidRequestError{Err: fmt.Errorf("malformed query: %w", err)}
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		kind, known := p[name]
		switch values := query[name]; {
		case !known && name == endpoint.DryRunParameter:
			err = errors.New("this endpoint does not support dry_run; nothing was changed")
		case !known && len(p) == 0:
			err = fmt.Errorf("unknown query parameter %q; this endpoint accepts none", name)
		case !known:
			err = fmt.Errorf("unknown query parameter %q; this endpoint accepts %s", name, strings.Join(slices.Sorted(maps.Keys(p)), ", "))
		case len(values) > 1:
			err = fmt.Errorf("query parameter %s is given %d times", name, len(values))
		case kind == boolParameter && values[0] != "true" && values[0] != "false":
			err = fmt.Errorf("query parameter %s is %q: must be true or false", name, values[0])
		}
		if !known {
			err = endpoint.WithCode(err, endpoint.UnknownParameter)
		}
		if err != nil {
			return api.InvalidRequestError{Field: name, Err: err}
		}
	}
	return nil
}

// resolveName replaces the placeholder in the path of a request with the name in its query.
func resolveName(pattern string, r *http.Request) error {
	wildcard := endpoint.Wildcard(pattern)
	if wildcard == "" || !r.URL.Query().Has(wildcard) {
		return nil
	}
	name := r.URL.Query().Get(wildcard)
	switch {
	case r.PathValue(wildcard) != endpoint.NamePlaceholder:
		return api.InvalidRequestError{Field: wildcard, Err: fmt.Errorf("to pass the name as query parameter %s, replace the name in the path with %q", wildcard, endpoint.NamePlaceholder)}
	case name == "":
		return api.InvalidRequestError{Field: wildcard, Err: fmt.Errorf("query parameter %s is empty", wildcard)}
	}
	r.SetPathValue(wildcard, name)
	return nil
}
