package httpd_test

import "testing"

// httpd selects the first virtual host that matches, whereas sites prefer the most specific name.
func TestWildcardAliasPreventsDeclaredSites(t *testing.T) {
	withAlias := func(alias string) string {
		return cluster + virtualHost("a.example", "ServerAlias "+alias+" ; ProxyPass / balancer://a/") +
			virtualHost("b.example", "ProxyPass / balancer://b/")
	}
	sites := func(list string) map[string]string { return map[string]string{"shared.sites": list} }
	runScopeCases(t, []scopeCase{
		{name: "a wildcard", text: withAlias("*.a.example"), want: sites("")},
		{name: "a plain name", text: withAlias("www.a.example"),
			want: sites("{hosts: [a.example www.a.example], balancer: a}\n{hosts: [b.example], balancer: b}")},
	})
}
