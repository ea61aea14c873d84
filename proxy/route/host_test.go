package route

import (
	"strings"
	"testing"
)

func TestHostIsNormalized(t *testing.T) {
	for host, want := range map[string]string{
		"":                         "",
		".":                        "",
		"localhost":                "localhost",
		"LocalHost:8080":           "localhost",
		"www.example.com.":         "www.example.com",
		"www.example.com.:443":     "www.example.com",
		"[::1]":                    "::1",
		"[FE80:0:0:0:0:0:0:1]:443": "fe80::1",
		"10.0.0.1:80":              "10.0.0.1",
	} {
		if got, _ := normalizeHost(host, nil); got != want {
			t.Errorf("hostOf(%q) = %q, want %q", host, got, want)
		}
	}
}

func TestAliasIsNormalized(t *testing.T) {
	for name, want := range map[string]string{
		"":                      "",
		"*":                     "*",
		"Shop.Example":          "shop.example",
		"shop.example.":         "shop.example",
		"shop.example:8443":     "shop.example",
		"*.Tenants.Example.":    ".tenants.example",
		"*.tenants.example:80":  ".tenants.example",
		"10.0.0.1:80":           "10.0.0.1",
		"::1":                   "::1",
		"[::1]":                 "::1",
		"[FE80:0::1]:8443":      "fe80::1",
		"FE80:0:0:0:0:0:0:1":    "fe80::1",
		"B\u00fccher.example":   "xn--bcher-kva.example",
		"*.b\u00fccher.example": "." + "xn--bcher-kva.example",
		"xn--bcher-kva.example": "xn--bcher-kva.example",
		"my_host":               "my_host",
	} {
		if got := normalizeAlias(name); got != want {
			t.Errorf("nameOf(%q) = %q, want %q", name, got, want)
		}
	}
}

// A host with thousands of dots does not cause one lookup per dot.
func TestOverlongHostSkipsWildcardLookup(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "*.example", 100, "/")
	for host, want := range map[string]bool{
		strings.Repeat("a.", 120) + "example":  true,
		strings.Repeat("a.", 4000) + "example": false,
	} {
		if _, known := w.table.aliasForHost(host); known != want {
			t.Errorf("a host of %d bytes: %t", len(host), known)
		}
	}
}
