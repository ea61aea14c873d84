package textfmt

import "strings"

// Truncate returns s, or if that is longer than limit bytes, its start and an ellipsis.
func Truncate(s string, limit int) string {
	const ellipsis = "…"
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit-len(ellipsis)], "") + ellipsis
}
