package directives

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/regex"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file orders the mounts of a host. mod_jk first selects one mount for a path, and then applies the
// exclusions of that mount's worker. An excluded path is not offered to another mount.

// proxyPass is a mount expressed in terms of a ProxyPass path.
type proxyPass struct {
	mount
	path    string
	below   bool
	both    bool   // matches the path itself and everything below it
	partial bool   // the prefix can end within a segment, as in /shop*
	glob    bool   // the path has wildcards before its end, as in /*.jsp
	within  string // see source.Directive.Within
}

// toProxyPass converts the pattern of a mount.
func (m mount) toProxyPass() proxyPass {
	p := proxyPass{mount: m}
	if m.pattern == "*" {
		m.pattern = "/*"
	}
	p.path, p.below = strings.CutSuffix(m.pattern, "/*")
	if !p.below {
		p.path, p.partial = strings.CutSuffix(m.pattern, "*")
	}
	if strings.ContainsAny(p.path, "*?") {
		return proxyPass{mount: m, path: m.pattern, glob: true}
	}
	p.both = p.path == ""
	return p
}

// comparePrecedence sorts mounts as mod_jk does: the pattern with the most slashes first, and then the longest.
func comparePrecedence(a, b string) int {
	return cmp.Or(strings.Count(b, "/")-strings.Count(a, "/"), len(b)-len(a))
}

func (m mount) isExact() bool { return !strings.ContainsAny(m.pattern, "*?") }

// expression returns the pattern as a regular expression.
func (m mount) expression() string {
	start, isPrefix := strings.CutSuffix(m.pattern, "*")
	if isPrefix {
		return "^" + regex.FromGlob(start, ".")
	}
	return "^" + regex.FromGlob(m.pattern, ".") + "$"
}

// mayOverlap returns false if it is certain that no path matches both patterns.
func (m mount) mayOverlap(o mount) bool {
	mStart, mEnd := m.literalEnds()
	oStart, oEnd := o.literalEnds()
	switch {
	case !strings.HasPrefix(mStart, oStart) && !strings.HasPrefix(oStart, mStart):
		return false
	case m.isExact():
		matches, err := regexp.MatchString(o.expression(), m.pattern)
		return matches || err != nil
	case o.isExact():
		return o.mayOverlap(m)
	}
	return strings.HasSuffix(mEnd, oEnd) || strings.HasSuffix(oEnd, mEnd)
}

// literalEnds returns the text before the first wildcard and the text after the last one.
func (m mount) literalEnds() (start, end string) {
	if m.isExact() {
		return m.pattern, m.pattern
	}
	return m.pattern[:strings.IndexAny(m.pattern, "*?")], m.pattern[strings.LastIndexAny(m.pattern, "*?")+1:]
}

// competesWith reports whether two mounts of equal precedence send a path to different workers. Only a JkMount
// with the same spelling is known to replace an earlier one.
func (m mount) competesWith(o mount) bool {
	bothForward := !m.unmount && !o.unmount
	sameSpelling := m.d.Arg(0) == o.d.Arg(0)
	if !bothForward || m.worker == o.worker || sameSpelling {
		return false
	}
	return comparePrecedence(m.pattern, o.pattern) == 0 && m.mayOverlap(o)
}

// appliesTo reports whether the exclusion m names the worker of a mount.
func (m mount) appliesTo(o mount) bool { return m.worker == "*" || m.worker == o.worker }

// addProxyPasses adds ProxyPass directives for the mounts of a host. If unparsed is true, workers receive the
// path as the client sent it.
func (j *jkConverter) addProxyPasses(h *jkHost, unparsed bool) {
	mounts, exclusions := j.splitMounts(h)
	for _, p := range j.mergeNeighbors(j.withExclusions(j.sortMounts(mounts), exclusions)) {
		d := p.toDirective()
		if unparsed && !p.unmount {
			d.Args = append(d.Args, "nocanon")
		}
		h.body.Body = append(h.body.Body, d)
		if !p.unmount && !j.used[p.worker] {
			j.used[p.worker] = true
			j.order = append(j.order, p.mount)
		}
	}
}

// splitMounts separates the mounts of a host from its exclusions, and reports what cannot be converted.
func (j *jkConverter) splitMounts(h *jkHost) (mounts, exclusions []proxyPass) {
	for _, m := range h.mounts {
		p := m.toProxyPass()
		if m.extensions != "" {
			j.b.Note(m.d, result.Manual, "shared.rules", "the rule extensions "+m.extensions+" are not converted")
		}
		if slices.ContainsFunc(h.mounts, m.competesWith) {
			j.b.Note(m.d, result.Manual, "shared.rules", "another mount sends "+m.pattern+" to another worker, and mod_jk's choice is undefined: remove one and convert again")
		}
		switch {
		case strings.IndexAny(m.pattern, "/*?") != 0:
			j.b.Note(m.d, result.Manual, "shared.rules", "the pattern must start with / or *")
		case m.unmount:
			exclusions = append(exclusions, p)
		case j.workers.typeOf(m.worker) == "status", source.OneOf(m.worker, "jk-status jk-manager") && j.workers.definitionOf(m.worker) == nil:
			j.b.Note(m.d, result.Needless, "", "use quorate workers instead of the mod_jk status page")
			j.b.Warn(result.StatusPagesRemoved)
			p.unmount = true // the path of the status page is not forwarded
			mounts = append(mounts, p)
		default:
			mounts = append(mounts, p)
		}
	}
	return mounts, exclusions
}

