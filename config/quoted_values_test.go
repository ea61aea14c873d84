package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestErrorsQuoteNoValueThatCanBeASecret(t *testing.T) {
	for rule, want := range map[string]string{
		`{request_headers: {set: {X-Code: "hush$nothing"}}}`:             "X-Code",
		`{ajp_attributes: {code: "hush$nothing"}}`:                       "ajp_attributes",
		`{when: [{header: X-Code, regex: "(hush"}], action: reject}`:     "regex",
		`{auth: {type: forward, url: "ftp://me:hush@sso/in?code=hush"}}`: "ftp://*@sso/in?code=*",
		`{action: reject, status: many}`:                                 "many",
	} {
		_, err := LoadSent("request", []byte("shared: {rules: ["+rule+"]}"))
		if got := fmt.Sprint(err); strings.Contains(got, "hush") || !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", rule, got, want)
		}
	}
}
