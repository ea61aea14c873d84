package httpd_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/test/migratetest"
)

// inVirtualHost returns a configuration with the directives inside a virtual host. An earlier line
// causes an unrelated manual step, so that tests can check the order of the report.
func inVirtualHost(directives string) string {
	return "Listen 80\nProxySourceAddress 10.0.0.9\nJkWorkerProperty worker.app.port=8009\n<VirtualHost *:80>\nServerName a.example\n" + directives + "\nJkMount /* app\n</VirtualHost>\n"
}

// expectWidensFirst checks that both the short and the verbose report list the directive first,
// marked as a lost access restriction.
func expectWidensFirst(t *testing.T, r *migrate.Result, directive string) {
	t.Helper()
	for _, all := range []bool{false, true} {
		first, _, _ := strings.Cut(migratetest.UnwrappedReport(r, all), "\n")
		if !strings.Contains(first, "!  "+directive+" ") || !strings.Contains(first, result.RestrictionLost) {
			t.Errorf("%s is not reported first as widening access:\n%s", directive, r.Report(all))
		}
	}
}

// expectClosedFirst is like expectWidensFirst, for a directive whose requests are denied.
func expectClosedFirst(t *testing.T, r *migrate.Result, directive string) {
	t.Helper()
	rules := migratetest.ListItems(t, r, "shared.rules")
	for _, all := range []bool{false, true} {
		first, _, _ := strings.Cut(migratetest.UnwrappedReport(r, all), "\n")
		if !strings.Contains(first, "!  "+directive+" ") || !strings.Contains(first, result.RestrictionClosed) ||
			(!strings.Contains(rules, "action: reject, status: 403}") && !strings.Contains(rules, "allow_clients: [none]")) {
			t.Errorf("%s is not reported first as closed:\n%s%s", directive, r.Report(all), rules)
		}
	}
}

func TestUnconvertedRestrictionsStayClosed(t *testing.T) {
	expectWidensFirst(t, migratetest.ConvertText(t, inVirtualHost("JkOptions +RejectUnsafeURI")), "JkOptions")
	for text, directive := range map[string]string{
		"ProxyPassMatch ;jsessionid !":                 "ProxyPassMatch",
		`RedirectMatch 404 ;x`:                         "RedirectMatch",
		"SetEnvIf Remote_Addr ^192 no-jk":              "SetEnvIf",
		"SetEnvIfExpr true no-proxy=1":                 "SetEnvIfExpr",
		"BrowserMatch bot(?=x) no-jk":                  "BrowserMatch",
		"<Proxy */admin*>\nRequire local\n</Proxy>":    "Proxy",
		"<Proxy http://b>\nAllowMethods GET\n</Proxy>": "AllowMethods",
		"<Proxy balancer://b>\nRedirect 403\n</Proxy>": "Redirect",
		"<Proxy http://b>\n<If \"! -R '10.0.0.0/8'\">\nRequire all denied\n</If>\n</Proxy>": "If",
		"AuthType shibboleth": "AuthType",
		"RewriteEngine On\nRewriteCond %{REMOTE_USER} !sso\nRewriteRule ^/a /login [R]": "RewriteRule",
		"<Proxy http://b/[Aa]dmin>\nRequire local\n</Proxy>":                            "Proxy",
		"<If \"%{TIME_HOUR} -gt 5\">\nOrder allow,deny\n</If>":                          "If",
		"<Location /a>\nAlias /srv/other\n</Location>":                                  "Alias",
		"<If \"-R '10.0.0.0/8'\">\nAddHandler cgi-script .pl\n</If>":                    "AddHandler",
		"SecRuleEngine On":                                                               "SecRuleEngine",
		"SSLStrictSNIVHostCheck on":                                                      "SSLStrictSNIVHostCheck",
		"RewriteEngine On\nRewriteRule ^/a - [E=no-jk:1]":                                "RewriteRule",
		"RewriteEngine On\nRewriteRule ;x - [G]":                                         "RewriteRule",
		"<LocationMatch ;x>\nProxyPass !\n</LocationMatch>":                              "LocationMatch",
		"<LocationMatch ;x>\nRedirect 404\n</LocationMatch>":                             "LocationMatch",
		"<LocationMatch ;x>\nSetEnv no-jk 1\n</LocationMatch>":                           "LocationMatch",
		"</VirtualHost>\n<VirtualHost intranet.example:80>\nServerName intranet.example": "VirtualHost",
		"<Location /a>\nSetHandler proxy:http://10.0.0.1\n</Location>\n<Directory /var/www>\nRequire local\n</Directory>": "Require",
	} {
		expectClosedFirst(t, migratetest.ConvertText(t, inVirtualHost("ProxyPass /b http://b/\nProxyPass /c balancer://b/\n"+text)), directive)
	}
}

