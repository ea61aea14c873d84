package config

import (
	"strings"
	"testing"
)

// cookieItems has an item of each list in which an affinity cookie can be set.
var cookieItems = map[string]string{"applications": "context: /", "workers": "name: a, url: http://h1"}

func TestAffinityCookieIsPrintedUnderItsName(t *testing.T) {
	for list, item := range cookieItems {
		c, err := LoadShared("q.yaml", []byte("shared: {"+list+": [{"+item+", affinity_cookie: A}]}"))
		if err != nil {
			t.Fatal(err)
		}
		var printed strings.Builder
		if err := c.Effective(&printed); err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{string(c.SharedText()), printed.String()} {
			if !strings.Contains(text, "affinity_cookie: A") || strings.Contains(text, "session_cookie") {
				t.Errorf("%s is written as %s", list, text)
			}
		}
	}
}

func TestRemovedSettingsNameTheirRemedy(t *testing.T) {
	const renamed = "session_cookie: A: unknown setting; did you mean affinity_cookie?"
	for shared, want := range map[string]string{
		"applications: [{context: /, session_cookie: A}]":         renamed,
		"workers: [{name: a, url: http://h1, session_cookie: A}]": renamed,
		"recalculation_interval: 5s":                              "recalculation_interval: 5s: unknown setting; delete it",
	} {
		if _, err := LoadShared("q.yaml", []byte("shared: {"+shared+"}")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", shared, err, want)
		}
	}
}

func TestAffinityCookieMustNotBeTheApplications(t *testing.T) {
	_, err := LoadShared("q.yaml", []byte("shared: {applications: [{context: /, affinity_cookie: SID, route_cookie: SID}]}"))
	if err == nil || !strings.Contains(err.Error(), "affinity_cookie: SID: is also the route_cookie") {
		t.Errorf("one name for both cookies: %v", err)
	}
	_, err = LoadShared("q.yaml", []byte("shared: {applications: [{context: /, affinity_cookie: JSESSIONID}]}"))
	if err == nil || !strings.Contains(err.Error(), "affinity_cookie: JSESSIONID: is the applications' session cookie") {
		t.Errorf("the name of the session cookie: %v", err)
	}
	c, err := LoadShared("q.yaml", []byte("shared: {applications: [{context: /, affinity_cookie: AUTH_SESSION_ID}]}"))
	if err != nil {
		t.Fatal(err)
	}
	if len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], "write route_cookie: AUTH_SESSION_ID") {
		t.Errorf("warnings about Keycloak's cookie: %q", c.Warnings)
	}
}

func loadCookieDomain(keys, workers string) (*Config, error) {
	return LoadShared("q.yaml", []byte("shared: {applications: [{context: /, "+keys+"}], workers: ["+workers+"]}"))
}

func TestCookieDomainIsNormalized(t *testing.T) {
	for written, want := range map[string]string{
		"shop.example":   "shop.example",
		".Shop.Example.": "shop.example",
		"bücher.example": "xn--bcher-kva.example",
		"shop.co.uk":     "shop.co.uk",
	} {
		c, err := loadCookieDomain("affinity_cookie: A, affinity_cookie_domain: "+written, "")
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Shared.Applications[0].CookieDomain; got != want {
			t.Errorf("%s: got %s, want %s", written, got, want)
		}
	}
}

func TestBadCookieDomainIsRefused(t *testing.T) {
	for value, reason := range map[string]string{
		"shop.example:443":      "without a scheme, port or path",
		"https://shop.example":  "without a scheme, port or path",
		"shop.example;Secure":   "without a scheme, port or path",
		`shop.example\r\nX-A:b`: "must",
		"shop.example..":        "without a scheme, port or path",
		"*.shop.example":        "always includes its subdomains",
		"10.0.0.1":              "not an IP address",
		"localhost":             "a single label",
		"co.uk":                 "a public suffix",
	} {
		_, err := loadCookieDomain(`affinity_cookie: A, affinity_cookie_domain: "`+value+`"`, "")
		for _, want := range []string{"applications[0].affinity_cookie_domain", value, reason} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", value, err, want)
			}
		}
	}
}

func TestCookieDomainNeedsASuitableCookie(t *testing.T) {
	const worker = "name: a, url: http://h1, affinity_cookie: A"
	for _, c := range []struct{ keys, workers, want string }{
		{"failover: true", "", "requires an affinity cookie"},
		{"failover: true", "{" + worker + "}", ""},
		{"failover: true", "{" + worker + ", contexts: [/other]}", "requires an affinity cookie"},
		{"balancer: x", "{" + worker + ", balancer: y}", "requires an affinity cookie"},
		{"affinity_cookie: __Host-A", "", "cannot apply to __Host-A"},
		{"affinity_cookie: A, hosts: [myshop.example]", "", "contains none of this item's hosts"},
		{"affinity_cookie: A, hosts: [other.example, WWW.shop.example]", "", ""},
		{`affinity_cookie: A, hosts: ["*.example"]`, "", ""},
	} {
		cfg, err := loadCookieDomain("affinity_cookie_domain: shop.example, "+c.keys, c.workers)
		var got string
		if err != nil {
			got = err.Error()
		} else {
			got = strings.Join(cfg.Warnings, "\n")
		}
		if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
