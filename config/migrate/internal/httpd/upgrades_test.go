package httpd_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/test/migratetest"
)

func TestOnlyMatchingMembersBecomeConnectors(t *testing.T) {
	const routes = "ProxyPass /push balancer://push/push stickysession=JSESSIONID ; ProxyPass /app balancer://pages/app stickysession=JSESSIONID"
	pair := balancerSection("pages", "ajp://w route=a") + balancerSection("push", "ws://w:81 route=a") + routes
	for name, c := range map[string]struct{ old, replacement string }{
		"another route":        {"81 route=a", "81 route=b"},
		"no routes":            {" route=a", ""},
		"routes with a dot":    {"route=a", "route=d.a"},
		"another path":         {":81", ":81/x"},
		"a disabled member":    {":81", ":81 status=+D"},
		"an additional member": {"ws://w", "ws://v ; BalancerMember ws://w"},
		"HTTP for pages":       {"ajp:", "http:"},
		"HTTP for WebSockets":  {"ws:", "http:"},
		"no cookies":           {" stickysession=JSESSIONID", ""},
		"another cookie":       {"push stickysession=JSESSIONID", "push stickysession=SID"},
		"two partners":         {routes, balancerSection("more", "ajp://w:8010 route=a") + routes + " ; ProxyPass /more balancer://more/more stickysession=JSESSIONID"},
	} {
		t.Run(name, scopeCase{text: strings.ReplaceAll(pair, c.old, c.replacement), want: map[string]string{"upstream.upgrade.connectors": ""}}.run)
	}

	merged := map[string]string{"upstream.upgrade.connectors.a": "http://w:81", "shared.workers": "{name: a, url: ajp://w, contexts: [/app /push], balancer: pages}"}
	runScopeCases(t, []scopeCase{
		{name: "the same pair in two hosts", text: virtualHost("a", pair) + virtualHost("b", pair), want: merged},
		{name: "two identical partners", text: balancerSection("more", "ajp://w route=a") + pair + " ; ProxyPass /more balancer://more/app stickysession=JSESSIONID", want: merged},
		{name: "the first connector stays", text: virtualHost("a", pair) + virtualHost("b", strings.Replace(pair, ":81", ":82", 1)),
			want: map[string]string{"upstream.upgrade.connectors.a": "http://w:81"}, warning: "same routes"},
		{name: "pages cannot upgrade", text: pair, want: map[string]string{
			"shared.rules": "{path_prefix: /push, action: route, balancer: pages, rewrite_response: false}\n{path_prefix: /app, action: route, balancer: pages}\n{action: reject}\n{path_prefix: /push, upgrade_protocols: [websocket]}"}},
	})
}

// In a section, mod_rewrite is converted only if it forwards all WebSockets and does nothing else.
func TestOtherRewritesCloseTheirLocation(t *testing.T) {
	const text = "ProxyPass / ajp://v/\n<Location /a>\nRewriteEngine On\nRewriteCond %{HTTP:Upgrade} =websocket\nRewriteRule .* ws://w%{REQUEST_URI} [P]\n</Location>"
	for name, c := range map[string]struct{ old, replacement string }{
		"the engine is off":     {"Engine On", "Engine Off"},
		"another header":        {"Upgrade", "X-Team"},
		"a negated test":        {"=websocket", "!=websocket"},
		"an unsupported test":   {"RewriteRule", "RewriteCond %{TIME_HOUR} =5\nRewriteRule"},
		"an excluded client":    {"RewriteRule", "RewriteCond %{REMOTE_ADDR} !=10.0.0.1\nRewriteRule"},
		"a second rule":         {"RewriteRule", "RewriteRule x - [F]\nRewriteRule"},
		"only some paths":       {".*", "x"},
		"no proxy flag":         {"[P]", "[L]"},
		"a chained rule":        {"[P]", "[P,C]"},
		"an HTTP target":        {"ws:", "http:"},
		"a variable target":     {"REQUEST_URI", "TIME_HOUR"},
		"the match in the path": {"%{REQUEST_URI}", "/$0"},
	} {
		r := migratetest.ConvertText(t, strings.Replace(text, c.old, c.replacement, 1))
		const want = "{path_prefix: /a, action: reject, status: 403}\n{action: route, balancer: v}"
		if got := migratetest.ListItems(t, r, "shared.rules"); got != want {
			t.Errorf("%s:\n%s\nwant\n%s", name, got, want)
		}
	}
}

func TestConditionWithTheArgumentsOfARuleForwardsNoWebSockets(t *testing.T) {
	const text = "ProxyPass / ajp://v/\n<Location /a>\nRewriteEngine On\nRewriteCond %{HTTP:Upgrade} =websocket\nRewriteRule .* ws://w%{REQUEST_URI} [P]\n</Location>"
	for directive, want := range map[string]bool{"RewriteRule": true, "RewriteCond": false} {
		r := migratetest.ConvertText(t, strings.Replace(text, "RewriteRule", directive, 1))
		rules := migratetest.ListItems(t, r, "shared.rules")
		if got := strings.Contains(rules, "balancer: w"); got != want {
			t.Errorf("%s forwards WebSockets: got %t, want %t\n%s", directive, got, want, rules)
		}
	}
}