func TestRestrictionsOutliveAClosedRule(t *testing.T) {
	r := migratetest.ConvertText(t, inVirtualHost("SecRuleEngine On\n<Location /a>\nRequire local\n</Location>"))
	if rules := migratetest.ListItems(t, r, "shared.rules"); !strings.Contains(rules, "{action: reject, status: 403}") || !strings.Contains(rules, "allow_clients") {
		t.Errorf("rules:\n%s", rules)
	}
}

func TestEveryUseOfAMacroIsClosed(t *testing.T) {
	r := migratetest.ConvertText(t, inVirtualHost("<Macro Guard $p>\n<Location $p>\nSecRuleEngine On\n</Location>\n</Macro>\nUse Guard /a\nUse Guard /b"))
	if rules := migratetest.ListItems(t, r, "shared.rules"); strings.Count(rules, "action: reject, status: 403}") != 2 {
		t.Errorf("rules:\n%s", rules)
	}
}

// A directive is reported as not needed only if it is known to have no effect on proxied requests.
func TestOnlyHarmlessDirectivesAreDismissed(t *testing.T) {
	for text, manual := range map[string]bool{
		"SetEnvIf Host (.*) AJP_portal=$1": true, "SetEnvIf Host a JK_WORKER_NAME=b": true, "PassEnv AJP_zone": true, "SetEnv proxy-chain-auth 1": true,
		"AddDefaultCharset UTF-8": true, "ForceType text/plain": true, "AddHandler jakarta-servlet .jsp": true, "SetOutputFilter INCLUDES": true,
		"Header unset X-B3-*": true, "AuthBasicFake a b": true, "IndexAnything On": true, "SSLOptions +FakeBasicAuth": true,
		"HttpProtocolOptions RegisteredMethods": true, "RequestHeader unset Upgrade": true, "RemoteIPHeader X-Forwarded-For": true,
		"JkRemoteAddrIndicator X": true, "JkWorkerProperty worker.app.unheard_of=1": true, "ProxyPass /a http://10.0.0.1/a noquery": true,
		"RewriteEngine On\nRewriteRule ^ - [CO=a:b:a.example]": true, "<Location /a>\nSetHandler cgi-script\n</Location>": true,

		`SetEnv APP_HOME "D:\apps\shop\"`: false, "SetEnv proxy-nokeepalive 1": false, "BrowserMatch MSIE nokeepalive force-response-1.0": false,
		"AddDefaultCharset Off": false, "UseCanonicalName On": false, "SSLOptions +StdEnvVars": false, "SSLStaplingResponderTimeout 5": false,
		"JkLogLevel info": false, "JkExtractSSL On": false, "ProxyPass /a http://10.0.0.1/a retry=0": false,
	} {
		if r := migratetest.ConvertText(t, inVirtualHost(text)); (r.Count(migrate.Manual) > 1) != manual {
			t.Errorf("%s: want manual step %t\n%s", text, manual, r.Report(true))
		}
	}
}

