package ruletext

import (
	"encoding/json"
	"strings"
	"testing"
)

// sameValue gives every reference the same value.
type sameValue string

func (v sameValue) FileValue(string) string     { return "" }
func (v sameValue) ClientSubject() string       { return "CN=" + string(v) }
func (v sameValue) ReferenceValue(*Part) string { return string(v) }

func onePathGroup(t testing.TB) Patterns {
	p, err := CompilePattern("^/(?P<page>.*)")
	if err != nil {
		t.Fatal(err)
	}
	return Patterns{{Pattern: p, Source: FromPath}}
}

func TestTextHasCapturesAndValuesOfTheRequest(t *testing.T) {
	v := Values{Host: "shop.example", Source: sameValue("v")}
	for text, want := range map[string]string{
		"$1x ${page} $query $request_uri": "vx v v v",
		"$client_subject at $host":        "CN=v at shop.example",
		"$$1 $${page} {a}":                "$1 ${page} {a}",
		"$2":                              "error: $2: path_regex has no group 2",
		"${other}":                        "error: ${other}: neither path_regex",
		"$request_url":                    "error: unknown variable $request_url",
		"5$":                              "error: unknown variable $:",
		strings.Repeat("$1", 33):          "error: must contain at most 32",
	} {
		parsed, err := onePathGroup(t).ParseText(text)
		got := parsed.String(&v)
		if err != nil {
			got = "error: " + err.Error()
		}
		if got != want && (err == nil || !strings.HasPrefix(got, want)) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestBodyEscapesValuesForItsType(t *testing.T) {
	const refused = "refused"
	v := Values{Host: "a'b", Source: sameValue("\"<a>\n")}
	for _, c := range []struct{ body, contentType, wantType, want string }{
		{"", "", "", ""},
		{"$1", "", "text/plain; charset=utf-8", "\"<a>\n"},
		{`{"a":"$1"}`, "Application/JSON", "Application/JSON", `{"a":"\"\u003ca\u003e\n"}`},
		{`"$1"`, "application/problem+json", "application/problem+json", `"\"\u003ca\u003e\n"`},
		{" <p>$host", "", "text/html; charset=utf-8", " <p>a&#39;b"},
		{"<p>$1", "", "", refused},
		{"<p>$client_subject", "", "", refused},
		{"$request_uri", "image/svg+xml", "", refused},
		{"$query", "text/javascript", "", refused},
		{"$1", "text/plain; a=b, text/html", "", refused}, // browsers take the last type
	} {
		b, err := onePathGroup(t).ParseBody(c.body, c.contentType)
		if (err != nil) != (c.want == refused) {
			t.Errorf("%+v: %v", c, err)
		} else if err == nil && (b.Expand(&v) != c.want || b.ContentType != c.wantType) {
			t.Errorf("%+v: got %q as %q", c, b.Expand(&v), b.ContentType)
		}
	}
}

func FuzzBody(f *testing.F) {
	f.Add("a $1 ${page} $$ $request_uri $client_subject", `"},<script>`)
	f.Add("${", "\xff\n")
	patterns := onePathGroup(f)
	f.Fuzz(func(t *testing.T, body, value string) {
		b, err := patterns.ParseBody(body, "application/json")
		if err != nil {
			return
		}
		quote := func(value string) []byte { return []byte(`"` + b.Expand(&Values{Source: sameValue(value)}) + `"`) }
		if strings.Contains(body, `\`) || !json.Valid(quote("")) {
			return // the operator's own text is not the contents of a string
		}
		if got := quote(value); !json.Valid(got) || strings.Count(string(got), "<") != strings.Count(string(quote("")), "<") {
			t.Errorf("the value has left its string: %s", got)
		}
	})
}
