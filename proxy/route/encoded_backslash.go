package route

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/base/bytesconv"
)

// A rule can let %5C through. Path.Match then has a backslash, which is an ordinary character for
// most workers, but a slash for some. A request is therefore forwarded only if both readings of its
// path match the same rules and the same context, and neither has a dot segment.

// parseWithBackslashes implements ParseTarget for a target that has a backslash in some form.
func (t *Table) parseWithBackslashes(f *Request, m *Matched, target string, o PathOptions, scratch []byte) ([]byte, Reason) {
	o.keepBackslash = true
	scratch, why := t.parseWithSlashRules(f, m, target, o, scratch)
	if why != None {
		return scratch, why
	}
	defer m.Reset()
	m.effective = t.matchingRules(f, f.Path.Match, m.effective[:0])
	first := slices.IndexFunc(m.effective, func(r *rule) bool { return r.EncodedBackslash != "" })
	if first < 0 || m.effective[first].EncodedBackslash != "keep" {
		return scratch, Backslash
	}
	matchesSameRules := func(path string) bool {
		m.other = t.matchingRules(f, path, m.other[:0])
		return slices.Equal(m.effective, m.other)
	}
	if !m.allSlashReadings(&f.Path, matchesSameRules) {
		return scratch, BackslashAmbiguous
	}
	return scratch, None
}

// backslashChangesContext reports whether a slash in place of each %5C in the path that the worker
// receives would select another context.
func (t *Table) backslashChangesContext(f *Request, m *Matched) bool {
	find := func(path string) *pathGroup {
		var filter contextFilter
		return t.findGroup(&filter, f.host, path, m.requiredBalancer())
	}
	g := find(f.Path.Match)
	return !m.allSlashReadings(&f.Path, func(path string) bool { return find(path) == g })
}

// allSlashReadings reports whether accept returns true for every decoded path that a worker can
// derive from p if it takes %5C for a slash. Such a worker may also decode %2F and drop empty
// segments. The result is false if one of these paths has a dot segment.
func (m *Matched) allSlashReadings(p *Path, accept func(path string) bool) bool {
	if m.readings == nil {
		m.readings = new([]byte)
	}
	*m.readings = appendWithSlashes((*m.readings)[:0], p.Sent())
	target := bytesconv.UnsafeString(*m.readings)
	for _, policy := range [...]EncodedSlash{SlashKeep, SlashDecode} {
		var reading Path
		var why Reason
		*m.readings, why = reading.Parse(target, PathOptions{EncodedSlash: policy}, *m.readings)
		if why != None || !accept(reading.Match) || reading.Collapsed != "" && !accept(reading.Collapsed) {
			return false
		}
	}
	return true
}

// appendWithSlashes appends a percent-encoded path, with a slash in place of each %5C.
func appendWithSlashes(b []byte, path string) []byte {
	for i := 0; i < len(path); i++ {
		if strings.HasPrefix(path[i:], "%5C") || strings.HasPrefix(path[i:], "%5c") {
			b, i = append(b, '/'), i+2
		} else {
			b = append(b, path[i])
		}
	}
	return b
}
