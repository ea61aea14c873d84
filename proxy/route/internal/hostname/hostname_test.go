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

func TestOnlyARewrittenHostIsAppendedToScratch(t *testing.T) {
	for host, want := range map[string]string{"a.example:80": "X", "a-1.example": "X", "A-1.example": "Xa-1.example", "[0::1]": "X::1"} {
		if _, got := Normalize(host, []byte("X")); string(got) != want {
			t.Errorf("%s: got %q, want %q", host, got, want)
		}
	}
}

func TestWildcardIsDisplayedWithItsStar(t *testing.T) {
	for name, want := range map[string]string{".example": "*.example", "a.example": "a.example"} {
		if got := Display(name); got != want {
			t.Errorf("Display(%q) = %q, want %q", name, got, want)
		}
	}
}

func TestHostMatchesExactlyOrByWildcard(t *testing.T) {
	names := []string{"a.example", ".b.example"}
	for host, want := range map[string]bool{"a.example": true, "www.a.example": false, "b.example": false, "x.y.b.example": true} {
		if got := Matches(names, host); got != want {
			t.Errorf("%s: got %t", host, got)
		}
	}
}

func TestSpellingsOfAName(t *testing.T) {
	for _, c := range []struct {
		alias, name string
		want        bool
	}{
		{"Shop.Example.:8080", "shop.example", true},
		{"*.example", ".example", true},
		{"[::1]", "[::1]", true},
		{"*.example", "shop.example", false},
		{"www.shop.example", "shop.example", false},
	} {
		if got := IsSpellingOf(c.alias, c.name); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
