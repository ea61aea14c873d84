package httpd_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/test/migratetest"
)

// scopeCase is a configuration and what its conversion must contain. In the text, " ; " separates lines.
type scopeCase struct {
	name, text string
	want       map[string]string // the lists and values at these paths; "" for an absent one
	manual     string            // the directives that are manual steps
	warning    string            // a part of some warning
	unsaid     string            // a part of no warning and no hint
	entries    map[string]string // the result of reportEntries for these directives
}

func (c scopeCase) run(t *testing.T) {
	r := migratetest.ConvertText(t, "Listen 80\n"+strings.ReplaceAll(c.text, " ; ", "\n")+"\n")
	for path, want := range c.want {
		if got := migratetest.ValueAt(t, r, path); got != want {
			t.Errorf("%s:\n%s\nwant\n%s", path, got, want)
		}
	}
	if got := migratetest.ManualSteps(r); got != c.manual {
		t.Errorf("manual steps: %q, want %q\n%s", got, c.manual, r.Report(false))
	}
	if c.warning != "" && !slices.ContainsFunc(r.Warnings, func(w string) bool { return strings.Contains(w, c.warning) }) {
		t.Errorf("no warning has %q: %q", c.warning, r.Warnings)
	}
	if advice := strings.Join(slices.Concat(r.Warnings, r.Hints), "\n"); c.unsaid != "" && strings.Contains(advice, c.unsaid) {
		t.Errorf("unexpected %q in\n%s", c.unsaid, advice)
	}
	for directive, want := range c.entries {
		if got := reportEntries(r, directive); got != want {
			t.Errorf("entries of %s:\n%s\nwant\n%s", directive, got, want)
		}
	}
}

// reportEntries returns a line with the kind, the key and the note for each entry of a directive.
func reportEntries(r *migrate.Result, directive string) string {
	var lines []string
	for _, i := range r.Items {
		if i.Directive == directive {
			lines = append(lines, strings.Join(strings.Fields(fmt.Sprintf("%c %s %s", i.Kind, i.Path, i.Note)), " "))
		}
	}
	return strings.Join(lines, "\n")
}

// cluster is a virtual host with which workers register.
const cluster = "Listen 6666 ; <VirtualHost *:6666> ; EnableMCMPReceive ; Require local ; </VirtualHost> ; "

// section returns a section such as "Location /a" with a body.
func section(head, body string) string {
	return "<" + head + "> ; " + body + " ; </" + strings.Fields(head)[0] + "> ; "
}

func runScopeCases(t *testing.T, cases []scopeCase) {
	for _, c := range cases {
		t.Run(c.name, c.run)
	}
}

func virtualHost(name, body string) string {
	return "<VirtualHost *:80> ; ServerName " + name + " ; " + body + " ; </VirtualHost> ; "
}

// balancerSection returns a balancer with one directive for each line. A URL stands for a member.
func balancerSection(name string, lines ...string) string {
	for i, l := range lines {
		if strings.Contains(l, "://") {
			lines[i] = "BalancerMember " + l
		}
	}
	return fmt.Sprintf("<Proxy balancer://%s> ; %s ; </Proxy> ; ", name, strings.Join(lines, " ; "))
}

