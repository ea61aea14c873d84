package textfmt

import (
	"fmt"
	"strings"
)

const (
	longValue    = 200 // values longer than this many bytes are shortened
	contextBytes = 40  // bytes shown before the first difference
)

// Differing shortens two configuration values to the parts that differ. For long lists, such as
// thousands of rules, it keeps the differing items. For long text, it keeps what follows the first
// difference.
func Differing(a, b string) (string, string) {
	if len(a) <= longValue && len(b) <= longValue {
		return a, b
	}
	x, y := splitItems(a), splitItems(b)
	least, first, last := min(len(x), len(y)), 0, 0
	for first < least && x[first] == y[first] {
		first++
	}
	for last < least-first && x[len(x)-1-last] == y[len(y)-1-last] {
		last++
	}
	return trimCommonPrefix(summarizeItems(x, first, last), summarizeItems(y, first, last))
}

// splitItems splits a YAML flow sequence after each top-level item.
func splitItems(list string) (all []string) {
	depth, from, quoted := 0, 0, false
	for i := 0; i < len(list); i++ {
		switch c := list[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		case depth == 1 && strings.HasPrefix(list[i:], ", "):
			all = append(all, list[from:i+2])
			from = i + 2
		}
	}
	return append(all, list[from:])
}

// summarizeItems joins items, omitting the given numbers of leading and trailing items and showing
// only a few of the rest.
func summarizeItems(items []string, first, last int) string {
	const few = 3
	shown := items[first : len(items)-last]
	text := strings.Join(shown[:min(few, len(shown))], "")
	if more := len(shown) - few; more > 0 {
		text += fmt.Sprintf("and %d more]", more)
	} else if last > 0 {
		text += "...]"
	}
	if first > 0 {
		text = "[... " + text
	}
	return text
}

// trimCommonPrefix removes most of the common prefix of two long strings and truncates the
// remainder.
func trimCommonPrefix(a, b string) (string, string) {
	const limit = 4 * longValue
	if len(a) <= limit && len(b) <= limit {
		return a, b
	}
	same := 0
	for same < min(len(a), len(b)) && a[same] == b[same] {
		same++
	}
	cut := func(s string) string {
		if same > 2*contextBytes {
			s = "..." + s[same-contextBytes:]
		}
		if len(s) > limit {
			s = s[:limit] + "..."
		}
		return strings.ToValidUTF8(s, "")
	}
	return cut(a), cut(b)
}
