package httpd_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/test/migratetest"
)

func TestCookiePathsAreMappedOnEveryRoute(t *testing.T) {
	const (
		shop    = "ProxyPass /shop http://w/app ; ProxyPassReverse /shop http://w/app ; "
		mount   = "JkWorkerProperty worker.list=jk ; JkWorkerProperty worker.jk.host=w ; JkMount /app/* jk ; "
		mapping = "ProxyPassReverseCookiePath "
		both    = "ProxyPassReverseCookiePath ProxyPassReverseCookiePath"
	)
	for _, c := range []struct{ name, text, edit, manual string }{
		{name: "the route's own mapping", text: shop + mapping + "/app /shop"},
		{name: "two mappings of the route", text: shop + mapping + "/app /shop ; " + mapping + "/app/x /shop/x"},
		{name: "another target", text: shop + mapping + "/app /", edit: "/shop[^;]*, replacement: $1/}"},
		{name: "a second route that keeps the path", text: shop + "ProxyPass /app http://v/app ; " + mapping + "/app /shop", edit: "/app[^;]*, replacement: $1/shop}"},
		{name: "a second route with its own prefix", text: shop + "ProxyPass /b http://w/app ; ProxyPassReverse /b http://w/app ; " + mapping + "/app /shop", edit: "/b[^;]*, replacement: $1/shop}"},
		{name: "the same mapping in two sections", text: section("Location /a", "ProxyPass http://w/ ; "+mapping+"/ /a") + section("Location /b", "ProxyPass http://v/ ; "+mapping+"/ /b"), edit: "/[^;]*, replacement: $1/b}"},
		{name: "a mapping that hides a later one", text: shop + mapping + "/ /b ; " + mapping + "/app /shop", edit: "/[^;]*, replacement: $1/b}"},
		{name: "a mount, to which httpd applies no mapping", text: shop + mount + mapping + "/app /shop"},
		{name: "overlapping mappings", text: shop + mapping + "/app/x /a ; " + mapping + "/app /b", manual: both},
		{name: "a path that the route maps to the root", text: "ProxyPass / http://w/app/ ; " + mapping + "/app /b", manual: "ProxyPassReverseCookiePath"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := migratetest.ConvertText(t, "Listen 80\n"+strings.ReplaceAll(c.text, " ; ", "\n")+"\n")
			if got := migratetest.ManualSteps(r); got != c.manual {
				t.Errorf("manual steps: %q, want %q\n%s", got, c.manual, r.Report(false))
			}
			rules := migratetest.ListItems(t, r, "shared.rules")
			if !strings.Contains(rules, c.edit) || strings.Contains(rules, "edit") != (c.edit != "") {
				t.Errorf("want the edit %q:\n%s", c.edit, rules)
			}
		})
	}
}