func TestBalancersBelongToTheirHost(t *testing.T) {
	const toNodes, first = "ProxyPass / balancer://nodes/", "{name: n1, url: ajp://10.0.0.1, contexts: [/], balancer: nodes}"
	one, two := balancerSection("nodes", "ajp://10.0.0.1 route=n1"), balancerSection("nodes", "ajp://10.0.0.2 route=n2")
	runScopeCases(t, []scopeCase{
		{name: "the same name", text: virtualHost("a", one+toNodes) + virtualHost("b", two+toNodes), want: map[string]string{
			"shared.workers": first + "\n{name: n2, url: ajp://10.0.0.2, contexts: [/], balancer: nodes-b}",
			"shared.rules":   "{hosts: [a *], action: route, balancer: nodes}\n{hosts: [b], action: route, balancer: nodes-b}"}},
		{name: "identical ones are merged", text: virtualHost("a", one+toNodes) + virtualHost("b", one+toNodes), want: map[string]string{"shared.workers": first}},
		{name: "inherited with other parameters", text: one + virtualHost("a", toNodes) + virtualHost("b", toNodes+" stickysession=JSESSIONID"),
			want: map[string]string{"shared.workers": first}},
		{name: "the main server's members win", text: one + virtualHost("a", two+toNodes), want: map[string]string{"shared.workers": first}, warning: "httpd ignores the members",
			entries: map[string]string{"BalancerMember": "~ shared.workers\n- the balancer of the main server takes precedence"}},
		{name: "not inherited", text: "BalancerInherit Off ; " + one + virtualHost("a", "BalancerInherit Off ; "+two+toNodes),
			want: map[string]string{"shared.workers": "{name: n2, url: ajp://10.0.0.2, contexts: [/], balancer: nodes}"}},
		{name: "that of another host", text: virtualHost("a", one+toNodes) + virtualHost("b", toNodes), manual: "ProxyPass", want: map[string]string{
			"shared.rules": "{hosts: [a *], action: route, balancer: nodes-a}\n{hosts: [b], action: route, balancer: nodes}"}},
		{name: "a disabled member without failover", warning: "despite nofailover",
			text: balancerSection("nodes", "ajp://10.0.0.1 route=n1", "ajp://10.0.0.2 route=n2 status=+D") + toNodes + " stickysession=JSESSIONID nofailover=On"},
		{name: "a draining member", text: balancerSection("nodes", "ajp://10.0.0.1 route=n1", "ajp://10.0.0.2 route=n2 status=+N") + toNodes, warning: "draining member",
			want: map[string]string{"shared.workers": first + "\n{name: n2, url: ajp://10.0.0.2, contexts: [/], balancer: nodes, load: 0}"}},
		{name: "BalancerInherit Off only in the main server", text: "BalancerInherit Off ; " + one + virtualHost("a", toNodes), want: map[string]string{"shared.workers": first}},
		{name: "BalancerInherit Off only in the host", text: one + virtualHost("a", "BalancerInherit Off ; "+toNodes), want: map[string]string{"shared.workers": first}},
		{name: "mod_jk's workers are always inherited", want: map[string]string{"shared.workers": "{name: w, url: ajp://10.0.0.1, contexts: [/], balancer: w, response_timeout: 3600s}"},
			text: "BalancerInherit Off ; JkWorkerProperty worker.w.host=10.0.0.1 ; " + virtualHost("a", "BalancerInherit Off ; JkMount /* w")},
		{name: "mod_jk's workers have their own names", text: one + "JkWorkerProperty worker.nodes.host=10.0.0.2 ; ProxyPass /a balancer://nodes/a ; JkMount /* nodes",
			want: map[string]string{"shared.rules": "{path_prefix: /a, action: route, balancer: nodes}\n{action: route, balancer: nodes-2}"}},
		{name: "a wildcard host does not name a balancer", text: virtualHost("a", one+toNodes) + section("VirtualHost *:80", "ServerAlias *.example ; "+two+toNodes),
			want: map[string]string{"shared.workers": first + "\n{name: n2, url: ajp://10.0.0.2, contexts: [/], balancer: nodes-2}"}},
		{name: "the main server only refers to it", text: toNodes + " ; " + virtualHost("a", one), manual: "BalancerMember", want: map[string]string{"shared.workers": first}},
		{name: "the main server only restricts it", text: balancerSection("nodes", "Require local") + virtualHost("a", one+toNodes), want: map[string]string{"shared.workers": first}},
		{name: "registered workers keep the name", text: cluster + toNodes + " ; " + virtualHost("a", one), manual: "BalancerMember",
			want: map[string]string{"shared.workers": "{name: n1, url: ajp://10.0.0.1, contexts: [/], balancer: nodes-a}"}},
		{name: "another host uses registered workers", text: cluster + virtualHost("a", one+toNodes) + virtualHost("b", toNodes)},
		{name: "unused", text: one, want: map[string]string{"shared.workers": ""}, entries: map[string]string{"BalancerMember": "- no ProxyPass refers to this balancer"}},
		{name: "defined without a section", text: "BalancerMember balancer://Nodes/ ajp://10.0.0.1 route=n1 ; ProxySet balancer://nodes lbmethod=bybusyness ; " + toNodes,
			want: map[string]string{"shared.workers": first, "shared.applications": "{context: /, balancer: nodes, balancing: least_requests}"}},
		{name: "only the first host has a cookie", text: one + virtualHost("a", toNodes+" stickysession=JSESSIONID") + virtualHost("b", toNodes), want: map[string]string{"shared.workers": first}},
		{name: "only the second host has a cookie", text: one + virtualHost("a", toNodes) + virtualHost("b", toNodes+" stickysession=ROUTEID"),
			want: map[string]string{"shared.workers": "{name: n1, url: ajp://10.0.0.1, contexts: [/], balancer: nodes, affinity_cookie: ROUTEID}"}},
		{name: "the hosts have different cookies", text: one + virtualHost("a", toNodes+" stickysession=JSESSIONID") + virtualHost("b", toNodes+" stickysession=SID"), warning: "workers of nodes-b have the same routes"},
		{name: "another name with a cookie", warning: "workers of other have the same routes",
			text: one + balancerSection("other", "ajp://10.0.0.1 route=n1") + virtualHost("a", toNodes) + virtualHost("b", "ProxyPass / balancer://other/ stickysession=JSESSIONID")},
		{name: "the same members with another path", text: virtualHost("a", one+toNodes) + virtualHost("b", balancerSection("nodes", "ajp://10.0.0.1/app route=n1")+toNodes),
			want: map[string]string{"shared.workers": first + "\n{name: n1-2, url: ajp://10.0.0.1, contexts: [/app], balancer: nodes-b}"}, unsaid: "same routes"},
		{name: "the same route on a disabled member", unsaid: "same routes",
			text: virtualHost("a", one+toNodes) + virtualHost("b", balancerSection("nodes", "ajp://10.0.0.2 route=n2", "ajp://10.0.0.3 route=n1 status=+D")+toNodes+" stickysession=JSESSIONID")},
		{name: "two protocols of one address", text: "ProxyPass /a http://w/a ; ProxyPass /b ajp://w/b",
			want: map[string]string{"shared.workers": "{name: w, url: http://w, contexts: [/a], balancer: w}\n{name: w-2, url: ajp://w, contexts: [/b], balancer: ajp-w}"}},
	})
}

