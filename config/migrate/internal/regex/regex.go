// Package regex extracts literal strings and prefixes from regular expressions.
package regex

import (
	"regexp"
	"regexp/syntax"
	"strings"
	"unicode/utf8"
)

// SplitPrefixes splits a regular expression into its alternative literal prefixes and the remaining
// subexpressions. For a case-insensitive expression, it returns the prefixes both in lower case and
// as written.
func SplitPrefixes(text string) (begin []string, rest []*syntax.Regexp, anchored bool) {
	re, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return nil, nil, false
	}
	rest = []*syntax.Regexp{re}
	if re.Op == syntax.OpConcat {
		rest = re.Sub
	}
	anchored = len(rest) > 0 && rest[0].Op == syntax.OpBeginText
	if anchored {
		rest = rest[1:]
	}
	begin = []string{""}
	for len(rest) > 0 {
		more := enumerateStrings(rest[0])
		if more == nil || len(begin)*len(more) > maxStrings {
			break
		}
		begin, rest = crossJoin(begin, more), rest[1:]
	}
	if written, folds := strings.CutPrefix(text, "(?i)"); folds {
		more, _, _ := SplitPrefixes(written)
		begin = append(begin, more...)
	}
	return begin, rest, anchored
}

// LiteralPrefixes returns the alternative literal prefixes of a pattern for hostnames or addresses.
// The whole result is true if the input must equal a prefix rather than just start with it. The ok
// result is true if the pattern is anchored and the prefixes describe it completely.
func LiteralPrefixes(text string) (all []string, whole, ok bool) {
	all, rest, anchored := SplitPrefixes(LiteralDots(text, InNames))
	end := func(re *syntax.Regexp) bool { return re.Op == syntax.OpEndText }
	if len(rest) > 0 && rest[0].Op == syntax.OpStar && rest[0].Sub[0].Op == syntax.OpAnyCharNotNL { // a trailing ".*", as in "^10\..*$", allows any suffix
		return all, false, anchored && (len(rest) == 1 || len(rest) == 2 && end(rest[1]))
	}
	whole = len(rest) == 1 && end(rest[0])
	return all, whole, anchored && (whole || len(rest) == 0)
}

// LiteralDots escapes the dots that the author probably meant literally, as in "^/.well-known/" and
// "^/login.php". The dots in "^/v./" and "^/20../" remain wildcards. A dot is escaped if the text
// after it matches the second argument, which is InNames or InPaths.
func LiteralDots(s string, meant *regexp.Regexp) string {
	var b strings.Builder
	class := false
	for i := range len(s) {
		c := s[i]
		escaped := i > 0 && s[i-1] == '\\'
		switch {
		case escaped:
		case c == '[':
			class = true
		case c == ']':
			class = false
		case c == '.' && !class && i+1 < len(s) && (i == 0 || s[i-1] != '.') && meant.MatchString(s[i+1:]):
			b.WriteByte('\\')
		}
		b.WriteByte(c)
	}
	return b.String()
}

// These patterns match the text after a dot that LiteralDots should treat as literal. InNames is
// for hostnames and addresses. InPaths is for paths, and matches text such as "php" or "(jpg|png)".
var (
	InNames = regexp.MustCompile(`^[\pL\pN(]`)
	InPaths = regexp.MustCompile(`^([\pL\pN]{2}|\()`)
)

const maxStrings = 64

// enumerateStrings returns all strings that re matches, or nil if there are too many. A string that
// includes an optional part precedes the string without it.
func enumerateStrings(re *syntax.Regexp) []string {
	switch re.Op {
	case syntax.OpEmptyMatch:
		return []string{""}
	case syntax.OpLiteral:
		if re.Flags&syntax.FoldCase != 0 {
			return []string{strings.ToLower(string(re.Rune))}
		}
		return []string{string(re.Rune)}
	case syntax.OpCharClass:
		var all []string
		for i := 0; i < len(re.Rune); i += 2 {
			for r := re.Rune[i]; r <= re.Rune[i+1]; r++ {
				if all = append(all, string(r)); len(all) > 10 || !utf8.ValidRune(r) {
					return nil
				}
			}
		}
		return all
	case syntax.OpCapture:
		return enumerateStrings(re.Sub[0])
	case syntax.OpPlus, syntax.OpStar: // treat repeated slashes as one
		if re.Sub[0].Op == syntax.OpLiteral && string(re.Sub[0].Rune) == "/" {
			return map[syntax.Op][]string{syntax.OpPlus: {"/"}, syntax.OpStar: {"/", ""}}[re.Op]
		}
	case syntax.OpQuest:
		if all := enumerateStrings(re.Sub[0]); all != nil {
			return append(all, "")
		}
	case syntax.OpConcat:
		all := []string{""}
		for _, sub := range re.Sub {
			more := enumerateStrings(sub)
			if more == nil || len(all)*len(more) > maxStrings {
				return nil
			}
			all = crossJoin(all, more)
		}
		return all
	case syntax.OpAlternate:
		var all []string
		for _, sub := range re.Sub {
			more := enumerateStrings(sub)
			if more == nil || len(all)+len(more) > maxStrings {
				return nil
			}
			all = append(all, more...)
		}
		return all
	}
	return nil
}

func crossJoin(begins, ends []string) []string {
	all := make([]string, 0, len(begins)*len(ends))
	for _, b := range begins {
		for _, e := range ends {
			all = append(all, b+e)
		}
	}
	return all
}

// WriteCanonical writes re in a canonical form for comparison: both "(.*)$" and "(?:.*)$" become
// "(*)$".
func WriteCanonical(to *strings.Builder, re *syntax.Regexp) {
	switch re.Op {
	case syntax.OpEmptyMatch:
	case syntax.OpEndText:
		to.WriteByte('$')
	case syntax.OpLiteral:
		to.WriteString(string(re.Rune))
	case syntax.OpAnyCharNotNL:
		to.WriteByte('.')
	case syntax.OpStar, syntax.OpPlus:
		if re.Sub[0].Op != syntax.OpAnyCharNotNL {
			to.WriteByte('~')
			return
		}
		to.WriteByte(map[syntax.Op]byte{syntax.OpStar: '*', syntax.OpPlus: '+'}[re.Op])
	case syntax.OpQuest:
		if re.Sub[0].Op == syntax.OpCapture {
			WriteCanonical(to, re.Sub[0])
		} else {
			writeGroup(to, re.Sub[0])
		}
		to.WriteByte('?')
	case syntax.OpCapture:
		writeGroup(to, re.Sub[0])
	case syntax.OpConcat:
		for _, sub := range re.Sub {
			WriteCanonical(to, sub)
		}
	case syntax.OpAlternate:
		for i, sub := range re.Sub {
			if i > 0 {
				to.WriteByte('|')
			}
			WriteCanonical(to, sub)
		}
	default:
		to.WriteByte('~') // marks an unsupported construct
	}
}

func writeGroup(to *strings.Builder, inner *syntax.Regexp) {
	to.WriteByte('(')
	WriteCanonical(to, inner)
	to.WriteByte(')')
}
