package appid

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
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
		{"shop.exmple/", many, `no worker has "shop.exmple/"; known names: shop.example/, a0.example/`},
		{"shop.example/cart", many, `no worker has "shop.example/cart"; known names: shop.example/, a0.example/`},
		{"www.shop.example/", many, `no worker has "www.shop.example/"; known names: shop.example/, a0.example/`},
		{"hsop.example/", many, `no worker has "hsop.example/"; known names: shop.example/, a0.example/`},
	} {
		if got := DescribeUnknown(Parse(c.selector), c.known); !strings.HasPrefix(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestOnListsTheContextsOfEveryVirtualHost(t *testing.T) {
	n := &fsm.Node{Route: "w1", VHosts: []fsm.VHost{
		{Aliases: []string{"localhost"}, Contexts: []fsm.Context{{Path: "/a"}, {Path: "/b"}}},
		{Aliases: []string{"www.shop.example", "shop.example"}, Contexts: []fsm.Context{{Path: "/"}}},
	}}
	if got, want := On(fsm.New(), n), []ID{{"", "/a"}, {"", "/b"}, {"shop.example", "/"}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
