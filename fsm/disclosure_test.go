package fsm

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestNoValuesMasksEveryLiteralWhateverItsName(t *testing.T) {
	headers := []Header{{"X-Code", "hush"}, {"X-Backend", "https://me:hush@$host/"}}
	settings := DefaultSettings()
	settings.Rules = []Rule{{
		To:             "https://me:hush@a.example/x;code=hush?code=hush#code=hush",
		RewritePath:    "/x;code=hush",
		RewriteQuery:   new("code=${1}hush&c=hush"),
		Auth:           Auth{URL: "http://sso/?code=hush", SignInURL: "/in?code=hush"},
		AJPAttributes:  headers,
		RequestHeaders: HeaderChanges{Set: headers, Add: headers, Edit: []HeaderEdit{{Name: "X-Code", Regex: "hush", Replacement: "hush"}}},
		When: []Condition{
			{Header: "X-Code", Equals: "hush"}, {Cookie: "c", Regex: "^hush$"}, {Query: "q", Regex: "(?P<id>a|hush)"},
			{Field: "query", Equals: "hush"}, {Field: "query", Regex: "hush"},
		},
	}}
	settings.Applications = []Application{{HealthCheck: HealthCheck{Path: "/health?code=hush&hush", Headers: headers}}}

	masked := NoValues.Settings(&settings)
	if text, _ := json.Marshal(masked); strings.Contains(string(text), "hush") {
		t.Errorf("a value is visible in %s", text)
	}
	if got := masked.Rules[0].When[2].Regex; got != `\*(?P<id>)` {
		t.Errorf("the pattern with a named group is %s", got)
	}
	if NoValues.Settings(masked) != masked {
		t.Error("masking again changes the settings")
	}
	if got := OrdinaryValues.Settings(&settings).Rules[0].RequestHeaders.Set[0].Value; got != "hush" {
		t.Errorf("an ordinary value is %q", got)
	}
}

func TestNoValuesKeepsWhatCannotBeASecret(t *testing.T) {
	settings := DefaultSettings()
	settings.Rules = []Rule{{
		PathRegex:       "^/a/(.*)",
		To:              "/b?id=$1&debug=true",
		RequestHeaders:  HeaderChanges{Set: []Header{{"X-Origin", "$scheme://$host"}}},
		ResponseHeaders: HeaderChanges{Set: []Header{{"Cache-Control", "no-store"}}},
		When: []Condition{
			{Header: "X-Beta"}, {Cookie: "beta", Equals: "1"},
			{Field: "host", Regex: "^www"}, {Field: registeredBalancerField, Equals: "shop"},
		},
	}}
	if masked := NoValues.Settings(&settings); masked != &settings {
		t.Errorf("got %+v", masked.Rules)
	}
}

func TestMaskLikeKeepsTheParametersOfTheRequest(t *testing.T) {
	for template, want := range map[string]string{
		"/find?code=*&$query": "/find?code=*&keyword=shoes",
		"/find?$1=*":          "/find?code=*&keyword=*",
	} {
		if got := MaskLike("/find?code=hush&keyword=shoes", template); got != want {
			t.Errorf("%s: got %s, want %s", template, got, want)
		}
	}
}
