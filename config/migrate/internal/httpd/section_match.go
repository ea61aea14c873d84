package httpd

import (
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/regex"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// matchSection returns a section with the requests that a <Location>, <Proxy> or <If> matches. The
// note describes how they differ from httpd's, or why the section is nil.
func (w *walker) matchSection(d *source.Directive, s scope) (in *section, note string) {
	text, isRegex := d.Arg(0), d.Is("LocationMatch") || d.Is("ProxyMatch")
	if text == "~" && len(d.Args) > 1 {
		text, isRegex = d.Args[1], true
	}
	switch {
	case d.Is("If"):
		all, ok := readConditions(strings.Join(d.Args, " "))
		list, excluded, why := w.server.matchConditions(s.host, all)
		if !ok || why != "" {
			return nil, cannotMatch + "this condition"
		}
		in = newSection(d, intersectAll(s.section.where, list)...)
		in.conditional, in.loose = true, s.section.loose
		for _, m := range excluded {
			in.overrides = append(in.overrides, matchRegion{match: m, excluded: true})
		}
		return in, ""
	case d.Is("Proxy") && !isRegex && !strings.ContainsAny(strings.TrimRight(text, "*"), "*?"), d.Is("ProxyMatch") && anyPath.MatchString(text):
		return newSection(d, everything), ""
	case d.Is("Proxy"), d.Is("ProxyMatch"):
		return nil, cannotMatch + "patterns for the worker's URL: use a <LocationMatch> and convert again"
	case !isRegex:
		if text = "/" + strings.TrimLeft(text, "/"); !strings.ContainsAny(text, "*?[") {
			return newSection(d, match{prefix: text}), ""
		}
		text = "^" + regex.FromGlob(text, "[^/]") + "$"
	}
	p, note, ok := readActionPattern(text, limitsAccess(d))
	if !ok {
		return nil, note
	}
	in = newSection(d, p.matches()...)
	in.pattern, in.loose = p, note != ""
	return in, note
}
