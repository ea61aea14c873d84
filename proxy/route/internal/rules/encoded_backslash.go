package rules

import (
	"slices"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/route/internal/reason"
	"github.com/quorate/quorate/proxy/route/internal/urlpath"
)

// A rule can let %5C through. Path.Match then has a backslash, which is an ordinary character for
// most workers, but a slash for some. A request is therefore forwarded only if both readings of its
// path match the same rules and the same context, and neither has a dot segment.

// parseWithBackslashes implements ParseTarget for a target that has a backslash in some form.
func (s *Set) parseWithBackslashes(f *Request, m *Matched, target string, o urlpath.Options, scratch []byte) ([]byte, reason.Reason) {
	o.KeepBackslash = true
	scratch, why := s.parseWithSlashRules(f, m, target, o, scratch)
	if why != reason.None {
		return scratch, why
	}
	defer m.Reset()
	m.effective = s.applyingRules(f, f.Path.Match, m.effective[:0])
	first := slices.IndexFunc(m.effective, func(r *Rule) bool { return r.EncodedBackslash != "" })
	if first < 0 || m.effective[first].EncodedBackslash != "keep" {
		return scratch, reason.Backslash
	}
	matchesSameRules := func(path string) bool {
		m.other = s.applyingRules(f, path, m.other[:0])
		return slices.Equal(m.effective, m.other)
	}
	if !m.AllSlashReadings(&f.Path, matchesSameRules) {
		return scratch, reason.BackslashAmbiguous
	}
	return scratch, reason.None
}

// AllSlashReadings reports whether accept returns true for every decoded path that a worker can
// derive from p if it takes %5C for a slash. Such a worker may also decode %2F and drop empty
// segments. The result is false if one of these paths has a dot segment.
func (m *Matched) AllSlashReadings(p *urlpath.Path, accept func(path string) bool) bool {
	memory := m.scratch()
	memory.readings = urlpath.AppendWithSlashes(memory.readings[:0], p.Sent())
	target := bytesconv.UnsafeString(memory.readings)
	for _, policy := range [...]urlpath.EncodedSlash{urlpath.SlashKeep, urlpath.SlashDecode} {
		var reading urlpath.Path
		var why reason.Reason
		memory.readings, why = reading.Parse(target, urlpath.Options{EncodedSlash: policy}, memory.readings)
		if why != reason.None || !accept(reading.Match) {
			return false
		}
		if reading.Collapsed != "" && !accept(reading.Collapsed) {
			return false
		}
	}
	return true
}
