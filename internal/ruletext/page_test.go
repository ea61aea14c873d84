package ruletext

import (
	"html"
	"testing"
)

func TestPageExpandsVariables(t *testing.T) {
	v := Values{ClientIP: "192.0.2.7", Scheme: "https", Host: "<b>", RequestID: "01A"}
	escape := func(to []byte, s string) []byte { return append(to, html.EscapeString(s)...) }
	for page, want := range map[string]string{
		"":                                 "",
		"none":                             "none",
		"$client_ip by $scheme":            "192.0.2.7 by https",
		"id $request_id.":                  "id 01A.",
		"$request_id$request_id":           "01A01A",
		"<i>$host</i>":                     "<i>&lt;b&gt;</i>",
		"$$5, $5, $(document), ${host}, $": "$5, $5, $(document), ${host}, $",
		"$$host, $$$scheme":                "$host, $https",
	} {
		if got := string(AppendPage(nil, page, &v, escape)); got != want {
			t.Errorf("%q gives %q, want %q", page, got, want)
		}
		if err := CheckPage(page); err != nil {
			t.Errorf("%q: %v", page, err)
		}
	}
	if got := string(AppendPage(nil, "$host", &v, nil)); got != "<b>" {
		t.Errorf("a text has %q", got)
	}
	for _, page := range []string{"$hosts", "a $Host", "$$ $scheme $_"} {
		if CheckPage(page) == nil {
			t.Errorf("%q has a variable that does not exist", page)
		}
	}
}
