package httpd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// For which requests a section is: Location, LocationMatch, If and their like.

// place is where a section counts.
type place struct {
	section        // where, first and loose are given
	partly  bool   // only what it says about access can count there
	doubt   string // what is left to people
}

const (
	aPattern       = "this pattern cannot be converted, because rules match only path prefixes"
	inside         = result.NowOpen + "the pattern is enforced only at the start of the path, whereas httpd also matched it anywhere inside the path"
	inSmallLetters = result.NowOpen + "rules are case-sensitive and restrict only the lowercase path and the spelling used here; variants such as /ADMIN reach the workers"
	wider          = "rules do not support patterns, so the restriction now applies to all paths with the same prefix. Write rules for the exact paths if that is too broad"
)

// placeOf returns the place of a section. limits says whether it keeps somebody out. why says that no rule can do the same.
func (w *walk) placeOf(d *source.Directive, s scope, limits bool) (p place, why string) {
	closes := slices.ContainsFunc(d.Body, func(in *source.Directive) bool { return aboutAccess(in) && limitsAccess(in) })
	path, regular := d.Arg(0), d.Is("LocationMatch")
	if path == "~" && len(d.Args) > 1 {
		path, regular = d.Args[1], true
	}
	switch {
	case d.Is("ProxyMatch"), d.Is("Proxy") && (regular || strings.ContainsAny(strings.TrimRight(path, "*"), "*?")):
		return p, aPattern
	case d.Is("Proxy"):
		p.where = []match{{prefix: "/"}}
		return p, ""
	case d.Is("If"):
		return w.placeOfIf(d, s, limits)
	case !regular:
		path = "/" + strings.TrimLeft(path, "/")
		begin, rest := path, ""
		if i := strings.IndexAny(path, "*?["); i >= 0 {
			begin, rest = path[:i], path[i:]
		}
		switch {
		case rest == "":
			p.where = []match{{prefix: path}}
			return p, ""
		case rest != "*" && (!closes || begin == "/"):
			return p, aPattern
		}
		known := pattern{paths: []string{begin}, part: true}
		p.where, p.loose, p.partly = known.matches(), true, rest != "*"
		if slices.ContainsFunc(d.Body, aboutAccess) {
			p.doubt = wider
		}
		return p, ""
	}
	if anywhere(path) {
		path = "^" + path
		if p.doubt = "now matches only at the start of the path, whereas httpd also matched it anywhere inside the path"; limits {
			p.doubt = inside
		}
	}
	known, ok := readPattern(path)
	switch {
	case ok:
		p.where, p.partly = known.matches(), known.except != nil
		for _, m := range known.except {
			p.first = append(p.first, spot{match: m, out: true})
		}
		for _, path := range known.paths {
			if known.more {
				p.first = append(p.first, spot{match: match{path: path}, out: true})
			}
		}
	case closes:
		if known, _, ok = outer(path); !ok {
			return p, aPattern
		}
		p.where, p.loose, p.partly, p.doubt = known.matches(), true, true, cmp.Or(p.doubt, wider)
	default:
		return p, aPattern
	}
	if limits && strings.Contains(path, "(?i)") {
		p.doubt = inSmallLetters
	}
	return p, ""
}

// placeOfIf is placeOf for an If.
func (w *walk) placeOfIf(d *source.Directive, s scope, limits bool) (p place, why string) {
	const cannot = "rules cannot match on this condition"
	c, ok := readExpression(strings.Join(d.Args, " "))
	if !ok {
		return p, cannot
	}
	p.loose = s.in.loose
	c.closes = limits
	all, doubt, why := w.s.conditions(s.host, []condition{c}, false)
	opens := !limits && c.not && !c.equal && strings.HasSuffix(c.what, "_HOST") // also for names that the file does not have
	if why != "" || opens || len(all) > 1 && slices.ContainsFunc(all, func(x situation) bool { return x.except != nil }) {
		return p, cannot
	}
	for _, x := range all {
		p.where = append(p.where, s.in.narrowed(x.match)...)
		for _, m := range x.except {
			p.first, p.partly = append(p.first, spot{match: m, out: true}), true
		}
	}
	switch {
	case limits && doubt != "":
		p.doubt = doubt
	case limits && c.folds && c.what == "REQUEST_URI":
		p.doubt = inSmallLetters
	}
	return p, ""
}

// anywhere says whether a pattern is looked for within paths, too. Most who write /admin mean paths that begin with it.
func anywhere(pattern string) bool {
	_, ok := readPattern(pattern)
	return !ok && strings.HasPrefix(pattern, "/")
}

// narrowed returns the areas of a section in which m counts, too.
func (s *section) narrowed(m match) (all []match) {
	for _, a := range s.where {
		if both, ok := a.and(m); ok {
			all = append(all, both)
		}
	}
	return all
}