func TestTimeoutsKeepTheirScope(t *testing.T) {
	const export, shop = "ProxyPass /export ajp://10.0.0.1/export timeout=600 ; ", "ProxyPass /shop ajp://10.0.0.1/shop"
	const routes = "{path_prefix: /export, action: route, balancer: 10.0.0.1}\n{path_prefix: /shop, action: route, balancer: 10.0.0.1}\n{action: reject}\n" +
		"{path_prefix: /export, response_timeout: 600s}"
	runScopeCases(t, []scopeCase{
		{name: "one host", text: virtualHost("a", "ProxyTimeout 600 ; ProxyPass / balancer://one/"), want: map[string]string{"upstream.response_timeout_default": "600s"}},
		{name: "one of two hosts with registered workers", text: virtualHost("a", "ProxyPass / balancer://one/") + virtualHost("b", "Timeout 60 ; ProxyTimeout 600 ; ProxyPass / balancer://one/"),
			want: map[string]string{"upstream.response_timeout_default": "",
				"shared.rules": "{hosts: [a *], action: route, balancer: one}\n{hosts: [b], action: route, balancer: one}\n{hosts: [b], response_timeout: 600s}"}},
		{name: "a worker keeps the ProxyTimeout before it", text: "ProxyTimeout 1 ; " + shop + " ; " + virtualHost("a", "ProxyTimeout 30"),
			want: map[string]string{"upstream.response_timeout_default": "1s"}},
		{name: "a member keeps the ProxyTimeout before it", want: map[string]string{"upstream.response_timeout_default": "1s"},
			text: "ProxyTimeout 1 ; " + balancerSection("b", "http://10.0.0.1") + virtualHost("a", "ProxyTimeout 30 ; ProxyPass / balancer://b/")},
		{name: "a later ProxyTimeout can be overridden", text: shop + " ; ProxyTimeout 1 ; " + virtualHost("a", "ProxyTimeout 30"),
			want: map[string]string{"upstream.response_timeout_default": "30s"}},
		{name: "two paths of one server", text: export + shop, want: map[string]string{"shared.rules": routes,
			"shared.workers": "{name: 10.0.0.1, url: ajp://10.0.0.1, contexts: [/shop /export], balancer: 10.0.0.1}"}},
		{name: "the worker's value wins", text: virtualHost("a", "ProxyTimeout 1 ; "+export+"ProxyPass / ajp://10.0.0.2/"), want: map[string]string{
			"upstream.response_timeout_default": "1s",
			"shared.workers": "{name: 10.0.0.1, url: ajp://10.0.0.1, contexts: [/export], balancer: 10.0.0.1, response_timeout: 600s}\n" +
				"{name: 10.0.0.2, url: ajp://10.0.0.2, contexts: [/], balancer: 10.0.0.2}"}},
		{name: "a shared worker ignores parameters", text: "ProxyPass /a/ ajp://10.0.0.1/ timeout=5 ; " + export, want: map[string]string{
			"shared.workers": "{name: 10.0.0.1, url: ajp://10.0.0.1, contexts: [/], balancer: 10.0.0.1, response_timeout: 5s}"}},
		{name: "an earlier route does not inherit a rule", text: shop + " ; ProxyPass / ajp://10.0.0.1/app/ timeout=5", want: map[string]string{
			"shared.rules": "{path_prefix: /shop, action: route, balancer: 10.0.0.1}\n" +
				"{action: route, balancer: 10.0.0.1, replace_prefix: /app/, rewrite_response: false}\n{path_prefix: /shop, response_timeout: 60s}\n{response_timeout: 5s}"}},
		{name: "one worker's connection timeout", text: shop + " connectiontimeout=9 ; ProxyPass / ajp://10.0.0.2/", manual: "ProxyPass", want: map[string]string{"upstream.connect_timeout": ""}},
		{name: "members that one rule cannot tell apart", manual: "ProxyTimeout",
			text: balancerSection("b", "ajp://10.0.0.1 timeout=5", "ajp://10.0.0.2") + virtualHost("a", "ProxyPass / balancer://b/") +
				virtualHost("b", "ProxyTimeout 9 ; ProxyPass / balancer://b/")},
		{name: "all workers' connection timeout", text: shop + " connectiontimeout=9", want: map[string]string{"upstream.connect_timeout": "9s"}},
		{name: "a worker's timeout that equals the default", text: "ProxyPass / ajp://w/ timeout=60",
			want: map[string]string{"shared.workers": "{name: w, url: ajp://w, contexts: [/], balancer: w, response_timeout: 60s}"}},
		{name: "ProxySet for an address", text: section("Proxy ajp://w", "ProxySet timeout=7") + "ProxyPass / ajp://w/",
			want: map[string]string{"shared.workers": "{name: w, url: ajp://w, contexts: [/], balancer: w, response_timeout: 7s}"}},
		{name: "a host with its own worker", text: virtualHost("a", "ProxyTimeout 60 ; ProxyPass / ajp://v/") + virtualHost("b", "ProxyTimeout 7 ; ProxyPass / ajp://w/"),
			want:    map[string]string{"shared.workers": "{name: v, url: ajp://v, contexts: [/], balancer: v}\n{name: w, url: ajp://w, contexts: [/], balancer: w, response_timeout: 7s}"},
			entries: map[string]string{"ProxyTimeout": "~ upstream.response_timeout_default\n~ shared.workers[].response_timeout"}},
		{name: "a rule overrides registered timeouts", text: virtualHost("a", "ProxyPass / balancer://one/") + virtualHost("b", "ProxyTimeout 7 ; ProxyPass / balancer://one/"),
			warning: "also override the value that workers register", entries: map[string]string{"ProxyTimeout": "~ shared.rules[].response_timeout"}},
		{name: "an earlier route keeps the global value", text: "ProxyTimeout 60 ; ProxyPass /a ajp://w/a ; ProxyPass / ajp://w/ timeout=5", unsaid: "also override",
			entries: map[string]string{"ProxyTimeout": "~ upstream.response_timeout_default", "ProxyPass": "~ shared.rules\n~ shared.rules"}},
		{name: "the longest URL is shared", text: "ProxyPass /a/b ajp://w/a/b timeout=5 ; ProxyPass /a ajp://w/a ; ProxyPass /c ajp://w/a/b/c timeout=7",
			entries: map[string]string{"ProxyPass": "~ shared.rules\n~ shared.rules\n~ shared.rules the parameters have no effect, in httpd either, because those of httpd.conf:2 apply to this URL"}},
		{name: "a host's longer URL precedes an inherited one", text: section("Proxy ajp://w", "ProxySet timeout=7") + virtualHost("a", "ProxyPass /a ajp://w/a timeout=5"),
			want: map[string]string{"shared.workers": "{name: w, url: ajp://w, contexts: [/a], balancer: w, response_timeout: 5s}"}},
		{name: "a host inherits the worker of an address", text: section("Proxy ajp://w", "ProxySet timeout=7") + virtualHost("a", "ProxyPass / ajp://w/"),
			want: map[string]string{"shared.workers": "{name: w, url: ajp://w, contexts: [/], balancer: w, response_timeout: 7s}"}},
		{name: "a worker below the forwarded path", text: section("Proxy ajp://w/app/slow", "ProxySet timeout=7") + "ProxyPass /a ajp://w/app",
			want: map[string]string{"shared.rules": "{path_prefix: /a, action: route, balancer: w, replace_prefix: /app, rewrite_response: false}\n{action: reject}\n{path_prefix: /a/slow*, response_timeout: 7s}"}},
		{name: "a worker for a rewritten path", text: section("Proxy ajp://w/app", "ProxySet timeout=7") + "RewriteEngine On ; RewriteRule ^/(a|b)$ ajp://w/app/$1.jsp [P]",
			want: map[string]string{"shared.workers": "{name: w, url: ajp://w, contexts: [/app], balancer: w, response_timeout: 7s}"}},
		{name: "a worker for a replaced prefix", text: section("Proxy ajp://w/app", "ProxySet timeout=7") + "RewriteEngine On ; RewriteRule ^/a/(.*)$ ajp://w/app/$1 [P]",
			want: map[string]string{"shared.workers": "{name: w, url: ajp://w, contexts: [/app], balancer: w, response_timeout: 7s}"}},
		{name: "one rule for nested routes", text: "ProxyPass /a/b ajp://w/a/b timeout=5 ; ProxyPass /a ajp://w/a timeout=5 ; ProxyPass / ajp://w/",
			want: map[string]string{"shared.rules": "{path_prefix: /a/b, action: route, balancer: w}\n{path_prefix: /a, action: route, balancer: w}\n{action: route, balancer: w}\n{path_prefix: /a*, response_timeout: 5s}"}},
	})
}

