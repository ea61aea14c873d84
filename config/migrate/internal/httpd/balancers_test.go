package httpd_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/migratetest"
)

// onlyBalancer is like balancerSection, and forwards all requests to the balancer, whose name is b.
func onlyBalancer(lines ...string) string {
	return balancerSection("b", lines...) + "ProxyPass / balancer://b/"
}

func TestBalancerParametersAreReported(t *testing.T) {
	const force = "ProxySet stickysession=JSESSIONID nofailover=On"
	runScopeCases(t, []scopeCase{
		{name: "different paths", text: onlyBalancer("ajp://v/a/", "ajp://w/b"), manual: "BalancerMember",
			want:    map[string]string{"shared.workers": "{name: v, url: ajp://v, contexts: [/a], balancer: b}"},
			entries: map[string]string{"BalancerMember": "~ shared.workers\n! shared.workers omitted: all workers of a balancer must have the same path in their URL"}},
		{name: "disabled", text: onlyBalancer("ajp://v", "ajp://w route=w status=+D"), unsaid: "despite nofailover",
			entries: map[string]string{"BalancerMember": "~ shared.workers\n~ shared.workers omitted, because this worker is disabled: add it later with quorate workers add"}},
		{name: "disabled without a route", text: onlyBalancer("ajp://v route=v", "ajp://w status=+D", force), unsaid: "despite nofailover"},
		{name: "one standby tier", text: onlyBalancer("ajp://u", "ajp://v lbset=1", "ajp://w lbset=1"), warning: "httpd.conf:4: workers with a distance or lbset"},
		{name: "two standby tiers", text: onlyBalancer("ajp://u", "ajp://v lbset=1", "ajp://w lbset=2"), manual: "BalancerMember BalancerMember"},
		{name: "a disabled standby", text: onlyBalancer("ajp://v", "ajp://w lbset=1 status=+D"), unsaid: "distance or lbset"},
		{name: "parameters without an equivalent", text: onlyBalancer("ajp://w", "ProxySet failonstatus=500 lbmethod=bytraffic"), warning: "the workers of b are static workers",
			entries: map[string]string{"ProxySet": "~ shared.workers failonstatus=500: a response never marks a worker as failed; " +
				"configure a health check with upstream.health.path; quorate balances requests by weighted round-robin"}},
		{name: "a parameter of an address", text: "ProxyPass / ajp://w/ route=r redirect=v", unsaid: "are static workers",
			want:    map[string]string{"shared.workers": "{name: r, url: ajp://w, contexts: [/], balancer: w}"},
			entries: map[string]string{"ProxyPass": "~ shared.rules redirect=v: the sessions of a failed worker fail over automatically"}},
		{name: "many balancers", warning: "the workers of a, b, c and 2 more are static",
			text: balancerSection("a", "ajp://a") + balancerSection("b", "ajp://b") + balancerSection("c", "ajp://c") + balancerSection("d", "ajp://d") +
				balancerSection("e", "ajp://e") +
				"ProxyPass /a balancer://a/a ; ProxyPass /b balancer://b/b ; ProxyPass /c balancer://c/c ; ProxyPass /d balancer://d/d ; ProxyPass /e balancer://e/e"},
	})
}

func TestLongBalancerNamesStayDistinct(t *testing.T) {
	long := strings.Repeat("x", 40)
	r := migratetest.ConvertText(t, "ProxyPass /a ajp://"+long+"a/a\nProxyPass /b ajp://"+long+"b/b")
	workers := migratetest.ListItems(t, r, "shared.workers")
	names := regexp.MustCompile(`balancer: x{30}-[0-9a-f]{8}\b`).FindAllString(workers, -1)
	if len(names) != 2 || names[0] == names[1] {
		t.Errorf("workers:\n%s", workers)
	}
}

// quorate does not reverse a rewrite_path, so such a route needs an edit with the members' URLs.
func TestReverseMappingUsesTheMembersThatItsHostSees(t *testing.T) {
	const reverse = "ProxyPassReverse /other balancer://b/x ; ProxyPassMatch ^/(a|b)$ ajp://u/x/$1.jsp ; "
	members := balancerSection("b", "http://w")
	for name, text := range map[string]string{
		"the same host":            virtualHost("a", members+balancerSection("c", "http://v")+reverse),
		"inherited members":        members + virtualHost("a", reverse),
		"an inherited mapping":     reverse + virtualHost("a", members),
		"namesakes in other hosts": virtualHost("a", members+reverse) + virtualHost("b", balancerSection("b", "http://v")),
	} {
		r := migratetest.ConvertText(t, strings.ReplaceAll(text, " ; ", "\n"))
		if rules := migratetest.ListItems(t, r, "shared.rules"); !strings.Contains(rules, "regex: ^(?:http://w/x), replacement: /other") {
			t.Errorf("%s:\n%s", name, rules)
		}
	}
}
