package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestWarningsAboutValuesThatCannotWorkAsMeant(t *testing.T) {
	const allow, files = ", allow_clients: [10.0.0.0/8]", "action: files, root: /srv, "
	for rule, want := range map[string]string{
		"path_regex: ‘^/admin’" + allow:                      "typographic quotation marks",
		"path_regex: “/admin”" + allow:                       "typographic quotation marks",
		"when: [{cookie: a, equals: „1“}]" + allow:           "typographic quotation marks",
		`path_regex: '/^\/admin$/i'` + allow:                 "without enclosing slashes",
		`when: [{header: A, regex: '/^bot/'}]` + allow:       "without enclosing slashes",
		`path_regex: '~^/admin'` + allow:                     "text before ^ or after $",
		`path_regex: '/a$b'` + allow:                         "text before ^ or after $",
		`path_regex: '(?i)^(admin|manager)/'` + allow:        "a path starts with /",
		`path_regex: '^$'` + allow:                           "a path starts with /",
		`when: [{field: path, regex: '^admin'}]` + allow:     "a path starts with /",
		`request_headers: {edit: [{name: A, regex: 'a^b'}]}`: "never matches",
		`path_regex: '(^|/)admin($|/)'` + allow:              "",
		`path_regex: '.*^/admin$.*'` + allow:                 "",
		`path_regex: '/admin/'` + allow:                      "",
		`path_regex: '^'` + allow:                            "",
		`when: [{header: A, regex: '^$'}]` + allow:           "",

		files + "index: index.html index.htm":                 "cannot list alternatives",
		files + "index: 'index.html,index.htm'":               "cannot list alternatives",
		files + "fallback: /index.html =404":                  "cannot list alternatives",
		files + "index: start page.html":                      "",
		"auth: {type: forward, url: 'http://a/check?u=$uri'}": "$uri is sent literally",
	} {
		got := loadRuleLines(t, rule).Warnings
		if (len(got) == 0) != (want == "") || !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%s: got %q, want %q", rule, got, want)
		}
	}
}

func TestErrorForAnUnencodedCheckPathShowsTheEncoding(t *testing.T) {
	if got := checkText("check_path", "/prüfen?a=b c"); !strings.HasSuffix(got, "write /pr%C3%BCfen?a=b%20c") {
		t.Errorf("got %q", got)
	}
}
