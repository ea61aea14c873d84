package fsm

import (
	"strings"
	"testing"
)

func TestListedNamesOmitsOnlyStockAliases(t *testing.T) {
	for aliases, want := range map[string]string{
		"":                                   "",
		"*":                                  "",
		"localhost":                          "",
		"default-host,LOCALHOST:8080":        "",
		"default-host,localhost,example.com": "",
		"Example.com.,Default-Host":          "",
		"localhost,example.com":              "example.com",
		"default-host,www.example.com":       "www.example.com",
		"localhost,Shop.Example.:443,node7":  "shop.example,node7",
		"*,*.shop.example,10.0.0.7":          "*.shop.example,10.0.0.7",
	} {
		if got := strings.Join(ListedNames(strings.Split(aliases, ",")), ","); got != want {
			t.Errorf("ListedNames(%q) = %q, want %q", aliases, got, want)
		}
	}
}
