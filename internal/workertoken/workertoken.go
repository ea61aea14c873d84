// Package workertoken parses the lines of mcmp.tokens_file.
package workertoken

import (
	"errors"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/quorate/quorate/fsm"
)

const (
	bindingKey    = "balancer"
	bindingPrefix = bindingKey + "="
)

// A Line is "TOKEN" or "TOKEN balancer=NAME".
type Line struct {
	Token    string
	Balancer string // in lower case; empty for a plain token
}

// Parse parses a line that is not a comment. Errors contain no part of it.
//
// Unless its second word starts with "balancer" in any case, the whole line is a plain token. Files from before
// bindings can have lines such as "TOKEN revoked", which match no request and must not start to.
func Parse(text string) (Line, error) {
	words := strings.FieldsFunc(text, isBlank)
	if len(words) < 2 || !strings.HasPrefix(fsm.Lower(words[1]), bindingKey) {
		return Line{Token: text}, nil
	}
	line := Line{Token: words[0], Balancer: fsm.Lower(strings.TrimPrefix(words[1], bindingPrefix))}
	switch {
	case len(words) > 2 || !strings.HasPrefix(words[1], bindingPrefix) || !IsBalancerName(line.Balancer):
		return Line{}, errors.New("must be TOKEN balancer=NAME, with one unquoted name and no space around =; use another line for each further balancer or comment")
	case !line.CanMatch():
		return Line{}, errors.New("the token must not contain / or ?")
	}
	return line, nil
}

// CanMatch reports whether the token is free of the characters that end a path segment.
func (l Line) CanMatch() bool { return !strings.ContainsAny(l.Token, " \t/?") }

// Text returns the canonical form of the line, which includes the secret.
func (l Line) Text() string {
	if l.Balancer == "" {
		return l.Token
	}
	return l.Token + " " + bindingPrefix + l.Balancer
}

func isBlank(r rune) bool { return r == ' ' || r == '\t' }

// BalancerNameRule describes the names that IsBalancerName accepts, for error messages.
const BalancerNameRule = `must be one word of at most 1024 bytes, without commas, quotes, backslashes, < or >`

// IsBalancerName reports whether a CONFIG can register the name unchanged, and a file of tokens can list it.
func IsBalancerName(name string) bool {
	hasForbidden := strings.ContainsAny(name, ` ,<>"'\`) || strings.ContainsFunc(name, unicode.IsControl)
	return name != "" && len(name) <= fsm.MaxBalancer && utf8.ValidString(name) && !hasForbidden
}
