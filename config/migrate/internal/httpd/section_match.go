package httpd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file determines which requests a <Location>, <LocationMatch>, <Proxy> or <If> section
// matches.

// sectionMatch describes the requests that a section matches.
type sectionMatch struct {
	section           // only section.where, section.overrides and section.loose are set
	accessOnly bool   // the match is inexact, so only access directives can be converted
	caveat     string // how the match differs from httpd's; reported as a manual step
}

const (
	notePatternUnsupported = "this pattern cannot be converted, because rules match only path prefixes"
	noteAnchored           = result.RestrictionLost + "the pattern is enforced only at the start of the path, whereas httpd also matched it anywhere inside the path"
	noteCaseSensitive      = result.RestrictionLost + "rules are case-sensitive and restrict only the lowercase path and the spelling used here; variants such as /ADMIN reach the workers"
	noteWidened            = "rules do not support patterns, so the restriction now applies to all paths with the same prefix. Write rules for the exact paths if that is too broad"
)

// matchSection returns the requests that the section d matches. The limits argument is true if the
// section restricts access. If rules cannot express the match, the second result is the reason.
func (w *walker) matchSection(d *source.Directive, s scope, limits bool) (p sectionMatch, why string) {
	denies := slices.ContainsFunc(d.Body, func(in *source.Directive) bool { return isAccessDirective(in) && limitsAccess(in) })
	path, isRegex := d.Arg(0), d.Is("LocationMatch")
	if path == "~" && len(d.Args) > 1 {
		path, isRegex = d.Args[1], true
	}
	switch {
	case d.Is("ProxyMatch"), d.Is("Proxy") && (isRegex || strings.ContainsAny(strings.TrimRight(path, "*"), "*?")):
		return p, notePatternUnsupported
	case d.Is("Proxy"):
		p.where = []match{{prefix: "/"}}
		return p, ""
	case d.Is("If"):
		return w.matchIfSection(d, s, limits)
	case !isRegex:
		path = "/" + strings.TrimLeft(path, "/")
		begin, rest := path, ""
		if i := strings.IndexAny(path, "*?["); i >= 0 {
			begin, rest = path[:i], path[i:]
		}
		switch {
		case rest == "":
			p.where = []match{{prefix: path}}
			return p, ""
		case rest != "*" && (!denies || begin == "/"):
			return p, notePatternUnsupported
		}
		known := pattern{paths: []string{begin}, partial: true}
		p.where, p.loose, p.accessOnly = known.matches(), true, rest != "*"
		if slices.ContainsFunc(d.Body, isAccessDirective) {
			p.caveat = noteWidened
		}
		return p, ""
	}
	if isUnanchored(path) {
		path = "^" + path
		if p.caveat = "now matches only at the start of the path, whereas httpd also matched it anywhere inside the path"; limits {
			p.caveat = noteAnchored
		}
	}
	known, ok := readPattern(path)
	switch {
	case ok:
		p.where, p.accessOnly = known.matches(), known.except != nil
		for _, m := range known.except {
			p.overrides = append(p.overrides, matchRegion{match: m, excluded: true})
		}
		for _, path := range known.paths {
			if known.needsSuffix {
				p.overrides = append(p.overrides, matchRegion{match: match{path: path}, excluded: true})
			}
		}
	case denies:
		if known, _, ok = widenPattern(path); !ok {
			return p, notePatternUnsupported
		}
		p.where, p.loose, p.accessOnly, p.caveat = known.matches(), true, true, cmp.Or(p.caveat, noteWidened)
	default:
		return p, notePatternUnsupported
	}
	if limits && strings.Contains(path, "(?i)") {
		p.caveat = noteCaseSensitive
	}
	return p, ""
}

// matchIfSection implements matchSection for <If>.
func (w *walker) matchIfSection(d *source.Directive, s scope, limits bool) (p sectionMatch, why string) {
	const cannot = "rules cannot match on this condition"
	c, ok := readExpression(strings.Join(d.Args, " "))
	if !ok {
		return p, cannot
	}
	p.loose = s.section.loose
	c.denies = limits
	all, caveat, why := w.server.matchConditions(s.host, []condition{c}, false)
	// A negated hostname pattern also matches unlisted hostnames, so the section could grant access
	// under those names.
	opens := !limits && c.not && !c.equal && strings.HasSuffix(c.variable, "_HOST")
	if why != "" || opens || len(all) > 1 && slices.ContainsFunc(all, func(x conditionMatch) bool { return x.except != nil }) {
		return p, cannot
	}
	for _, x := range all {
		p.where = append(p.where, s.section.narrowTo(x.match)...)
		for _, m := range x.except {
			p.overrides, p.accessOnly = append(p.overrides, matchRegion{match: m, excluded: true}), true
		}
	}
	switch {
	case limits && caveat != "":
		p.caveat = caveat
	case limits && c.noCase && c.variable == "REQUEST_URI":
		p.caveat = noteCaseSensitive
	}
	return p, ""
}

// isUnanchored reports whether a pattern such as "/admin" can also match in the middle of a path.
// Its author usually meant a path prefix.
func isUnanchored(pattern string) bool {
	_, ok := readPattern(pattern)
	return !ok && strings.HasPrefix(pattern, "/")
}

// narrowTo intersects m with each match in s.where, and returns the non-empty results.
func (s *section) narrowTo(m match) (all []match) {
	for _, a := range s.where {
		if both, ok := a.intersect(m); ok {
			all = append(all, both)
		}
	}
	return all
}
