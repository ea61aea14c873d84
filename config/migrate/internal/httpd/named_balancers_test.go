package httpd_test

import (
	"strings"
	"testing"
)

// mod_cluster serves all applications of a balancer, but quorate only what the rules that name it send there.
func TestNamedBalancerKeepsItsOtherApplications(t *testing.T) {
	const restricted = "<Proxy *> ; Require ip 127.0.0.1 ; </Proxy> ; "
	for name, text := range map[string]string{
		"a ProxyPass":                 "ProxyPass /shop balancer://apps/shop",
		"a ProxyPass of another host": virtualHost("www.example", "") + virtualHost("shop.example", "ProxyPass /shop balancer://apps/shop"),
		"a ProxySet of another host":  virtualHost("www.example", "") + virtualHost("shop.example", "ProxySet balancer://apps maxattempts=2"),
		"a grant for one path":        restricted + section("Proxy balancer://apps/shop", "Require all granted"),
	} {
		c := recording{
			Config: strings.Split("Listen 80 ; "+cluster+text, " ; "),
			Workers: []recordedWorker{
				{Name: "app", Balancer: "apps", Contexts: []string{"/shop", "/crm"}, Aliases: []string{"localhost"}},
			},
			Requests: []recordedRequest{
				{Host: "www.example", Path: "/shop/", Client: "inside", Answers: map[string]string{"want": "worker app /shop/"}},
				{Host: "www.example", Path: "/crm/", Client: "inside", Answers: map[string]string{"want": "worker app /crm/"}},
				{Host: "www.example", Path: "/other/", Client: "inside", Answers: map[string]string{"want": "404"}},
			},
		}
		t.Run(name, func(t *testing.T) { c.replay(t, nil) })
	}
}

func TestBalancerWithOnlyConditionalRoutesIsReported(t *testing.T) {
	const (
		warning  = "balancer beta now receives only the requests that meet the conditions"
		byCookie = "RewriteEngine On ; RewriteCond %{HTTP_COOKIE} beta=1 ; RewriteRule ^/shop/(.*)$ balancer://beta/shop/$1 [P] ; "
	)
	runScopeCases(t, []scopeCase{
		{name: "a cookie", text: cluster + byCookie, warning: warning},
		{name: "also a ProxyPass", text: cluster + byCookie + "ProxyPass /crm balancer://beta/crm", unsaid: warning},
		{name: "a pattern", text: cluster + `ProxyPassMatch ^/shop/(.*\.do)$ balancer://beta/shop/$1`, unsaid: warning},
		{name: "the default balancer", text: cluster + byCookie + "ManagerBalancerName beta", unsaid: warning},
		{name: "static workers", text: cluster + byCookie + balancerSection("beta", "ajp://10.0.0.1"), unsaid: warning},
	})
}

// A setting beside the last action would not apply to the requests of the first.
func TestOnlyProtectionsShareARuleWithAnAction(t *testing.T) {
	scopeCase{
		text: "ProxyPass /api ajp://10.0.0.1/api ; ProxyPass / ajp://10.0.0.2/ ; ErrorDocument 503 \"Back soon\" ; " + section("Location /", "Require ip 10.0.0.0/8"),
		want: map[string]string{"shared.rules": "{path_prefix: /api, action: route, balancer: 10.0.0.1}\n" +
			"{action: route, balancer: 10.0.0.2, allow_clients: [10.0.0.0/8]}\n" +
			"{error_pages: {503: Back soon}}"},
	}.run(t)
}

// A request passes the access rules of the balancer that serves it, whichever balancer has its URL.
func TestProxySectionRestrictsOnlyWhatReachesItsURL(t *testing.T) {
	c := recording{
		Config: strings.Split("Listen 80 ; "+cluster+"ProxyPass /admin balancer://apps/shop ; ProxyPass /office balancer://apps/admin ; "+
			section("Proxy balancer://apps/admin", "Require ip 127.0.0.1"), " ; "),
		Workers: []recordedWorker{
			{Name: "app", Balancer: "apps", Contexts: []string{"/shop", "/admin"}, Aliases: []string{"localhost"}},
		},
		Requests: []recordedRequest{
			{Host: "www.example", Path: "/admin/", Client: "outside", Answers: map[string]string{"want": "worker app /shop/"}},
			{Host: "www.example", Path: "/office/", Client: "outside", Answers: map[string]string{"want": "403"}},
			{Host: "www.example", Path: "/office/", Client: "inside", Answers: map[string]string{"want": "worker app /admin/"}},
		},
	}
	c.replay(t, nil)
}
