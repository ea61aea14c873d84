package config

import (
	"regexp"
	"regexp/syntax"
	"strings"
)

// The findings in this file are warnings, because a pattern that never matches is also a way to
// disable a rule, and a replica must start with the file that an earlier release accepted.

// delimited matches a pattern in the notation of JavaScript, Perl and sed.
var delimited = regexp.MustCompile(`^/.*/[a-z]*$`)

// warnOfDeadPattern warns if the valid pattern at path matches nothing, or not what it was probably
// meant to. If onPath is true, the pattern is applied to request paths.
func (l *loader) warnOfDeadPattern(path, text string, onPath bool) {
	switch {
	case l.warnOfTypographicQuotes(path, text), canMatch(text, onPath):
	case delimited.MatchString(text) && !canMatch(text, false):
		l.warn(path, "never matches; write the pattern without enclosing slashes, and start it with (?i) to ignore case")
	case canMatch(text, false):
		l.warn(path, "never matches, because a path starts with /; start the pattern with ^/")
	default:
		l.warn(path, `never matches; check for text before ^ or after $, and write \^ or \$ for the character itself`)
	}
}

// warnOfTypographicQuotes warns, and returns true, if a word processor has replaced the quotation
// marks around a value, which makes them part of it.
func (l *loader) warnOfTypographicQuotes(path, text string) bool {
	const quotes = "“”„‘’‚"
	quoted := strings.TrimLeft(text, quotes) != text && strings.TrimRight(text, quotes) != text
	if quoted {
		l.warn(path, "is unlikely to match, because typographic quotation marks are part of the value; use ' instead")
	}
	return quoted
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