func TestRegistrationAccess(t *testing.T) {
	const network, loopback, everybody = "10.1.0.0/16", "127.0.0.0/8\n::1/128", "0.0.0.0/0\n::/0"
	const allow, stock = "Require ip 10.1.0.0/16\n", "<Directory />\nRequire all denied\n</Directory>\n"
	for _, c := range []struct{ name, main, host, want, manual, widens string }{
		{name: "Directory", host: "<Directory />\n" + allow + "</Directory>", want: network},
		{name: "Directory before 2.4", main: stock, host: "<Directory />\nOrder deny,allow\nDeny from all\nAllow from 10.1.\n</Directory>", want: network},
		{name: "another Directory", host: "<Directory /var/www>\n" + allow + "</Directory>", want: network},
		{name: "Directory of the main server", main: "<Directory />\n" + allow + "</Directory>\n", want: network},
		{name: "Location overrides Directory", host: "<Location />\n" + allow + "</Location>\n" + stock, want: network},
		{name: "Proxy section of a balancer", main: "<Proxy balancer://mycluster>\n" + allow + "</Proxy>\n", want: everybody},
		{name: "no restriction", main: stock, want: everybody},
		{name: "Limit", host: "<Location />\n<Limit CONFIG>\n" + allow + "</Limit>\n</Location>", want: network},
		{name: "LimitExcept", host: "<Location />\n<LimitExcept GET>\n" + allow + "</LimitExcept>\n</Location>", want: network},
		{name: "nobody", host: "<Location />\nRequire all denied\n</Location>", want: loopback, manual: "EnableMCPMReceive"},
		{name: "a certificate", host: "<Location />\nRequire ssl-verify-client\n</Location>", want: loopback, manual: "EnableMCPMReceive"},
		{name: "Limit for other methods", host: "<Location />\n<Limit GET POST>\n" + allow + "</Limit>\n</Location>", want: everybody, widens: "Require"},
		{name: "another path", host: "<Location /mcmp>\n" + allow + "</Location>", want: everybody, widens: "Require"},
		{name: "mod_rewrite", host: "RewriteEngine On\nRewriteCond %{REMOTE_ADDR} !^10\\.\nRewriteRule ^ - [F]", want: everybody, widens: "RewriteRule"},
		{name: "mod_rewrite in a host for clients", host: "ProxyPass / balancer://b/\nRewriteEngine On\nRewriteCond %{REMOTE_ADDR} !^10\\.\nRewriteRule ^ - [F]", want: everybody, widens: "RewriteRule"},
		{name: "a certificate in a Location", host: "<Location />\nSSLVerifyClient require\n</Location>", want: everybody, widens: "SSLVerifyClient"},
		{name: "a second, open listener", main: "Listen 6667\n<VirtualHost *:6667>\nEnableMCPMReceive\n</VirtualHost>\n",
			host: "<Location />\n" + allow + "</Location>", want: everybody, widens: "EnableMCPMReceive"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := migratetest.ConvertText(t, "Listen 80\nListen 6666\n"+c.main+"<VirtualHost *:6666>\nEnableMCPMReceive\n"+c.host+"\n</VirtualHost>\n")
			if got := migratetest.ListItems(t, r, "mcmp.allowed_cidrs"); got != c.want {
				t.Errorf("allowed networks:\n%s\nwant\n%s", got, c.want)
			}
			if c.widens != "" {
				expectWidensFirst(t, r, c.widens)
			} else if migratetest.ManualSteps(r) != c.manual {
				t.Errorf("want manual steps %q\n%s", c.manual, r.Report(false))
			}
		})
	}
}

// If the file configures only the MCMP port, that port is kept for workers, and port 80 is assumed
// for clients.
func TestModClusterFileAlone(t *testing.T) {
	const host = "<VirtualHost *:6666>\nEnableMCPMReceive\n</VirtualHost>\n"
	for _, text := range []string{"Listen 6666\n" + host, host, "Listen 6666\nEnableMCPMReceive\n"} {
		r := migratetest.ConvertText(t, text)
		if clients, workers := migratetest.ListenerAddresses(t, r); clients != ":80" || workers != ":6666" || r.Count(migrate.Manual) > 0 || !migratetest.ReportMentions(r, "port", "80 was assumed") {
			t.Errorf("clients at %s, workers at %s\n%s", clients, workers, r.Report(false))
		}
	}
}

// Advice that applies to nearly every configuration is a hint, which only the verbose report shows.
func TestStockAdviceIsNoWarning(t *testing.T) {
	r := migratetest.ConvertText(t, "Listen 80\nListen 6666\n<VirtualHost *:6666>\nEnableMCPMReceive\nRequire local\n</VirtualHost>\nProxyPass /a ajp://10.0.0.1/a\n")
	if len(r.Warnings) > 0 || len(r.Hints) != 7 || strings.Contains(r.Report(false), "hint:") || !migratetest.ReportMentions(r, "hint: WebSockets") {
		t.Error(r.Report(true))
	}
}

func TestStockDefaultCharsetIsAWarning(t *testing.T) {
	r := migratetest.ConvertText(t, "Listen 80\nAddDefaultCharset UTF-8\n")
	if !slices.ContainsFunc(r.Warnings, func(w string) bool { return strings.Contains(w, "charset") }) {
		t.Error(r.Report(true))
	}
}

func TestUnknownDirectivesHaveAReason(t *testing.T) {
	for _, name := range []string{"SSLOpenSSLConfCmd", "ProxyRemote", "H2Padding", "BalancerFoo", "RemoteIPProxiesHeader"} {
		if r := migratetest.ConvertText(t, "Listen 80\n"+name+" x\n"); !migratetest.ReportMentions(r, name, "no equivalent: quorate ") {
			t.Error(r.Report(true))
		}
	}
}