func TestApplicationsKeepTheirSettings(t *testing.T) {
	const routes = "ProxyPass /pay balancer://pay/pay ; ProxyPass /shop balancer://shop/shop"
	shop := balancerSection("shop", "http://10.0.0.2 route=s1", "ProxySet stickysession=JSESSIONID")
	runScopeCases(t, []scopeCase{
		{name: "health check", text: balancerSection("pay", "http://10.0.0.1 hcmethod=GET hcuri=/pay/ready hcinterval=5 hcpasses=2") + shop + routes, want: map[string]string{
			"upstream.health.path": "", "shared.applications": "{context: /pay, balancer: pay, health_check: {path: /pay/ready, interval: 5s, timeout: 60s, rise: 2, fall: 1}}"}},
		{name: "health check of one member", text: balancerSection("pay", "http://10.0.0.1 hcmethod=GET hcuri=/ready", "http://10.0.0.3") + shop + routes, manual: "BalancerMember",
			want: map[string]string{"shared.applications": ""}},
		{name: "nofailover", text: balancerSection("pay", "http://10.0.0.1 route=p1", "ProxySet stickysession=JSESSIONID nofailover=On") + shop + routes, want: map[string]string{
			"shared.affinity.force": "", "shared.applications": "{context: /pay, balancer: pay, failover: false}"}},
		{name: "session cookie", text: balancerSection("pay", "http://10.0.0.1 route=p1", "ProxySet stickysession=SID") + shop + routes, want: map[string]string{
			"shared.affinity.cookie": "", "shared.applications": "{context: /pay, balancer: pay, route_cookie: SID}"}},
		{name: "verification", warning: "some https workers are NOT verified",
			text: virtualHost("pay", "SSLProxyVerify require ; ProxyPass / https://10.0.0.1/") + virtualHost("lab", "SSLProxyVerify none ; ProxyPass / https://10.0.0.2/"),
			want: map[string]string{"upstream.tls.verify": "", "shared.applications": "{context: /, balancer: 10.0.0.2, worker_tls: {verify: none}}"}},
		{name: "verification of one worker by one host", manual: "SSLProxyVerify",
			text: virtualHost("pay", "SSLProxyVerify require ; ProxyPass / https://10.0.0.1/") + virtualHost("lab", "ProxyPass / https://10.0.0.1/"),
			want: map[string]string{"upstream.tls.verify": "", "shared.applications": ""}},
		{name: "verification without the name", text: "SSLProxyVerify require ; SSLProxyCheckPeerName Off ; ProxyPass / https://w/", want: map[string]string{"upstream.tls.verify": "ca"}, unsaid: "NOT verified"},
		{name: "neither verification nor the name", text: "SSLProxyVerify none ; SSLProxyCheckPeerName Off ; ProxyPass / https://w/", want: map[string]string{"upstream.tls.verify": "none"}, warning: "of https workers are NOT verified"},
		{name: "verification in a Proxy section", text: "SSLProxyVerify require ; " + section("Proxy https://w", "SSLProxyVerify none") + "ProxyPass /a https://v/a ; ProxyPass /b https://w/b",
			want:    map[string]string{"shared.applications": "{context: /b, balancer: w, worker_tls: {verify: none}}"},
			entries: map[string]string{"SSLProxyVerify": "~ upstream.tls.verify\n~ shared.applications[].worker_tls.verify"}},
		{name: "a plain worker needs no CA", want: map[string]string{"upstream.tls.ca_file": "/etc/ca.pem"},
			text: "SSLProxyVerify require ; " + virtualHost("a", "SSLProxyCACertificateFile /etc/ca.pem ; ProxyPass / https://v/") + virtualHost("b", "ProxyPass / http://w/")},
		{name: "a single worker makes no further attempts", text: balancerSection("pay", "http://v", "http://w", "ProxySet maxattempts=4") + shop + routes, want: map[string]string{"shared.max_attempts": "4"}},
		{name: "the only application with a session cookie", text: balancerSection("pay", "http://v route=p1", "ProxySet stickysession=SID") + balancerSection("shop", "http://w") + routes,
			want: map[string]string{"shared.affinity.cookie": "SID", "shared.applications": ""}},
		{name: "a cookie that httpd sets", text: balancerSection("b", "ajp://w route=a") + "ProxyPass / balancer://b/ stickysession=NODE ; Header add Set-Cookie NODE=.%{BALANCER_WORKER_ROUTE}e",
			want: map[string]string{"shared.workers": "{name: a, url: ajp://w, contexts: [/], balancer: b, affinity_cookie: NODE}", "shared.affinity.cookie": ""}},
		{name: "cookie attributes concern only their balancer", want: map[string]string{"shared.affinity.secure": "true"},
			text: shop + balancerSection("pay", "http://v route=p1", "ProxySet stickysession=NODE", "Header add Set-Cookie NODE=.%{BALANCER_WORKER_ROUTE}e;Secure") + routes},
	})
}

