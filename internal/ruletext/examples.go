package ruletext

import (
	"regexp/syntax"
	"strings"
)

// Examples returns a few strings that match a regular expression, apart from its assertions. It returns nil if the
// expression is invalid.
func Examples(pattern string) []string {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil
	}
	return expandRegexp(re)
}

func expandRegexp(re *syntax.Regexp) (all []string) {
	const maxExamples = 12
	switch re.Op {
	case syntax.OpLiteral:
		if re.Flags&syntax.FoldCase != 0 {
			return []string{strings.ToLower(string(re.Rune))}
		}
		return []string{string(re.Rune)}
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return []string{"x"}
	case syntax.OpCharClass:
		for _, c := range "x1abcdefghijklmnopqrstuvwyzX0-_/" + string(re.Rune) {
			for i := 0; i < len(re.Rune); i += 2 {
				if re.Rune[i] <= c && c <= re.Rune[i+1] {
					return []string{string(c)}
				}
			}
		}
	case syntax.OpQuest:
		all = append(expandRegexp(re.Sub[0]), "")
	case syntax.OpCapture, syntax.OpStar, syntax.OpPlus, syntax.OpRepeat, syntax.OpAlternate:
		for _, sub := range re.Sub {
			for _, s := range expandRegexp(sub) {
				all = append(all, strings.Repeat(s, max(1, re.Min)))
			}
		}
	default: // a concatenation, or an assertion, which has no subexpressions
		all = []string{""}
		for _, sub := range re.Sub {
			var longer []string
			for _, tail := range expandRegexp(sub) {
				for _, head := range all {
					longer = append(longer, head+tail)
				}
			}
			all = longer[:min(len(longer), maxExamples)]
		}
	}
	return all[:min(len(all), maxExamples)]
}