func TestSuggestedArgumentsAreQuoted(t *testing.T) {
	r := migratetest.FakeFiles{"h": "Listen 80\nTimeout ${a;b}\n<IfDefine x&y>\n</IfDefine>\n"}.Convert(t, migrate.Options{}, "h")
	if !migratetest.ReportMentions(r, "--env 'a;b=VALUE'") || !migratetest.ReportMentions(r, "-D 'x&y'") {
		t.Error(r.Report(true))
	}
}

// A <Proxy> section applies to the requests that httpd forwards to its URL, and to no others.
func TestProxySectionScope(t *testing.T) {
	const (
		cluster = "Listen 6666\n<VirtualHost *:6666>\nEnableMCPMReceive\n</VirtualHost>\n"
		office  = "Require ip 10.0.0.0/8"
		granted = "Require all granted"
		allowed = "allow_clients: [10.0.0.0/8]}"
	)
	proxy := func(url, body string) string { return "<Proxy " + url + ">\n" + body + "\n</Proxy>\n" }
	static := proxy("balancer://b", "BalancerMember ajp://10.0.0.1") + "ProxyPass /x balancer://b/x\n"
	const route, reject = "{path_prefix: /x, action: route, balancer: b}\n", "{action: reject}\n"
	for _, c := range []struct{ name, text, want string }{
		{"restricted path of a balancer", static + proxy("balancer://b/x/admin", office), route + reject + "{path_prefix: /x/admin*, " + allowed},
		{"public path of a restricted balancer", static + proxy("balancer://b", office) + proxy("balancer://b/x/public", granted),
			route + reject + "{path_prefix: /x/public*, allow_clients: [all]}\n{path_prefix: /x, " + allowed},
		{"another balancer", static + proxy("balancer://b2/x", office), route + "{action: reject}"},
		{"registered contexts", cluster + proxy("balancer://mycluster", office), "{when: [{field: registered_balancer, regex: ^mycluster}], " + allowed},
		{"path of registered contexts", cluster + proxy("balancer://mycluster/admin", office),
			"{path_prefix: /admin*, when: [{field: registered_balancer, equals: mycluster}], " + allowed},
		{"static route next to registered contexts", cluster + static + proxy("balancer://mycluster", office),
			"{path_prefix: /x, action: route, balancer: b, allow_clients: [all]}\n{when: [{field: registered_balancer}], action: route}\n{action: reject}\n" +
				"{when: [{field: registered_balancer, regex: ^mycluster}], " + allowed},
		{"WebSocket URL", "ProxyPass /x ws://b/x\n" + proxy("ws://b", office),
			"{path_prefix: /x, action: route, balancer: b, rewrite_response: false, " + allowed + "\n{action: reject}"},
		{"WebSocket URL does not open HTTP", "ProxyPass /x http://b/x\n" + proxy("http://b", office) + proxy("ws://b", granted),
			"{path_prefix: /x, action: route, balancer: b, rewrite_response: false, " + allowed + "\n{action: reject}"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := migratetest.ListItems(t, migratetest.ConvertText(t, "Listen 80\n"+c.text), "shared.rules"); got != c.want {
				t.Errorf("rules:\n%s\nwant\n%s", got, c.want)
			}
		})
	}
}

func TestJkOptionsThatChangeThePathCauseAWarning(t *testing.T) {
	for option, want := range map[string]bool{"+ForwardURICompat": true, "+ForwardURICompatUnparsed": true, "-ForwardURICompat": false, "+ForwardURIProxy": false} {
		r := migratetest.ConvertText(t, inVirtualHost("JkOptions "+option))
		if strings.Contains(strings.Join(r.Warnings, "\n"), option[1:]+":") != want {
			t.Errorf("%s: want warning %t, got %q", option, want, r.Warnings)
		}
	}
}

func TestPublishedManagerIsReportedUnlessItsRestrictionOpensIt(t *testing.T) {
	const published = "Listen 80\nProxyPass /manager http://10.0.0.1:8080/manager\n"
	for text, isReported := range map[string]bool{
		published: true,
		published + "<Location /manager>\nRequire ip 10.0.0.0/8\n</Location>\n": false,
		"Listen 80\nProxyPass /filemanager http://10.0.0.1:8080/filemanager\n":  false,
	} {
		r := migratetest.ConvertText(t, text)
		if got := strings.Contains(strings.Join(r.Warnings, "\n"), "{path_prefix: /manager, allow_clients: [NETWORK]}"); got != isReported {
			t.Errorf("%s\nis reported: %t\n%s", text, got, r.Document)
		}
	}
}
