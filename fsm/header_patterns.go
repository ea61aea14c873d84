package fsm

import (
	"slices"
	"strings"
)

// headerPatternSchema is the first schema version in which a name such as "X-B3-*" in
// HeaderChanges.Remove is a pattern. Earlier releases store such a name, but take it literally.
const headerPatternSchema = 10

// RemovesHeadersByPattern reports whether the header patterns of the rules are in effect.
func (s *State) RemovesHeadersByPattern() bool { return s.Schema() >= headerPatternSchema }

// HeaderPatterns returns the patterns by which r removes request or response headers.
func (r *Rule) HeaderPatterns() []string {
	names := slices.Concat(r.RequestHeaders.Remove, r.ResponseHeaders.Remove)
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, "*") })
}

// headerPatternNotYet returns why the settings must wait if they add a header pattern that would have
// no effect yet, and otherwise "". A pattern that is already stored does not block other changes.
//
// Apply must not make this check, because the logs of earlier releases can contain such settings.
func (s *State) headerPatternNotYet(settings *Settings) string {
	if settings == nil || s.RemovesHeadersByPattern() {
		return ""
	}
	stored := newTree[bool]()
	for _, r := range s.Settings().Rules {
		for _, pattern := range r.HeaderPatterns() {
			stored.put(pattern, true)
		}
	}
	for i, r := range settings.Rules {
		for _, pattern := range r.HeaderPatterns() {
			if _, isStored := stored.get(pattern); !isStored {
				return ruleNeedsUpgrade(i, "remove with the pattern "+pattern)
			}
		}
	}
	return ""
}