// sortMounts returns the mounts in their order of precedence. An exact mount such as /shop is omitted if another
// mount takes its path. Otherwise it can move up, and is placed next to /shop/* so that they can be merged.
func (j *jkConverter) sortMounts(mounts []proxyPass) (sorted []proxyPass) {
	for _, p := range slices.Backward(mounts) { // the last mount of a pattern replaces the others
		takesPath := func(o proxyPass) bool { return comparePrecedence(o.pattern, p.pattern) < 0 && o.mayOverlap(p.mount) }
		if p.isExact() && slices.ContainsFunc(mounts, takesPath) {
			j.b.Note(p.d, result.Needless, "", "a longer pattern takes precedence for "+p.pattern)
			continue
		}
		sorted = append(sorted, p)
	}
	key := func(p proxyPass) string {
		if p.isExact() {
			return p.pattern + "/*"
		}
		return p.pattern
	}
	slices.SortStableFunc(sorted, func(a, b proxyPass) int {
		return cmp.Or(comparePrecedence(key(a), key(b)), strings.Compare(a.path, b.path))
	})
	return sorted
}

// withExclusions inserts the exclusions among the sorted mounts. An exclusion that cannot affect another worker
// precedes all mounts. Any other is narrowed to each mount of its worker, and directly precedes that mount.
func (j *jkConverter) withExclusions(mounts, exclusions []proxyPass) []proxyPass {
	var general, narrowed []proxyPass
	for _, u := range exclusions {
		isOwn := func(p proxyPass) bool { return !p.unmount && u.appliesTo(p.mount) && u.mayOverlap(p.mount) }
		isForeign := func(p proxyPass) bool { return !p.unmount && !u.appliesTo(p.mount) && u.mayOverlap(p.mount) }
		isContested := func(p proxyPass) bool { // a manual step; until then, the exclusion applies to both workers
			return isOwn(p) && slices.ContainsFunc(mounts, func(o proxyPass) bool { return p.competesWith(o.mount) })
		}
		switch {
		case !slices.ContainsFunc(mounts, isForeign), slices.ContainsFunc(mounts, isContested):
			general = append(general, u)
		case slices.ContainsFunc(mounts, isOwn):
			narrowed = append(narrowed, u)
		default:
			j.b.Note(u.d, result.Needless, "", "no mount of this worker matches "+u.pattern)
		}
	}
	all := slices.Clone(general)
	for _, p := range mounts {
		if slices.ContainsFunc(general, func(u proxyPass) bool { return u.covers(p) }) {
			j.b.Note(p.d, result.Needless, "", "a JkUnMount excludes this path")
			continue
		}
		for _, u := range narrowed {
			if u.appliesTo(p.mount) && u.mayOverlap(p.mount) {
				u.within = p.expression()
				all = append(all, u)
			}
		}
		all = append(all, p)
	}
	return all
}

// mergeNeighbors turns /shop and /shop/* into one ProxyPass.
func (j *jkConverter) mergeNeighbors(all []proxyPass) (merged []proxyPass) {
	for _, p := range all {
		if len(merged) == 0 || !merged[len(merged)-1].mergesWith(p) {
			merged = append(merged, p)
			continue
		}
		last := &merged[len(merged)-1]
		last.both = last.both || last.below != p.below
		if p.d != last.d {
			j.b.Note(p.d, result.Converted, "shared.rules", "")
		}
	}
	return merged
}

func (p proxyPass) mergesWith(q proxyPass) bool {
	sameRequests := p.path == q.path && p.partial == q.partial && p.within == q.within
	sameEffect := p.worker == q.worker && p.unmount == q.unmount
	return sameRequests && sameEffect
}

// covers reports whether p is known to match every path that q matches.
func (p proxyPass) covers(q proxyPass) bool {
	if p.partial || p.below {
		return strings.HasPrefix(q.pattern, strings.TrimSuffix(p.pattern, "*"))
	}
	return p.pattern == q.pattern
}

func (p proxyPass) toDirective() *source.Directive {
	d := &source.Directive{File: p.d.File, Line: p.d.Line, Name: "ProxyPass", Unknown: p.d.Unknown, From: p.d, Mount: true, Within: p.within}
	to := "!"
	switch {
	case !p.below && !p.both:
		d.Name = "ProxyPassMatch"
		if !p.unmount {
			to = "balancer://" + p.worker
		}
		d.Args = []string{"^" + regex.FromGlob(p.path, "."), to}
		if !p.partial {
			d.Args[0] += "$"
		}
		return d
	case !p.both:
		p.path += "/"
	}
	p.path = cmp.Or(p.path, "/")
	if !p.unmount {
		to = "balancer://" + p.worker + p.path
	}
	d.Args = []string{p.path, to}
	return d
}