func TestIgnoredHealthCheckIsAnnouncedOnce(t *testing.T) {
	for params, want := range map[string]int{"hcmethod=GET hcuri=/ready": 1, "hcmethod=TCP": 0, "hcuri=/ready": 0} {
		text := "Listen 80 ; " + balancerSection("a", "http://10.0.0.1 "+params) + balancerSection("b", "http://10.0.0.2 "+params) +
			"ProxyPass /a balancer://a/a ; ProxyPass /b balancer://b/b"
		r := migratetest.ConvertText(t, strings.ReplaceAll(text, " ; ", "\n"))
		if got := strings.Count(strings.Join(r.Warnings, "\n"), "fails on all available workers"); got != want {
			t.Errorf("%s: %d warnings, want %d: %q", params, got, want, r.Warnings)
		}
	}
}

// A setting without a narrower form is converted if all hosts agree, and is a manual step if one
// host relies on httpd's default.
func TestGlobalSettingOfOneHostIsAManualStep(t *testing.T) {
	const routes = " ; ProxyPass /a https://10.0.0.1/a ; ProxyPass /b ajp://10.0.0.1/b"
	for line, key := range map[string]string{
		"KeepAliveTimeout 9": "traffic.timeouts.idle", "KeepAlive Off": "traffic.limits.requests_per_connection", "LimitRequestFields 9": "traffic.limits.headers",
		"RequestReadTimeout header=9": "traffic.timeouts.header", "ProxyAddHeaders Off": "upstream.forwarded.x_forwarded", "SSLProxyProtocol TLSv1.3": "upstream.tls.min_version",
		"ProxyIOBufferSize 65536": "upstream.ajp.max_packet_bytes", "H2MaxSessionStreams 9": "traffic.http2.max_concurrent_streams",
	} {
		agreeing := migratetest.ConvertText(t, strings.ReplaceAll("Listen 80 ; "+virtualHost("a", line+routes)+virtualHost("b", line+routes), " ; ", "\n"))
		if migratetest.ValueAt(t, agreeing, key) == "" || migratetest.ManualSteps(agreeing) != "" {
			t.Errorf("%s in both hosts:\n%s", line, agreeing.Document)
		}
		differing := scopeCase{text: virtualHost("a", line+routes) + virtualHost("b", routes), want: map[string]string{key: ""}, manual: strings.Fields(line)[0]}
		t.Run(line, differing.run)
	}
}

