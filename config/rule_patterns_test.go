package config

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func rulesText(rules ...string) string {
	return "shared:\n  rules:\n    - {" + strings.Join(rules, "}\n    - {") + "}\n"
}

func loadRuleLines(t *testing.T, rules ...string) *Config {
	t.Helper()
	c, err := LoadShared("q.yaml", []byte(rulesText(rules...)))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestPatternRulesSurvivePrinting(t *testing.T) {
	c := loadRuleLines(t,
		`hosts: ["www.*", "shop-?.example.org"], path_regex: '^/old/(.*)\.do$', rewrite_path: '/new/${lang}/$1', rewrite_query: 'lang=${lang}&$query',
		when: [{header: X-A, equals: auto, not: true}, {header: Accept, regex: '^[*]$'}, {cookie: beta}, {query: lang, regex: '^(?P<lang>de|fr)$'}]`,
		`path_prefix: /a, rewrite_query: ""`,
		`when: [{field: host, regex: '^www\.(?P<site>.+)$'}], action: redirect, to: '$scheme://${site}/', keep_path: true`)
	if query := c.Shared.Rules[1].RewriteQuery; !query.Given || len(c.Warnings) > 0 {
		t.Errorf("rewrite_query is %+v; warnings: %q", query, c.Warnings)
	}
	var b bytes.Buffer
	if err := c.Effective(&b); err != nil {
		t.Fatal(err)
	}
	if again, err := LoadShared("again.yaml", b.Bytes()); err != nil || !reflect.DeepEqual(again.Shared.Rules, c.Shared.Rules) {
		t.Errorf("the rules differ after printing (%v):\n%s", err, &b)
	}
}

func TestPatternErrors(t *testing.T) {
	for rule, want := range map[string]string{
		`path_regex: '(', action: reject`:                                         "path_regex: (: must be a regular expression in RE2 syntax",
		`path_regex: '', action: reject`:                                          "must not be empty",
		`path_regex: '^old/', action: reject`:                                     "never matches",
		`path_regex: a`:                                                           "the rule has no effect",
		`hosts: ["www.*:80"], action: reject`:                                     "a pattern such as www.*",
		`when: [], action: reject`:                                                "must not be empty",
		`when: [{equals: a}], action: reject`:                                     "exactly one of header, cookie, query and field",
		`when: [{header: a, cookie: b}], action: reject`:                          "exactly one of",
		`when: [{header: "a b"}], action: reject`:                                 "must be a header name",
		`when: [{cookie: a=b}], action: reject`:                                   "must be a cookie name",
		`when: [{header: a, equals: ""}], action: reject`:                         "use regex: '^$'",
		`when: [{header: a, equals: b, regex: c}], action: reject`:                "cannot be combined with equals",
		`when: [{field: host}], action: reject`:                                   "requires equals or regex",
		`when: [{field: host, equals: A.example}], action: reject`:                "must be in lower case",
		`when: [{query: a, regex: '[', not: true}], action: reject`:               "when[0].regex",
		`when: [{header: X-Api-Key, equals: "*"}], action: route`:                 "restore the secret",
		`when: [{field: registered_balancer, equals: A}], action: reject`:         "the names of balancers are converted to lower case",
		`path_prefix: /a, replace_prefix: "/b;token=*"`:                           maskedSecret,
		`rewrite_path: /$1`:                                                       "$1 requires path_regex",
		`rewrite_path: new`:                                                       "must be a path that starts with /",
		`rewrite_path: "/a?b"`:                                                    "rewrite_query",
		`rewrite_path: /a/../b`:                                                   "dot segments",
		`rewrite_path: /a%20b`:                                                    "without percent-encoding",
		`rewrite_path: /a, replace_prefix: /b`:                                    "cannot be combined with replace_prefix",
		`rewrite_query: "a b"`:                                                    "percent-encoded query string",
		`rewrite_query: "?a"`:                                                     "without a leading ?",
		`path_regex: (.*), action: redirect, to: "https://$1/"`:                   "any site",
		`path_regex: (.*), action: redirect, to: "a/$1"`:                          "must be a URL or a path",
		`path_regex: (.*), action: redirect, to: "/../$1"`:                        "dot segments",
		`action: redirect, to: /größe`:                                            "non-ASCII characters: write /gr%C3%B6%C3%9Fe",
		`action: redirect, to: "https://bücher.example:8443/a b"`:                 "write https://xn--bcher-kva.example:8443/a%20b",
		`path_regex: (.*), action: redirect, to: "/größe/$1"`:                     "write /gr%C3%B6%C3%9Fe/$1",
		`action: redirect, to: größe`:                                             "must be a URL or a path",
		`action: redirect, to: "$1"`:                                              "must be a URL or a path",
		`when: [{query: a, regex: "(?P<a>.)", not: true}], rewrite_path: "/${a}"`: "without not: true",
	} {
		if _, err := LoadShared("q.yaml", []byte(rulesText(rule))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", rule, err, want)
		}
	}
}

func TestTotalPatternSizeIsLimited(t *testing.T) {
	rules := make([]string, 300)
	for i := range rules {
		rules[i] = "path_regex: '[a-z]{1,999}', action: reject"
	}
	if _, err := LoadShared("q.yaml", []byte(rulesText(rules...))); err == nil || strings.Count(err.Error(), "exceed the limit of 500000") != 1 {
		t.Errorf("got %v, want one error about the total size", err)
	}
}

func TestPatternWarningsAndNotes(t *testing.T) {
	const reject, allow = ", action: reject", ", allow_clients: [all]"
	for _, c := range []struct {
		rules         []string
		warning, note string
	}{
		{[]string{"path_regex: a" + allow}, "", ""},
		{[]string{"path_regex: a" + allow, "path_prefix: /a" + allow}, "", "shared.rules[0]: patterns or conditions prevent a complete check for later rules"},
		{[]string{"when: [{cookie: a}]" + allow, "path_prefix: /a" + allow}, "", "shadowed"},
		{[]string{"when: [{cookie: a}]" + allow, "when: [{query: b}, {cookie: a}]" + allow}, "has no effect", "shadowed"},
		{[]string{"path_regex: a$" + allow, "path: /a" + allow}, "has no effect", "shadowed"},
		{[]string{"path_prefix: /a" + allow, "path_regex: ^/a/.*x" + allow}, "has no effect", ""},
		{[]string{"path_prefix: /a" + allow, "path_regex: ^/a" + allow}, "", ""},
		{[]string{"hosts: [www.*]" + allow, "hosts: [www.a.example]" + allow}, "has no effect", "shadowed"},
		{[]string{"hosts: [www.*], action: route", "hosts: ['*.example']" + reject + allow}, "", "shadowed"},
		{[]string{"path_prefix: /a, replace_prefix: /b", "path: /a, rewrite_path: /c"}, "rewrite_path: /c: has no effect", ""},
		{[]string{"path_regex: ^/old, action: redirect, to: /older"}, "redirect loop", ""},
		{[]string{"path_regex: ^/old, action: redirect, to: /new"}, "", ""},
		{[]string{"path_regex: (.*), action: redirect, to: /a$1"}, "", "redirect loops"},
		{[]string{"when: [{cookie: a, not: true}], action: redirect, to: /login"}, "", "redirect loops"},
		{[]string{"path_regex: a" + reject}, "", "bypass the restriction"},
	} {
		loaded := loadRuleLines(t, c.rules...)
		for _, x := range []struct {
			got  []string
			want string
		}{{loaded.Warnings, c.warning}, {loaded.Notes, c.note}} {
			if (len(x.got) == 0) != (x.want == "") || !strings.Contains(fmt.Sprint(x.got), x.want) {
				t.Errorf("%q: got %q, want %q", c.rules, x.got, x.want)
			}
		}
	}
}
