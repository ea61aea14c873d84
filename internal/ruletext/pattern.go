package ruletext

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"regexp/syntax"
	"runtime"
	"strings"
	"sync"
	"unicode/utf8"
	"weak"
)

// Limits of one pattern. Matching takes time proportional to the size of the pattern times the
// length of the input, which the client chooses.
const (
	MaxPatternBytes = 2048
	MaxPatternSize  = 4096
)

// A Pattern is a compiled regular expression of a rule.
type Pattern struct {
	*regexp.Regexp
	Size   int    // the number of instructions, in which a large character class counts several times
	Prefix string // the text with which every matching input starts; "" if the pattern has no ^
}

// dotMatchesAll is the flag with which every pattern is compiled.
const dotMatchesAll = "(?s)"

// String returns the pattern as it was written.
func (p *Pattern) String() string { return strings.TrimPrefix(p.Regexp.String(), dotMatchesAll) }

// compiled maps the text of each pattern that is in use to a weak.Pointer[Pattern], so that
// routing tables share their patterns instead of compiling them again.
var compiled sync.Map

// CompilePattern compiles a regular expression in RE2 syntax. A dot also matches a line feed,
// because otherwise a client could evade ^/admin/.*$ by putting %0A into the path.
func CompilePattern(text string) (*Pattern, error) {
	if known, found := compiled.Load(text); found {
		if p := known.(weak.Pointer[Pattern]).Value(); p != nil {
			return p, nil
		}
	}
	p, err := newPattern(text)
	if err != nil {
		return nil, err
	}
	pointer := weak.Make(p)
	compiled.Store(text, pointer)
	runtime.AddCleanup(p, func(text string) { compiled.CompareAndDelete(text, pointer) }, text)
	return p, nil
}

func newPattern(text string) (*Pattern, error) {
	if len(text) > MaxPatternBytes {
		return nil, fmt.Errorf("must be at most %d bytes long; split the pattern over several rules", MaxPatternBytes)
	}
	tree, err := syntax.Parse(text, syntax.Perl|syntax.DotNL)
	if err != nil {
		return nil, describeSyntaxError(err)
	}
	program, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return nil, describeSyntaxError(err)
	}
	p := &Pattern{Prefix: anchoredPrefix(program)}
	for _, instruction := range program.Inst {
		p.Size += 1 + len(instruction.Rune)/16
	}
	if p.Size > MaxPatternSize {
		return nil, fmt.Errorf("is too complex: it compiles to %d instructions, and the limit is %d; use + or * instead of large repetition counts", p.Size, MaxPatternSize)
	}
	if p.Regexp, err = regexp.Compile(dotMatchesAll + text); err != nil {
		return nil, describeSyntaxError(err)
	}
	return p, nil
}

// backtrackingSyntax matches the start of a lookaround or backreference, which RE2 lacks.
var backtrackingSyntax = regexp.MustCompile(`^(\(\?<?[=!]|\\[1-9])`)

func describeSyntaxError(err error) error {
	detail, advice := err.Error(), ""
	if e, ok := errors.AsType[*syntax.Error](err); ok {
		detail = e.Code.String()
		quotesWholePattern := e.Code == syntax.ErrMissingParen || e.Code == syntax.ErrUnexpectedParen || e.Code == syntax.ErrMissingBracket
		if !quotesWholePattern { // a pattern can have a secret
			detail += ": " + e.Expr
		}
		if backtrackingSyntax.MatchString(e.Expr) {
			advice = "; RE2 has no lookarounds or backreferences, so exclude requests with a `when` condition that has not: true"
		}
	}
	return fmt.Errorf("must be a regular expression in RE2 syntax (%s)%s", detail, advice)
}

// anchoredPrefix returns the case-sensitive literal text that follows a leading ^.
func anchoredPrefix(program *syntax.Prog) string {
	var prefix []rune
	anchored := false
	for i := &program.Inst[program.Start]; ; i = &program.Inst[i.Out] {
		switch {
		case i.Op == syntax.InstNop || i.Op == syntax.InstCapture:
		case i.Op == syntax.InstEmptyWidth && syntax.EmptyOp(i.Arg) == syntax.EmptyBeginText:
			anchored = true
		case i.Op == syntax.InstRune1 && anchored && i.Rune[0] != utf8.RuneError: // RuneError also matches invalid UTF-8
			prefix = append(prefix, i.Rune[0])
		default:
			return string(prefix)
		}
	}
}

// IsHostPattern reports whether an item of `hosts` has wildcards other than those of "*" and
// "*.DOMAIN", which have their own meaning.
func IsHostPattern(host string) bool {
	return host != "*" && strings.ContainsAny(strings.TrimPrefix(host, "*."), "*?")
}

// MatchHost reports whether host matches a host pattern, in which * stands for any characters,
// including dots, and ? for one character. Both arguments must be in lower case.
func MatchHost(pattern, host string) bool {
	matched, _ := path.Match(pattern, host) // a host has no slash, and a valid pattern no other operator
	return matched
}

// SampleHost returns a host name that a host pattern matches.
func SampleHost(pattern string) string {
	return strings.NewReplacer("*", "a", "?", "a").Replace(pattern)
}
