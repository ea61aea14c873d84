package route

import (
	"slices"
	"strings"
)

var slashPolicies = map[string]EncodedSlash{"reject": SlashReject, "keep": SlashKeep, "decode": SlashDecode}

// ParseTarget parses a request target into f.Path like Path.Parse, except that the encoded_slash of
// a matching rule overrides o.EncodedSlash, and its encoded_backslash can allow %5C.
// The other fields of f must already be set. m provides
// scratch memory; it must be new or Reset, and can be passed to Match afterwards.
func (t *Table) ParseTarget(f *Request, m *Matched, target string, o PathOptions, scratch []byte) ([]byte, Reason) {
	var why Reason
	if t.ruleHosts.setEncodedSlash {
		scratch, why = t.parseWithSlashRules(f, m, target, o, scratch)
	} else {
		scratch, why = f.Path.Parse(target, o, scratch)
	}
	if why == Backslash && t.ruleHosts.setEncodedBackslash {
		return t.parseWithBackslashes(f, m, target, o, scratch)
	}
	return scratch, why
}

// parseWithSlashRules implements ParseTarget apart from encoded_backslash.
//
// A path with %2F has two readings, with the slashes kept and decoded, and they can match different
// rules. Both readings must therefore select the same policy. If a rule keeps the slashes, both must
// even match the same rules: the worker may still decode them, and would then serve a path to which
// other access rules apply.
func (t *Table) parseWithSlashRules(f *Request, m *Matched, target string, o PathOptions, scratch []byte) ([]byte, Reason) {
	if !t.ruleHosts.setEncodedSlash || !hasEncodedSlash(target) {
		return f.Path.Parse(target, o, scratch)
	}
	defer m.Reset()
	// read parses one reading into f.Path, and returns its rules in list.
	read := func(target string, o PathOptions, slash EncodedSlash, list []*rule) (_ []*rule, why Reason) {
		o.EncodedSlash = slash
		if scratch, why = f.Path.Parse(target, o, scratch); why != None {
			return list[:0], why
		}
		return dropShadowed(t.matchingRules(f, f.Path.Match, list[:0])), None
	}
	var why Reason
	if m.effective, why = read(target, o, SlashKeep, m.effective); why != None {
		return scratch, why
	}
	kept := f.Path
	policy, byRule := slashPolicy(m.effective, o.EncodedSlash)
	switch {
	case byRule && policy == SlashReject:
		return scratch, SlashRejected
	case byRule && policy == SlashKeep:
		// Dot segments that only decoding reveals cannot be resolved, so they are always rejected.
		m.other, why = read(kept.Target, PathOptions{keepBackslash: o.keepBackslash}, SlashDecode, m.other)
		same := why == None && slices.Equal(m.effective, m.other)
		if same && f.Path.Collapsed != "" {
			m.other = dropShadowed(t.matchingRules(f, f.Path.Collapsed, m.other[:0]))
			same = slices.Equal(m.effective, m.other)
		}
		if f.Path = kept; !same {
			return scratch, SlashAmbiguous
		}
		return scratch, None
	}
	if m.other, why = read(target, o, SlashDecode, m.other); why == None {
		if decoded, _ := slashPolicy(m.other, o.EncodedSlash); decoded != policy {
			return scratch, SlashAmbiguous
		}
	}
	o.EncodedSlash = policy
	return f.Path.Parse(target, o, scratch)
}

// slashPolicy returns the encoded_slash of the first rule that sets it, or else the default.
func slashPolicy(rules []*rule, otherwise EncodedSlash) (policy EncodedSlash, byRule bool) {
	for _, r := range rules {
		if r.EncodedSlash != "" {
			return slashPolicies[r.EncodedSlash], true
		}
	}
	return otherwise, false
}

// hasEncodedSlash reports whether the path of a request target contains %2F outside its parameters.
func hasEncodedSlash(target string) bool {
	path, _, _ := strings.Cut(target, "?")
	for segment := range strings.SplitSeq(path, "/") {
		name, _, _ := strings.Cut(segment, ";")
		if strings.Contains(name, "%2F") || strings.Contains(name, "%2f") {
			return true
		}
	}
	return false
}
