package appid

import (
	"fmt"
	"strings"
	"testing"
)

func TestUnknownSelectorIsNamedWithTheKnownOnes(t *testing.T) {
	few := []ID{{"shop.example", "/"}, {"git.example", "/"}, {"git.example", "/"}, {"", "/api"}}
	many := []ID{{"shop.example", "/"}}
	for i := range 20 {
		many = append(many, ID{fmt.Sprint("a", i, ".example"), "/"})
	}
	for _, c := range []struct {
		selector string
		known    []ID
		want     string
	}{
		{"/x", nil, `no worker has "/x"; no application is deployed`},
		{"/x", few, `no worker has "/x"; known names: /, /api`},
		{"shop.exmple/", few, `no worker has "shop.exmple/"; known names: /api, git.example/, shop.example/`},
		{"hsop.example/", many, `no worker has "hsop.example/"; known names: shop.example/, a0.example/`},
	} {
		if got := DescribeUnknown(Parse(c.selector), c.known); !strings.HasPrefix(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}
