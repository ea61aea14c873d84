// Package regex analyzes and builds regular expressions.
package regex

import (
	"regexp"
	"regexp/syntax"
	"strings"
	"unicode/utf8"
)

// LiteralPrefixes returns the alternative literal prefixes of a pattern for addresses or methods, in
// which a dot before a digit stands for itself. The whole result is true if the input must equal a
// prefix rather than just start with it. The ok result is true if the pattern is anchored and the
// prefixes describe it completely.
func LiteralPrefixes(text string) (all []string, whole, ok bool) {
	text, whole = strings.CutSuffix(unescapedDot.ReplaceAllString(text, `$1\.$2`), "$")
	text, open := strings.CutSuffix(unescapedDot.ReplaceAllString(text, `$1\.$2`), ".*") // twice, because matches overlap
	re, err := syntax.Parse(strings.TrimPrefix(text, "^"), syntax.Perl)
	if _, alternates := Groups(text); err != nil || alternates || !strings.HasPrefix(text, "^") {
		return nil, false, false
	}
	all = enumerateStrings(re)
	return all, whole && !open, all != nil
}

var unescapedDot = regexp.MustCompile(`([\d)\]])\.([\d(])`)

// Groups returns the offsets of the opening and closing parentheses of each group, in the order of
// the opening parentheses. It also reports whether the expression has a | outside all groups.
func Groups(text string) (groups [][2]int, alternates bool) {
	var open []int
	for _, at := range token.FindAllStringIndex(text, -1) {
		switch c, last := text[at[0]], len(open)-1; {
		case c == '(':
			open, groups = append(open, len(groups)), append(groups, [2]int{at[0], len(text) - 1})
		case c == ')' && last >= 0:
			groups[open[last]][1], open = at[0], open[:last]
		case c == '|' && last < 0:
			alternates = true
		}
	}
	return groups, alternates
}

// token matches an escape sequence, a character class, a parenthesis or a vertical bar.
var token = regexp.MustCompile(`\\.|\[\^?\]?(\[:\w+:\]|\\.|[^\]])*\]|[()|]`)

// FromGlob converts a wildcard pattern to an unanchored regular expression. The wildcards * and ?
// stand for characters that match the second argument.
func FromGlob(glob, character string) string {
	return strings.NewReplacer(`\*`, character+"*", `\?`, character, `\[!`, "[^", `\[\^`, "[^", `\[`, "[", `\]`, "]").Replace(regexp.QuoteMeta(glob))
}

const maxStrings = 64

// enumerateStrings returns all strings that re matches, or nil if there are too many.
func enumerateStrings(re *syntax.Regexp) []string {
	switch re.Op {
	case syntax.OpEmptyMatch:
		return []string{""}
	case syntax.OpLiteral:
		if re.Flags&syntax.FoldCase != 0 {
			return nil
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
