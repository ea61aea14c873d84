package fsm

import (
	"slices"
	"strings"
)

// HeaderPatterns returns the patterns by which r removes request or response headers.
func (r *Rule) HeaderPatterns() []string {
	names := slices.Concat(r.RequestHeaders.Remove, r.ResponseHeaders.Remove)
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, "*") })
}