func TestWebSocketsKeepTheirRoutes(t *testing.T) {
	pages := balancerSection("pages", "ajp://10.0.0.1 route=a", "ajp://10.0.0.2 route=b", "ProxySet stickysession=JSESSIONID")
	const routes = "ProxyPass /app/push balancer://push/app/push stickysession=JSESSIONID ; ProxyPass /app balancer://pages/app"
	rewrite := func(rule string) string {
		return "ProxyPass / ajp://10.0.0.1/ ; <Location /editor> ; RewriteEngine On ; RewriteCond %{HTTP:Upgrade} =websocket ; RewriteRule " + rule + " ; </Location>"
	}
	runScopeCases(t, []scopeCase{
		{name: "beside AJP", text: pages + balancerSection("push", "ws://10.0.0.2:81 route=b", "ws://10.0.0.1:81 route=a") + routes, want: map[string]string{
			"upstream.upgrade.connectors.a": "http://10.0.0.1:81", "upstream.upgrade.connectors.b": "http://10.0.0.2:81",
			"shared.workers": "{name: a, url: ajp://10.0.0.1, contexts: [/app], balancer: pages}\n{name: b, url: ajp://10.0.0.2, contexts: [/app], balancer: pages}"}},
		{name: "on other servers", text: pages + balancerSection("push", "ws://10.0.0.3 route=a", "ws://10.0.0.4 route=b") + routes, warning: "same routes",
			want: map[string]string{"upstream.upgrade.connectors": ""}},
		{name: "on one path", text: "ProxyPass /ws ws://10.0.0.1/ws ; ProxyPass / http://10.0.0.1/", want: map[string]string{
			"shared.rules": "{path_prefix: /ws, action: route, balancer: 10.0.0.1, rewrite_response: false}\n{action: route, balancer: 10.0.0.1, rewrite_response: false}\n{path_prefix: /ws, upgrade_protocols: [websocket]}"}},
		{name: "any protocol", text: "ProxyPass / http://10.0.0.1/ upgrade=ANY", want: map[string]string{"upstream.upgrade.protocols": "*"}},
		{name: "a protocol whose name contains any", text: "ProxyPass / http://10.0.0.1/ upgrade=company-x", want: map[string]string{"upstream.upgrade.protocols": "company-x"}},
		{name: "rewritten in a Location", text: rewrite(".* ws://10.0.0.2%{REQUEST_URI} [P]"), want: map[string]string{
			"shared.rules": "{path_prefix: /editor, when: [{header: Upgrade, regex: ^websocket$}], action: route, balancer: 10.0.0.2, rewrite_response: false}\n{action: route, balancer: 10.0.0.1}"}},
		{name: "rewritten in a Location with a group", text: rewrite("(.*) ws://10.0.0.2/$1 [P]"), manual: "RewriteEngine RewriteRule RewriteCond"},
		{name: "no protocol", text: "ProxyPass / http://w/ upgrade=NONE", want: map[string]string{"upstream.upgrade.protocols": ""}},
		{name: "enabled on one path", text: "ProxyPass /ws ws://w/ws ; ProxyPass / http://w/", unsaid: "WebSockets are disabled"},
		{name: "any protocol for registered workers", text: cluster + "WSUpgradeHeader ANY", want: map[string]string{"upstream.upgrade.protocols": "*"}},
		{name: "a list for registered workers", text: cluster + `WSUpgradeHeader "one,two three"`, want: map[string]string{"upstream.upgrade.protocols": "one\ntwo\nthree"}},
		{name: "a test for Upgrade", text: "RewriteEngine On ; RewriteCond %{HTTP:Upgrade} =websocket ; RewriteRule ^/(.*)$ http://w/$1 [P]", unsaid: "WebSockets are disabled"},
		{name: "a test for Upgrade with registered workers", text: "RewriteEngine On ; RewriteCond %{HTTP:Upgrade} =websocket ; RewriteRule ^/(.*)$ balancer://b/$1 [P]", unsaid: "WebSockets are disabled"},
		{name: "a rejected Upgrade", text: "RewriteEngine On ; RewriteCond %{HTTP:Upgrade} =websocket ; RewriteRule ^ - [F]",
			want: map[string]string{"shared.rules": "{when: [{header: Upgrade, regex: ^websocket$}], action: reject, status: 403}"}},
		{name: "rewritten in a Location to TLS", text: rewrite(".* wss://w%{REQUEST_URI} [P]"),
			entries: map[string]string{"RewriteEngine": "~ shared.rules", "RewriteCond": "~ shared.rules", "RewriteRule": "~ shared.rules"}},
	})
}

