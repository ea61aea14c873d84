package rules

import (
	"slices"

	"github.com/quorate/quorate/proxy/route/internal/reason"
	"github.com/quorate/quorate/proxy/route/internal/urlpath"
)

var slashPolicies = map[string]urlpath.EncodedSlash{"reject": urlpath.SlashReject, "keep": urlpath.SlashKeep, "decode": urlpath.SlashDecode}

// AffectsParsing reports whether ParseTarget can have another result than Path.Parse.
func (s *Set) AffectsParsing() bool { return s.index.setEncodedSlash || s.index.setEncodedBackslash }

// ParseTarget parses a request target into f.Path like Path.Parse, except that the encoded_slash of
// a matching rule overrides o.EncodedSlash, and its encoded_backslash can allow %5C.
// The other fields of f must already be set. m provides
// scratch memory; it must be new or Reset, and can be passed to Match afterwards.
func (s *Set) ParseTarget(f *Request, m *Matched, target string, o urlpath.Options, scratch []byte) ([]byte, reason.Reason) {
	scratch, why := s.parseWithSlashRules(f, m, target, o, scratch)
	if why == reason.Backslash && s.index.setEncodedBackslash {
		return s.parseWithBackslashes(f, m, target, o, scratch)
	}
	return scratch, why
}

// parseWithSlashRules implements ParseTarget apart from encoded_backslash.
//
// A path with %2F has two readings, with the slashes kept and decoded, and they can match different
// rules. Both readings must therefore select the same policy. If a rule keeps the slashes, both must
// even match the same rules: the worker may still decode them, and would then serve a path to which
// other access rules apply.
func (s *Set) parseWithSlashRules(f *Request, m *Matched, target string, o urlpath.Options, scratch []byte) ([]byte, reason.Reason) {
	if !s.index.setEncodedSlash || !urlpath.HasEncodedSlash(target) {
		return f.Path.Parse(target, o, scratch)
	}
	defer m.Reset()
	// read parses one reading into f.Path, and returns its rules in list.
	read := func(target string, o urlpath.Options, slash urlpath.EncodedSlash, list []*Rule) (_ []*Rule, why reason.Reason) {
		o.EncodedSlash = slash
		if scratch, why = f.Path.Parse(target, o, scratch); why != reason.None {
			return list[:0], why
		}
		return dropShadowed(s.applyingRules(f, f.Path.Match, list[:0])), reason.None
	}
	var why reason.Reason
	if m.effective, why = read(target, o, urlpath.SlashKeep, m.effective); why != reason.None {
		return scratch, why
	}
	kept := f.Path
	policy, byRule := slashPolicy(m.effective, o.EncodedSlash)
	switch {
	case byRule && policy == urlpath.SlashReject:
		return scratch, reason.SlashRejected
	case byRule && policy == urlpath.SlashKeep:
		// Dot segments that only decoding reveals cannot be resolved, so they are always rejected.
		o.ResolveDots, o.MergeSlashes = false, false
		m.other, why = read(kept.Target, o, urlpath.SlashDecode, m.other)
		same := why == reason.None && slices.Equal(m.effective, m.other)
		if same && f.Path.Collapsed != "" {
			m.other = dropShadowed(s.applyingRules(f, f.Path.Collapsed, m.other[:0]))
			same = slices.Equal(m.effective, m.other)
		}
		if f.Path = kept; !same {
			return scratch, reason.SlashAmbiguous
		}
		return scratch, reason.None
	}
	if m.other, why = read(target, o, urlpath.SlashDecode, m.other); why == reason.None {
		if decoded, _ := slashPolicy(m.other, o.EncodedSlash); decoded != policy {
			return scratch, reason.SlashAmbiguous
		}
	}
	o.EncodedSlash = policy
	return f.Path.Parse(target, o, scratch)
}

// slashPolicy returns the encoded_slash of the first rule that sets it, or else the default.
func slashPolicy(rules []*Rule, otherwise urlpath.EncodedSlash) (policy urlpath.EncodedSlash, byRule bool) {
	for _, r := range rules {
		if r.EncodedSlash != "" {
			return slashPolicies[r.EncodedSlash], true
		}
	}
	return otherwise, false
}
