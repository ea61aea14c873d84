package httpd

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file finds the requests that a converted CacheEnable must leave out, because httpd may not have cached them.

// A cacheExclusion turns the cache off for some requests.
type cacheExclusion struct {
	match
	from string // FILE:LINE of the directive
	why  string // "" if httpd did not cache any of these requests either
}

// findCacheExclusions searches all directives, including those in sections that were not converted. A directive
// whose requests are unknown excludes all those of the enclosing scopes.
func (w *walker) findCacheExclusions(body []*source.Directive, enclosing []scope) {
	for _, d := range body {
		scopes := w.scopes[d.Where()]
		isReached := scopes != nil
		if !isReached {
			scopes = enclosing
		}
		if d.Section {
			if !source.OneOf(d.Name, "Directory DirectoryMatch Files FilesMatch") { // they do not apply to workers
				w.findCacheExclusions(d.Body, scopes)
			}
			continue
		}
		for _, s := range scopes {
			isExact := isReached && strings.Contains("SVL", s.context) && !s.section.loose
			s.host.cache.excluded = append(s.host.cache.excluded, cacheExclusionsOf(d, s, isExact)...)
		}
	}
}

// cacheExclusionsOf returns the exclusions that a directive needs. If isExact is false, the scope can have more
// requests than the directive had in httpd.
func cacheExclusionsOf(d *source.Directive, s scope, isExact bool) (all []cacheExclusion) {
	where := s.section.where
	if s.context == "P" { // its paths are not known yet
		where = []match{everything}
	}
	const inexact = "its requests cannot be expressed as a rule"
	var why string
	switch {
	case d.Is("CacheDisable"):
		prefix, isPath := matchCachePrefix(d.Arg(0))
		if isPath {
			where = intersectAll(where, []match{prefix})
		}
		if !isExact || (!isPath && !s.inLocation) {
			why = inexact
		}
	case slices.ContainsFunc(assignmentsOf(d), forbidsCaching):
		if !isExact || !d.Is("SetEnv") {
			why = "it sets no-cache for some of them"
		}
	case source.OneOf(d.Name, "CacheDefaultExpire CacheIgnoreNoLastMod CacheStaleOnError") && !isExact:
		why = inexact
	case d.Is("CacheIgnoreHeaders") && ignoresOtherHeaders(d):
		why = "quorate would store its headers"
	case d.Is("Header") && changesCachingHeader(d):
		why = "httpd's cache obeyed that header, whereas quorate judges the worker's own"
	default:
		return nil
	}
	for _, m := range where {
		all = append(all, cacheExclusion{match: m, from: d.Where(), why: why})
	}
	return all
}

// forbidsCaching reports whether an assignment keeps mod_cache from storing a response.
func forbidsCaching(assignment string) bool {
	return strings.EqualFold(variableName(assignment), "no-cache")
}

// changesCachingHeader reports whether a Header directive can change for whom or for how long a response is stored.
func changesCachingHeader(d *source.Directive) bool {
	name := d.Arg(1)
	if source.OneOf(d.Arg(0), "always onsuccess") {
		name = d.Arg(2)
	}
	return source.OneOf(strings.TrimSuffix(name, ":"), "Cache-Control Expires Vary")
}
