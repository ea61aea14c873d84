package admin

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// parameters are the query parameters that a route accepts, by name.
type parameters map[string]parameterType

type parameterType int

const (
	textParameter parameterType = iota
	boolParameter               // exactly true or false
)

const dryRunParameter = "dry_run"

// isDryRun reports whether the request has dry_run=true and so must not change anything. The router
// has already rejected values other than "true" and "false".
func isDryRun(r *http.Request) bool { return r.URL.Query().Get(dryRunParameter) == "true" }

// acceptedParameters returns the parameters in route.query, plus those that the route accepts
// implicitly, such as dry_run.
func (rt *route) acceptedParameters() parameters {
	accepted := parameters{}
	maps.Copy(accepted, rt.query)
	if rt.dryRunRole != "" {
		accepted[dryRunParameter] = boolParameter
	}
	if wildcard := nameWildcard(rt.pattern); wildcard != "" {
		accepted[wildcard] = textParameter
	}
	return accepted
}

// validate returns an InvalidRequestError if a query is malformed or has an unknown, repeated or
// invalid parameter.
func (p parameters) validate(rawQuery string) error {
	query, err := url.ParseQuery(rawQuery)
	if err != nil {
		return InvalidRequestError{Err: fmt.Errorf("malformed query: %w", err)}
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		kind, known := p[name]
		switch values := query[name]; {
		case !known && name == dryRunParameter:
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
		if err != nil {
			return InvalidRequestError{Field: name, Err: err}
		}
	}
	return nil
}

// boolOr reads a boolean parameter of a read-only request. Such requests tolerate spellings like True and 1.
func boolOr(query url.Values, name string, fallback bool) bool {
	if value, err := strconv.ParseBool(query.Get(name)); err == nil {
		return value
	}
	return fallback
}

// namePlaceholder stands in the URL path for a worker or replica name that is passed in the query
// instead, as in /api/v1/workers/-/hold?route=..
//
// This is needed for the names ".", ".." and "/", which cannot be path segments even when
// percent-encoded: browsers resolve dot segments, and http.ServeMux treats a lone %2F as a trailing
// slash.
const namePlaceholder = "-"

// nameWildcard returns the wildcard of a pattern that stands for a name, or "" if there is none.
func nameWildcard(pattern string) string {
	for _, wildcard := range []string{"route", "id", "replica", "address", "host"} {
		if strings.Contains(pattern, "{"+wildcard+"}") {
			return wildcard
		}
	}
	return ""
}

// URLFor returns the URL reference for a path in which a wildcard such as {route} stands for a name.
// It works for every name.
func URLFor(pattern, name string, query url.Values) string {
	wildcard, segment := nameWildcard(pattern), url.PathEscape(name)
	all := url.Values{}
	maps.Copy(all, query)
	if name == "." || name == ".." || name == "/" {
		segment = namePlaceholder
		all.Set(wildcard, name)
	}
	reference := strings.Replace(pattern, "{"+wildcard+"}", segment, 1)
	if len(all) > 0 {
		reference += "?" + all.Encode()
	}
	return reference
}

// resolveName replaces the placeholder in the path of a request with the name in its query.
func resolveName(pattern string, r *http.Request) error {
	wildcard := nameWildcard(pattern)
	if wildcard == "" || !r.URL.Query().Has(wildcard) {
		return nil
	}
	name := r.URL.Query().Get(wildcard)
	switch {
	case r.PathValue(wildcard) != namePlaceholder:
		return InvalidRequestError{Field: wildcard, Err: fmt.Errorf("to pass the name as query parameter %s, replace the name in the path with %q", wildcard, namePlaceholder)}
	case name == "":
		return InvalidRequestError{Field: wildcard, Err: fmt.Errorf("query parameter %s is empty", wildcard)}
	}
	r.SetPathValue(wildcard, name)
	return nil
}
