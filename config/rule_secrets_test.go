package config

import (
	"strings"
	"testing"
)

func TestMaskedSecretsCannotBeApplied(t *testing.T) {
	for rule, key := range map[string]string{
		`request_headers: {set: {Authorization: "*"}}`:                          "request_headers.set.Authorization",
		`request_headers: {add: {X-Api-Key: "*"}}`:                              "request_headers.add.X-Api-Key",
		`request_headers: {edit: [{name: Cookie, regex: a, replacement: "*"}]}`: "request_headers.edit[0].replacement",
		`ajp_attributes: {app.token: "*"}`:                                      "ajp_attributes.app.token",
		`rewrite_query: "a=1&api_key=*&$query"`:                                 "rewrite_query",
		`auth: {type: forward, url: "http://a/?token=*"}`:                       "auth.url",
	} {
		text, key := []byte(rulesText(rule)), "shared.rules[0]."+key
		if _, err := LoadSent("body", text); err == nil || !strings.Contains(err.Error(), key) || !strings.Contains(err.Error(), maskedSecret) {
			t.Errorf("%s: got %v, want an error for %s", rule, err, key)
		}
		if c, err := LoadShared("q.yaml", text); err != nil || len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], maskedSecret) {
			t.Errorf("%s: want only a warning for a file, got the error %v", rule, err)
		}
	}
	const unmasked = `request_headers: {set: {Accept: "*", X-Api-Key: "a*"}}, response_headers: {set: {X-Auth: "*"}}, rewrite_query: "q=*"`
	if _, err := LoadSent("body", []byte(rulesText(unmasked))); err != nil {
		t.Error(err)
	}
}

func TestAsteriskThatReleasesAcceptedCausesOnlyAWarning(t *testing.T) {
	for _, rule := range []string{
		`when: [{query: sig, equals: "*"}], action: reject`,
		`when: [{field: query, equals: "t%6Fken=*"}], action: reject`,
		`when: [{field: query, regex: 'key=hush&sig=\*'}], action: reject`,
		`request_headers: {set: {X-Pwd: "*"}}`,
		`request_headers: {edit: [{name: X-Sig, regex: a, replacement: "*"}]}`,
		`rewrite_query: "a=1;pwd=*"`,
		`auth: {type: forward, url: "http://a/b;token=*/c"}`,
	} {
		for _, load := range []func(string, []byte) (*Config, error){LoadShared, LoadSent} {
			c, err := load("q.yaml", []byte(rulesText(rule)))
			if err != nil {
				t.Fatalf("%s: %v", rule, err)
			}
			if err := c.CheckChange(false); err != nil || len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], "literal *") {
				t.Errorf("%s: got %v and the warnings %q", rule, err, c.Warnings)
			}
		}
	}
}

func TestAsteriskInQueryPatternIsAMaskOnlyInASecret(t *testing.T) {
	for pattern, isMask := range map[string]bool{
		`(^|&)token=\*(&|$)`:     true,
		`^q=\*&key=(?P<k>\*)$`:   true,
		`^author=[^&]+&q=\*$`:    false,
		`^api_key=hush&fl=\*:\*`: false,
	} {
		_, err := LoadSent("body", []byte(rulesText("when: [{field: query, regex: '"+pattern+"'}], action: reject")))
		if (err != nil) != isMask || (isMask && !strings.Contains(err.Error(), maskedSecret)) {
			t.Errorf("%s: got %v", pattern, err)
		}
	}
}

func TestEncodedPathRegexCausesWarning(t *testing.T) {
	for pattern, want := range map[string]string{
		`^/a%20b`: "%20", `^/a\?x=1`: `\?`, `^/a%2[Ff]b`: "", `^/a%2Fb`: "", `^/ab?c`: "", `^/a[^\?]`: "",
	} {
		c := loadRuleLines(t, "path_regex: '"+pattern+"', action: reject")
		if got := strings.Join(c.Warnings, ""); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: warning %q, want one about %q", pattern, got, want)
		}
	}
}
