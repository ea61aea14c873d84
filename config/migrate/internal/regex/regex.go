// Package regex analyzes and builds regular expressions.
package regex

import (
	"cmp"
	"regexp"
	"regexp/syntax"
	"slices"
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
			open = append(open, len(groups))
			groups = append(groups, [2]int{at[0], len(text) - 1})
		case c == ')' && last >= 0:
			groups[open[last]][1], open = at[0], open[:last]
		case c == '|' && last < 0:
			alternates = true
		}
	}
	return groups, alternates
}

// token matches an escape sequence, a character class, the start of an atomic group, a possessive
// quantifier, or one of the characters ( ) | . and ^.
var token = regexp.MustCompile(`\\.|\[\^?\]?(\[:\w+:\]|\\.|[^\]])*\]|\(\?>|[*+?}]\+|[()|.^]`)

var lookaround, backreference = regexp.MustCompile(`^\(\?<?[=!]`), regexp.MustCompile(`^\\[1-9]`)

// Widen replaces the PCRE features that RE2 lacks, so that the result matches at least the same texts.
func Widen(text string) string {
	groups, _ := Groups(text)
	if at := slices.IndexFunc(groups, func(g [2]int) bool { return lookaround.MatchString(text[g[0]:]) }); at >= 0 {
		return Widen(text[:groups[at][0]] + text[groups[at][1]+1:])
	}
	return token.ReplaceAllStringFunc(text, func(t string) string {
		return cmp.Or(map[string]string{"(?>": "(?:", "*+": "*", "++": "+", "?+": "?", "}+": "}"}[t], backreference.ReplaceAllString(t, "(?:.*)"))
	})
}

var negatedClass = regexp.MustCompile(`^\[\^[\]-]?`)

// InLastSegment converts a pattern for a file name to a pattern for the paths that end in that name.
func InLastSegment(text string) string {
	text = token.ReplaceAllStringFunc(text, func(t string) string {
		return cmp.Or(map[string]string{"^": "/", ".": "[^/]", `\S`: `[^\s/]`, `\W`: `[^\w/]`, `\D`: `[^\d/]`}[t], negatedClass.ReplaceAllString(t, "$0/"))
	})
	if _, alternates := Groups(text); alternates || !strings.HasSuffix(text, "$") || strings.HasSuffix(text, `\$`) {
		return "(?:" + text + ")[^/]*$"
	}
	return text
}

// Remainders returns the patterns for the text that must follow the prefix to complete a match that
// starts within the prefix. They include "" if the prefix contains a complete match.
func Remainders(text, prefix string) (all []string) {
	type state struct {
		at   int
		todo string
	}
	prefix = strings.ToValidUTF8(prefix, "?")
	seen, printed := map[state]bool{}, textCache{}
	var walk func(at int, todo []*syntax.Regexp)
	walk = func(at int, todo []*syntax.Regexp) {
		s := state{at: at}
		for _, re := range todo {
			s.todo += "(" + printed.of(re) + ")"
		}
		if seen[s] {
			return
		}
		seen[s] = true
		try := func(first ...*syntax.Regexp) { walk(at, slices.Concat(first, todo[1:])) }
		if len(todo) == 0 || at == len(prefix) {
			rest := &syntax.Regexp{Op: syntax.OpConcat, Sub: todo}
			all = append(all, defaultFlags.Replace(rest.String()))
			return
		}
		switch re := todo[0]; {
		case re.Op == syntax.OpConcat || re.Op == syntax.OpCapture:
			try(re.Sub...)
		case re.Op == syntax.OpAlternate:
			for _, sub := range re.Sub {
				try(sub)
			}
		case re.Op == syntax.OpLiteral && len(re.Rune) > 1:
			try(&syntax.Regexp{Op: re.Op, Flags: re.Flags, Rune: re.Rune[:1]}, &syntax.Regexp{Op: re.Op, Flags: re.Flags, Rune: re.Rune[1:]})
		case re.Op == syntax.OpPlus:
			try(re.Sub[0], &syntax.Regexp{Op: syntax.OpStar, Sub: re.Sub})
		case re.Op == syntax.OpStar:
			try()
			try(re.Sub[0], re)
		case re.Op == syntax.OpQuest:
			try()
			try(re.Sub[0])
		default: // one character or an assertion
			if m := regexp.MustCompile("^" + regexp.QuoteMeta(prefix[:at]) + printed.of(re)).FindStringIndex(prefix); m != nil {
				walk(m[1], todo[1:])
			}
		}
	}
	if re, err := syntax.Parse(text, syntax.Perl|syntax.DotNL); err == nil {
		re = re.Simplify()
		for at := range prefix {
			walk(at, []*syntax.Regexp{re})
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// A textCache holds the text of expressions, because printing a class such as [^/] takes milliseconds.
type textCache map[*syntax.Regexp]string

func (c textCache) of(re *syntax.Regexp) string {
	if _, ok := c[re]; !ok {
		c[re] = re.String()
	}
	return c[re]
}

// defaultFlags removes the flags with which rules compile every pattern anyway.
var defaultFlags = strings.NewReplacer("(?-m:$)", "$", "(?s:", "(?:", "(?-m:", "(?:", "(?s-m:", "(?:")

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
				all = append(all, string(r))
				if len(all) > 10 || !utf8.ValidRune(r) {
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
			var joined []string
			for _, begin := range all {
				for _, end := range more {
					joined = append(joined, begin+end)
				}
			}
			all = joined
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
