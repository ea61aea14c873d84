package endpoint

import (
	"maps"
	"net/url"
	"strings"
)

// NamePlaceholder stands in the URL path for a name that is passed in the query instead, as in
// /api/v1/workers/-/hold?route=..
//
// This is needed for the names ".", ".." and "/", which cannot be path segments even when
// percent-encoded: browsers resolve dot segments, and http.ServeMux treats a lone %2F as a trailing
// slash.
const NamePlaceholder = "-"

// Wildcard returns the name of the first wildcard in a pattern, or "" if there is none.
func Wildcard(pattern string) string {
	_, rest, _ := strings.Cut(pattern, "{")
	name, _, _ := strings.Cut(rest, "}")
	if name == "$" {
		return ""
	}
	return name
}

// URL returns the URL reference for a path whose wildcard, if it has one, stands for the given name.
func URL(path, name string, query url.Values) string {
	wildcard, segment := Wildcard(path), url.PathEscape(name)
	all := url.Values{}
	maps.Copy(all, query)
	if isSegment := name != "." && name != ".." && name != "/"; wildcard != "" && !isSegment {
		segment = NamePlaceholder
		all.Set(wildcard, name)
	}
	reference := strings.Replace(path, "{"+wildcard+"}", segment, 1)
	if len(all) > 0 {
		reference += "?" + all.Encode()
	}
	return reference
}