func TestNoBehaviorIsDroppedSilently(t *testing.T) {
	const all, route = "ProxyPass / ajp://10.0.0.1/", "{action: route, balancer: 10.0.0.1}"
	routeCookie := func(attributes string) string {
		return balancerSection("b", "ajp://10.0.0.1 route=a", "ProxySet stickysession=ROUTEID") +
			`ProxyPass / balancer://b/ ; Header add Set-Cookie "ROUTEID=.%{BALANCER_WORKER_ROUTE}e; Path=/;` + attributes + `"`
	}
	runScopeCases(t, []scopeCase{
		{name: "attributes of the route cookie", text: routeCookie("Secure;SameSite=None"), want: map[string]string{"shared.affinity.secure": "true", "shared.affinity.same_site": "none"}},
		{name: "domain of the route cookie", text: routeCookie("Domain=.Shop.example"), want: map[string]string{
			"shared.applications": "{context: /, balancer: b, affinity_cookie: ROUTEID, affinity_cookie_domain: shop.example}"}},
		{name: "domain that browsers reject", text: routeCookie("Domain=example"), manual: "Header"},
		{name: "built-in DocumentRoot", text: "ProxyPass /.well-known ! ; " + all, warning: "without a DocumentRoot"},
		{name: "DocumentRoot beside mod_cluster", text: cluster + "DocumentRoot /srv/www", want: map[string]string{"traffic.allowed_directories": "/srv/www"}},
		{name: "exclusion after the main server's ProxyPass", text: virtualHost("a", "ProxyPassMatch ^/actuator !") + all, warning: "this exclusion has no effect"},
		{name: "forwarded header for AJP", text: "RequestHeader set X-Forwarded-Proto expr=%{REQUEST_SCHEME} ; " + all,
			want: map[string]string{"shared.rules": route + "\n{request_headers: {set: {X-Forwarded-Proto: $scheme}}}"}},
		{name: "equal cookie paths", text: "ProxyPassReverseCookiePath / / ; " + all,
			want: map[string]string{"shared.rules": route + `
{response_headers: {edit: [{name: Set-Cookie, regex: (;\s*(?i:path)=)/[^;]*, replacement: $1/}]}}`}},
		{name: "merged header", text: "Header set X-A one ; Header merge X-A one ; " + all, warning: "value of a merge",
			want: map[string]string{"shared.rules": route + "\n{response_headers: {set: {X-A: one}}}"}},
		{name: "rewrite to the file system", text: "DocumentRoot /web/www ; RewriteEngine On ; RewriteRule ^/forms/(.*)$ /web/shared/$1 [L]", manual: "RewriteRule"},
		{name: "scheme of ServerName", text: "ServerName https://a.example ; RewriteEngine On ; RewriteRule ^/$ %{REQUEST_SCHEME}://b.example/ [R,L] ; " + all,
			want: map[string]string{"shared.rules": "{path: /, path_regex: ^/$, action: redirect, to: https://b.example/, keep_path: true}\n" + route}},
		{name: "unparsed URI of mod_jk", text: "AllowEncodedSlashes On ; JkOptions +ForwardURICompatUnparsed ; JkWorkerProperty worker.a.host=10.0.0.1 ; JkMount /* a",
			want: map[string]string{"shared.rules": "{action: route, balancer: a}\n{encoded_slash: keep}"}},
		{name: "nocanon", text: all + " nocanon", warning: "nocanon: quorate merges //"},
		{name: "an appended duplicate", text: "Header set X-A one ; Header append X-A one ; Header merge X-A two ; " + all,
			want: map[string]string{"shared.rules": route + "\n{response_headers: {set: {X-A: one}, add: {X-A: one, two}}}"}},
		{name: "a route in another header", text: "Header set X-A a=%{BALANCER_WORKER_ROUTE}e ; RequestHeader set Set-Cookie a=%{BALANCER_WORKER_ROUTE}e ; " + all, manual: "Header RequestHeader"},
		{name: "an ordinary cookie", text: "Header add Set-Cookie a=b ; " + all, want: map[string]string{"shared.rules": route + "\n{response_headers: {add: {Set-Cookie: a=b}}}"}},
		{name: "rewrite to a system directory", text: "DocumentRoot /web/www ; RewriteEngine On ; RewriteRule ^/a/(.*)$ /usr/$1 [L]", manual: "RewriteRule"},
		{name: "rewrite to another protocol", text: "RewriteEngine On ; RewriteRule ^/a/(.*)$ fcgi://w/$1 [P]", manual: "RewriteRule"},
		{name: "a star as ServerName", text: virtualHost("*", all), manual: "ServerName"},
		{name: "exclusion after a ProxyPass", text: all + " ; ProxyPass /a !", warning: "httpd.conf:3: this exclusion has no effect, in httpd either, because httpd.conf:2 forwards"},
		{name: "a host's DocumentRoot beside mod_cluster", text: cluster + virtualHost("a", "DocumentRoot /srv/www"), want: map[string]string{"traffic.allowed_directories": "/srv/www"}},
		{name: "an inherited DocumentRoot beside mod_cluster", text: cluster + "DocumentRoot /srv/www ; " + virtualHost("a", ""), want: map[string]string{"traffic.allowed_directories": "/srv/www"}},
		{name: "TRACE in all hosts but one", text: "TraceEnable On ; " + virtualHost("a", "TraceEnable Off ; "+all) + virtualHost("b", all), manual: "TraceEnable"},
	})
}

func TestOrdinaryInputNeedsNoManualStep(t *testing.T) {
	const all, route = "ProxyPass / ajp://10.0.0.1/", "{action: route, balancer: 10.0.0.1}"
	deny := func(from string) string {
		return all + " ; <Location /> ; Order allow,deny ; Allow from all ; Deny from " + from + " ; </Location>"
	}
	runScopeCases(t, []scopeCase{
		{name: "passthrough beside a status page", text: "<Location /server-status> ; SetHandler server-status ; Require local ; </Location> ; " +
			virtualHost("a", "RewriteEngine On ; RewriteRule ^/(de|en)/(.*)$ /app/$1/$2 [PT] ; ProxyPass /app/ ajp://10.0.0.1/app/")},
		{name: "a variable that nothing sets", text: deny("env=unwanted"), want: map[string]string{"shared.rules": route}, warning: "denies nobody"},
		{name: "a variable of a module", text: deny("env=GEOIP_BLOCKED"), manual: "Deny"},
		{name: "a negated variable", text: deny("env=!wanted"), manual: "Deny"},
		{name: "Deny from none", text: deny("none"), want: map[string]string{"shared.rules": route}},
		{name: "an alias for all names", text: virtualHost("a", "ProxyPass / balancer://a/") + virtualHost("b", "ServerAlias * ; ProxyPass / balancer://b/") + virtualHost("c", "ProxyPass / balancer://c/"),
			want: map[string]string{"shared.rules": "{hosts: [a], action: route, balancer: a}\n{hosts: [b c *], action: route, balancer: b}"}},
		{name: "a variable of mod_ssl", text: deny("env=SSL_CLIENT_S_DN"), manual: "Deny"},
		{name: "a variable that is set", text: "SetEnvIf X-Team red unwanted ; " + deny("env=unwanted"), unsaid: "denies nobody"},
		{name: "Allow for a variable that nothing sets", text: section("Location /", "Order allow,deny ; Allow from env=wanted") + all, manual: "Allow"},
		{name: "another alias after that for all names", text: virtualHost("a", "ProxyPass / balancer://a/") + virtualHost("b", "ServerAlias * ; ServerAlias c ; ProxyPass / balancer://b/"),
			want: map[string]string{"shared.rules": "{hosts: [a], action: route, balancer: a}\n{hosts: [b c *], action: route, balancer: b}"}},
		{name: "an exclusion with a DocumentRoot", text: "DocumentRoot /srv/www ; ProxyPass /a ! ; " + all, unsaid: "without a DocumentRoot"},
		{name: "an exclusion that is redirected", text: "ProxyPass /a ! ; Redirect /a /b ; ProxyPass /b ajp://w/b", unsaid: "without a DocumentRoot"},
		{name: "an exclusion within another", text: "ProxyPass /a ! ; ProxyPass /a/b ! ; " + all, unsaid: "has no effect"},
		{name: "an exclusion around the main server's ProxyPass", text: "ProxyPass /a/b ajp://w/a/b ; " + virtualHost("a", "ProxyPass /a !"), unsaid: "has no effect"},
		{name: "an exclusion in a Location", text: virtualHost("a", section("Location /a", "ProxyPass !")) + all, unsaid: "has no effect"},
		{name: "an exclusion of mod_jk", text: "JkWorkerProperty worker.w.host=w ; " + virtualHost("a", "JkMount /* w ; JkUnMount /a/* w") + all, unsaid: "has no effect"},
		{name: "a DocumentRoot that ProxyPass hides", text: virtualHost("a", "DocumentRoot /srv/www ; "+all), want: map[string]string{"traffic.allowed_directories": ""}},
		{name: "the same beside mod_cluster", text: cluster + "DocumentRoot /srv/www ; " + all, want: map[string]string{"traffic.allowed_directories": ""}},
		{name: "a DocumentRoot that a redirect hides", text: cluster + "DocumentRoot /srv/www ; Redirect / https://a.example/", want: map[string]string{"traffic.allowed_directories": ""}},
		{name: "a DocumentRoot that the host replaces", text: "DocumentRoot /srv/www ; " + cluster + virtualHost("a", "DocumentRoot /srv/a"), want: map[string]string{"traffic.allowed_directories": "/srv/a"}},
		{name: "a hidden Alias beside mod_cluster", text: cluster + "Alias /a /srv/a ; ProxyPass /a ajp://w/a", want: map[string]string{"traffic.allowed_directories": ""}},
	})
}

