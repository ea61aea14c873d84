package ruletext

import "strings"

// Within reports whether path equals prefix or lies below it, comparing whole segments. The prefix
// "/a/" matches only paths below /a, "/a*" also matches /ab, and "" matches every path.
func Within(path, prefix string) bool {
	last := len(prefix) - 1
	switch {
	case last < 0:
		return true
	case prefix[last] == '*':
		return strings.HasPrefix(path, prefix[:last])
	}
	return strings.HasPrefix(path, prefix) && (len(path) == len(prefix) || prefix[last] == '/' || path[len(prefix)] == '/')
}
