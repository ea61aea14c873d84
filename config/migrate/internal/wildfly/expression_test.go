package wildfly

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestExpressionIsSplitOutsideQuotesAndBrackets(t *testing.T) {
	for text, want := range map[string][]string{
		"":                nil,
		" a ;;\tb\r\nc; ": {"a", "b  c"},
		"a(;);b[;];c{;}":  {"a(;)", "b[;]", "c{;}"},
		"a{;};b((;);)":    {"a{;}", "b((;);)"},
		`'(;';"[;";c`:     {`'(;'`, `"[;"`, "c"},
		`'";';b`:          {`'";'`, "b"},
		`'\';';b`:         {`'\';'`, "b"},
		`a\;b`:            {`a\`, "b"},
	} {
		if got := splitExpression(text, ";"); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestCallIsParsed(t *testing.T) {
	type arguments = map[string][]string
	for text, want := range map[string]call{
		"compress":                 {"compress", arguments{}},
		"path-prefix ('/a', /b)":   {"path-prefix", arguments{"": {"/a", "/b"}}},
		`f[a = "1", b={'2,3', 4}]`: {"f", arguments{"a": {"1"}, "b": {"2,3", "4"}}},
		"":                         {},
		"a b":                      {},
		"(a)":                      {},
		"not (a)":                  {},
	} {
		if got := parseCall(text); !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func describeScope(s scope) string {
	if s.isExact {
		return "exactly " + strings.Join(s.prefixes, " ")
	}
	return "within " + strings.Join(s.prefixes, " ")
}

func TestScopeOfPredicate(t *testing.T) {
	for predicate, want := range map[string]string{
		" ":                                     "exactly /",
		"path-prefix(a/)":                       "exactly /a",
		"path-prefix(path={/a, /b})":            "exactly /a /b",
		"path-prefix(/a) or path-prefix(/b)":    "exactly /a /b",
		"path-prefix(/a) and path-prefix(/a)":   "exactly /a",
		"path-prefix(/a) and path-prefix(/a/b)": "exactly /a/b",
		"path-prefix(/a/b) and path-prefix(/a)": "exactly /a/b",
		"path-prefix(/a) and path-prefix(/ab)":  "exactly ",
		"path(/a)":                              "within /a",
		"path(/a) or path-prefix(/b)":           "within /a /b",
		"path-prefix(/a) or path(/b)":           "within /a /b",
		"method(GET) and path-prefix(/a)":       "within /a",
		"path-prefix(/a) and not (secure)":      "within /a",
		"not path-prefix(/a)":                   "within /",
		"path-suffix(/a)":                       "within /",
		"path-prefix()":                         "within /",
		"path-prefix(/a, case-sensitive=false)": "within /",
		"path-prefix(/a*)":                      "within /",
		"path-prefix(/a/../b)":                  "within /",
		"path-prefix(/a) and ${more}":           "within /",
		"path-prefix(/a) and b c":               "within /",
		"path-prefix(/a) and b or":              "within /",
		"path-prefix(/a) and and":               "within /",
	} {
		if got := describeScope(scopeOf(predicate)); got != want {
			t.Errorf("%q: got %q, want %q", predicate, got, want)
		}
	}
}

func TestStatementIsParsed(t *testing.T) {
	for _, c := range []struct{ text, where, handler string }{
		{"compress", "exactly /", "compress"},
		{"path-prefix(/a)->compress", "exactly /a", "compress"},
		{"path-prefix(/a) -> compress else redirect(/b)", "within /", ""},
		{"path-prefix(/a) -> compress -> compress", "within /", ""},
		{"redirect(/b) path-prefix(/a) -> compress", "within /", ""},
		{"", "within /", ""},
	} {
		where, handler := parseStatement(c.text)
		if describeScope(where) != c.where || handler.name != c.handler {
			t.Errorf("%q: got %s and %q, want %s and %q", c.text, describeScope(where), handler.name, c.where, c.handler)
		}
	}
}

func TestHandlerBecomesRestriction(t *testing.T) {
	const unknown = "not converted"
	for handler, want := range map[string]string{ // the status, and the clients that do not receive it
		"response-code(404)":                                             "404",
		"response-code(value=503)":                                       "503",
		"response-code(302)":                                             unknown,
		"response-code(403, other=1)":                                    unknown,
		"other(403)":                                                     unknown,
		"other(acl={'10.0.0.1 allow'})":                                  unknown,
		"ip-access-control({'10.1.*.* allow'})":                          "403 10.1.0.0/16",
		"ip-access-control(acl={'::1 allow'}, failure-status=404)":       "404 ::1/128",
		"ip-access-control(acl={'::1 allow'}, failure-status=200)":       unknown,
		"ip-access-control(acl={'10.0.0.1 deny', '10.0.0.0/31 allow'})":  "403 10.0.0.0/32",
		"ip-access-control(acl={'10.0.0.0/31 allow', '10.0.0.1 deny'})":  "403 10.0.0.0/31",
		"ip-access-control(default-allow=TRUE, acl={'0.0.0.0/1 deny'})":  "403 128.0.0.0/1 ::/0",
		"ip-access-control(default-allow=false, acl={'0.0.0.0/1 deny'})": "403",
		"ip-access-control(default-allow=maybe, acl={'::1 allow'})":      unknown,
		"ip-access-control(default-allow=true)":                          unknown,
		"ip-access-control(acl={'::1 allow'}, other=1)":                  unknown,
		"ip-access-control(acl={'0.0.0.0/0 allow'})":                     unknown,
		"ip-access-control(acl={'10.0.0.300 allow'})":                    unknown,
	} {
		got := unknown
		if r, ok := restrictionOf(parseCall(handler)); ok {
			got = strings.TrimSpace(r.status + " " + strings.Join(r.allowed.Strings(), " "))
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", handler, got, want)
		}
	}
}

func TestOnlyKnownHandlersPassRequestsOn(t *testing.T) {
	for handler, want := range map[string]bool{
		"compress":                           true,
		"set(attribute='%{o,X-A}', value=1)": true,
		"set(attribute='%{i,X-A}', value=1)": false,
		"clear(attribute='%{o,X-A}')":        false,
	} {
		if got := passesRequests(parseCall(handler)); got != want {
			t.Errorf("%s: got %t, want %t", handler, got, want)
		}
	}
}
