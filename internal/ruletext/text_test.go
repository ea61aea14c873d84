package ruletext

import (
	"strings"
	"testing"
)

var values = Values{ClientIP: "192.0.2.7", Scheme: "https", Host: "shop.example", RequestID: "01A"}

func TestTextExpandsVariables(t *testing.T) {
	for text, want := range map[string]string{
		"":                                 "",
		"plain":                            "plain",
		"$client_ip":                       "192.0.2.7",
		"$scheme://$host/?id=$request_id.": "https://shop.example/?id=01A.",
		"$$5, $$host, $$$host$$":           "$5, $host, $shop.example$",
		"no $hosts":                        "error: unknown variable $hosts:",
		"no $Host":                         "error: unknown variable $Host:",
		"5 $":                              "error: unknown variable $:",
		"$ 5":                              "error: unknown variable $:",
		"${host}":                          "error: unknown variable $:",
	} {
		x, err := Parse(text)
		if err != nil {
			if !strings.HasPrefix("error: "+err.Error(), want) || !strings.HasPrefix(want, "error") {
				t.Errorf("%q: %v, want %q", text, err, want)
			}
			continue
		}
		if got := string(x.Append([]byte("> "), &values)); got != "> "+want || x.String(&values) != want {
			t.Errorf("%q: %q and %q, want %q", text, got, x.String(&values), want)
		}
	}
}

func TestProtectedHeadersAreRejected(t *testing.T) {
	for _, name := range []string{"X-Real-IP", "Authorization", "X-Request-Id", "X-Forwarded-Proto", "SM_USER", "Cookie", "Server"} {
		for _, change := range []string{Set, Add, Remove} {
			if err := CheckRequestHeader(change, name); err != nil {
				t.Error(err)
			}
		}
	}
	for _, name := range []string{"", "a b", "a:b", "é", "content-length", "CONNECTION", "te", "quorate-passed"} {
		if CheckRequestHeader(Set, name) == nil || CheckResponseHeader(Set, name) == nil {
			t.Errorf("%q may be set", name)
		}
	}
	if CheckRequestHeader(Set, "host") != nil || CheckRequestHeader(Add, "host") == nil || CheckRequestHeader(Remove, "Host") == nil {
		t.Error("Host can be set, and nothing else")
	}
}

func TestProtectedHeadersAreRejectedWithUnderscores(t *testing.T) {
	for _, name := range []string{"Content_Length", "transfer_encoding", "Quorate_Passed"} {
		for _, change := range []string{Set, Add, Remove} {
			if CheckRequestHeader(change, name) == nil || CheckResponseHeader(change, name) == nil {
				t.Errorf("%s accepts %s", change, name)
			}
		}
	}
}

func TestParseValueRejectsControlCharacters(t *testing.T) {
	if x, err := Patterns(nil).ParseValue(" max-age=1\t"); err != nil || x.String(&values) != "max-age=1" {
		t.Error(x, err)
	}
	for _, bad := range []string{"a\r\nB: c", "a\nb", "a\x00", "$no"} {
		if x, err := Patterns(nil).ParseValue(bad); err == nil {
			t.Errorf("%q: %v", bad, x)
		}
	}
}
