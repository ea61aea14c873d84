package httpd

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file converts a response header that repeats a part of a request header, as for CORS:
//
//	SetEnvIf Origin "^https://(app|admin)\.example$" ORIGIN=$0
//	Header set Access-Control-Allow-Origin %{ORIGIN}e env=ORIGIN

var (
	wholeVariable = regexp.MustCompile(`^%\{(\w+)\}e$`)
	wholeGroup    = regexp.MustCompile(`^\$[0-9]$`)
)

// A headerCapture is the equivalent of such a value.
type headerCapture struct {
	value string // a reference to a group of the match
	when  match
}

// captureOf returns the capture for the value and the options of a Header directive, if they have the form above.
func (s *server) captureOf(h *host, value string, options []string) (c headerCapture, ok bool) {
	found := wholeVariable.FindStringSubmatch(value)
	if found == nil || !slices.Equal(options, []string{"env=" + found[1]}) {
		return c, false
	}
	setters := s.setters[strings.ToLower(found[1])]
	if _, isKnown := s.matchVariables(h, found[1]); !isKnown || len(setters) != 1 {
		return c, false
	}
	d := setters[0].d
	appliesToHost := setters[0].host == h || setters[0].host == s.main
	isPattern := strings.ContainsAny(d.Arg(1), "^$([*+?|") // httpd substitutes nothing after a plain text
	if !source.OneOf(d.Name, "SetEnvIf SetEnvIfNoCase") || !appliesToHost || !isPattern {
		return c, false
	}
	test := condition{variable: "HTTP:" + strings.ToUpper(d.Arg(0)), pattern: d.Arg(1), noCase: d.Is("SetEnvIfNoCase"), captures: true}
	group := assignedValue(d, found[1])
	if group == "$0" {
		test.pattern = "(" + test.pattern + ")"
		group = "$1"
	}
	list, why := s.matchCondition(h, &test)
	testsHeader := why == "" && len(list) == 1 && headerName.MatchString(strings.ToUpper(d.Arg(0)))
	if !testsHeader || !wholeGroup.MatchString(group) {
		return c, false
	}
	return headerCapture{value: "${match_" + group[1:] + "}", when: list[0]}, true
}

// assignedValue returns the text that a directive such as SetEnvIf assigns to a variable.
func assignedValue(d *source.Directive, variable string) (value string) {
	for _, a := range assignmentsOf(d) {
		if name, text, _ := strings.Cut(a, "="); strings.EqualFold(name, variable) {
			value = cmp.Or(text, "1")
		}
	}
	return value
}
