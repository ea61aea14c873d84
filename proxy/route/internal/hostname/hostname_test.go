package hostname

import "testing"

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
		if got, _ := Normalize(host, nil); got != want {
			t.Errorf("Normalize(%q) = %q, want %q", host, got, want)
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
		if got := NormalizeAlias(name); got != want {
			t.Errorf("NormalizeAlias(%q) = %q, want %q", name, got, want)
		}
	}
}
