// Package lint finds text in a rule that is valid, but cannot work as it was meant to. Each function returns a
// warning, or "". The checks that compare whole rules are in the package config, which declares the rules.
//
// The findings are warnings, because a pattern that never matches is also a way to disable a rule, and a replica
// must start with the file that an earlier release accepted.
package lint

import (
	"regexp"
	"regexp/syntax"
	"strings"
)

var (
	// delimited matches a pattern in the notation of JavaScript, Perl and sed.
	delimited = regexp.MustCompile(`^/.*/[a-z]*$`)
	// patternSyntax finds text that other proxies treat as a pattern.
	patternSyntax = regexp.MustCompile(`\{[^/{}]*\}|\[[^/\[\]]*\]|\.\+|\$$`)
	// rawTarget finds a percent-escape other than %2F, or the start of a query, in a path_regex.
	rawTarget = regexp.MustCompile(`%(2[0-9A-Ea-e]|[3-9A-Fa-f][0-9A-Fa-f])|\\\?[\w(.]`)
)

// LiteralPath warns about a path that looks like a pattern.
func LiteralPath(path string) string {
	if found := patternSyntax.FindString(path); found != "" {
		return found + " is matched literally; for a pattern, use path_regex"
	}
	return ""
}

// EncodedTarget warns about a path_regex that expects the request target as the client has sent it.
func EncodedTarget(pattern string) string {
	if found := rawTarget.FindString(pattern); found != "" {
		return found + " is unlikely to match, because the pattern sees the decoded path without the query; to test the query, use when"
	}
	return ""
}

// DeadPattern warns if a valid pattern matches nothing, or not what it was probably meant to. If onPath is true,
// the pattern is applied to request paths.
func DeadPattern(text string, onPath bool) string {
	switch quotes := TypographicQuotes(text); {
	case quotes != "", canMatch(text, onPath):
		return quotes
	case delimited.MatchString(text) && !canMatch(text, false):
		return "never matches; write the pattern without enclosing slashes, and start it with (?i) to ignore case"
	case canMatch(text, false):
		return "never matches, because a path starts with /; start the pattern with ^/"
	}
	return `never matches; check for text before ^ or after $, and write \^ or \$ for the character itself`
}

// TypographicQuotes warns if a word processor has replaced the quotation marks around a value, which makes them
// part of it.
func TypographicQuotes(text string) string {
	const quotes = "“”„‘’‚"
	if strings.TrimLeft(text, quotes) == text || strings.TrimRight(text, quotes) == text {
		return ""
	}
	return "is unlikely to match, because typographic quotation marks are part of the value; use ' instead"
}

// canMatch reports whether a valid pattern might match some text, which must start with a slash if
// onPath is true. It searches the pattern's program for a way to a match that respects the beginning
// and the end of the text, and assumes that all other assertions hold.
func canMatch(pattern string, onPath bool) bool {
	tree, err := syntax.Parse(pattern, syntax.Perl|syntax.DotNL)
	if err != nil {
		return false
	}
	program, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return false
	}
	type state struct {
		pc             uint32
		atStart, atEnd bool
	}
	seen := map[state]bool{}
	var reachesMatch func(s state) bool
	reachesMatch = func(s state) bool {
		if seen[s] {
			return false
		}
		seen[s] = true
		i, needsSlash := &program.Inst[s.pc], onPath && s.atStart
		s.pc = i.Out
		switch i.Op {
		case syntax.InstFail:
			return false
		case syntax.InstMatch:
			return !needsSlash || !s.atEnd
		case syntax.InstAlt, syntax.InstAltMatch:
			return reachesMatch(s) || reachesMatch(state{i.Arg, s.atStart, s.atEnd})
		case syntax.InstEmptyWidth:
			if syntax.EmptyOp(i.Arg)&syntax.EmptyBeginText != 0 && !s.atStart {
				return false
			}
			s.atEnd = s.atEnd || syntax.EmptyOp(i.Arg)&syntax.EmptyEndText != 0
		case syntax.InstRune, syntax.InstRune1, syntax.InstRuneAny, syntax.InstRuneAnyNotNL:
			if s.atEnd || (needsSlash && !i.MatchRune('/')) {
				return false
			}
			s.atStart = false
		}
		return reachesMatch(s)
	}
	return reachesMatch(state{pc: uint32(program.Start), atStart: true}) || reachesMatch(state{pc: uint32(program.Start)})
}
