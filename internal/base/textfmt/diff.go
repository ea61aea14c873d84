package textfmt

import (
	"fmt"
	"strings"
)

const (
	longValue = 200 // a longer one is shortened, in bytes
	around    = 40  // what is shown before the first difference
)

// Differing shortens two values of a configuration to where they differ. Of long lists, such as thousands of
// rules, the items are left that differ, and of a long text what follows the first difference.
func Differing(a, b string) (string, string) {
	if len(a) <= longValue && len(b) <= longValue {
		return a, b
	}
	x, y := items(a), items(b)
	least, first, last := min(len(x), len(y)), 0, 0
	for first < least && x[first] == y[first] {
		first++
	}
	for last < least-first && x[len(x)-1-last] == y[len(y)-1-last] {
		last++
	}
	return apart(part(x, first, last), part(y, first, last))
}

// items splits a list in one line of YAML behind each item.
func items(list string) (all []string) {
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

// part is a list without its first and last items. Of those between it shows a few.
func part(items []string, first, last int) string {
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

// apart cuts off what two long texts have in common at first, and what is too long.
func apart(a, b string) (string, string) {
	const most = 4 * longValue
	if len(a) <= most && len(b) <= most {
		return a, b
	}
	same := 0
	for same < min(len(a), len(b)) && a[same] == b[same] {
		same++
	}
	cut := func(s string) string {
		if same > 2*around {
			s = "..." + s[same-around:]
		}
		if len(s) > most {
			s = s[:most] + "..."
		}
		return strings.ToValidUTF8(s, "")
	}
	return cut(a), cut(b)
}