func TestConflictsNameTheOtherRequests(t *testing.T) {
	const (
		omitted = " omitted, because it would also apply to "
		advice  = ", for which httpd had another value: give them the same value and convert again"
	)
	runScopeCases(t, []scopeCase{
		{name: "another route", text: "ProxyPass /a ajp://v/a ; ProxyPass /b ajp://w/b connectiontimeout=9", manual: "ProxyPass",
			entries: map[string]string{"ProxyPass": "~ shared.rules\n! upstream.connect_timeout" + omitted + "the requests of httpd.conf:2" + advice}},
		{name: "another member", text: balancerSection("b", "ajp://v", "ajp://w connectiontimeout=9") + "ProxyPass / balancer://b/", manual: "BalancerMember",
			entries: map[string]string{"BalancerMember": "~ shared.workers\n! upstream.connect_timeout" + omitted + "the other members of the balancer" + advice}},
		{name: "another host", text: virtualHost("a", "") + virtualHost("b", "KeepAliveTimeout 9") + cluster, manual: "KeepAliveTimeout",
			entries: map[string]string{"KeepAliveTimeout": "! traffic.timeouts.idle" + omitted + "the requests of httpd.conf:2" + advice}},
		{name: "the main server", text: "Listen 81 ; " + virtualHost("b", "KeepAliveTimeout 9") + cluster, manual: "KeepAliveTimeout",
			entries: map[string]string{"KeepAliveTimeout": "! traffic.timeouts.idle" + omitted + "the requests of the main server" + advice}},
		{name: "once for each setting", text: virtualHost("a", "ProxyPass / ajp://u/") + virtualHost("b", "Timeout 9 ; ProxyPass /a ajp://v/a ; ProxyPass /b ajp://w/b"), manual: "Timeout Timeout",
			entries: map[string]string{"Timeout": "! traffic.timeouts.body" + omitted + "the requests of httpd.conf:4" + advice +
				"\n! traffic.timeouts.write" + omitted + "the requests of httpd.conf:4" + advice}},
		{name: "a secret that only one worker has", text: "ProxyPass /a ajp://v/a ; ProxyPass /b ajp://w/b secret=swordfish", manual: "ProxyPass",
			want: map[string]string{"upstream.ajp.secret_file": "/etc/quorate/ajp-secret"}},
		{name: "a section that no request reaches", text: "ProxyPass /a ! ; " + section("Location /a", "ProxyAddHeaders Off") + "ProxyPass / http://w/"},
		{name: "a section for a part of a route", text: section("Location /a", "ProxyAddHeaders Off") + "ProxyPass / http://w/", manual: "ProxyAddHeaders"},
	})
}

// quorate adds X-Forwarded headers only for HTTP workers, so other workers need a rule.
func TestForwardedHeadersAreKeptForAJP(t *testing.T) {
	const proto, ajp, http = "RequestHeader set X-Forwarded-Proto expr=%{REQUEST_SCHEME} ; ", "ProxyPass /a ajp://w/a ; ", "ProxyPass /b http://w/b ; "
	kept := map[string]string{"RequestHeader": "~ shared.rules[].request_headers"}
	builtIn := map[string]string{"RequestHeader": "- quorate manages this header automatically"}
	runScopeCases(t, []scopeCase{
		{name: "AJP in the same host", text: virtualHost("a", ajp+proto), entries: kept},
		{name: "an inherited route", text: ajp + virtualHost("a", proto), entries: kept},
		{name: "an inherited header", text: proto + virtualHost("a", ajp), entries: kept},
		{name: "registered workers", text: cluster + proto, entries: kept},
		{name: "AJP in another host", text: virtualHost("a", ajp) + virtualHost("b", proto+http), entries: builtIn},
		{name: "AJP only in a section's name", text: section("Proxy ajp://w", "Require local") + proto + http, entries: builtIn},
		{name: "the client's address for registered workers", text: cluster + "RequestHeader set X-Forwarded-For %{REMOTE_ADDR}s", entries: builtIn},
	})
}
