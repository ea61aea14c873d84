package ruletemplate

import "strings"

// Within says whether a path is the prefix or below it, in whole segments. "/a/" has only what is below /a, and "/a*" has
// /ab, too. Each path is within "".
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
