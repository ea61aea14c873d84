package route

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestManagementPagesNeedARuleThatNamesThem(t *testing.T) {
	office, all := []string{"10.0.0.0/8"}, []string{"all"}
	login := fsm.Auth{Type: "basic", File: "/etc/quorate/users"}
	for name, c := range map[string]struct {
		rules                  []fsm.Rule
		closed, served, denied string // comma-separated requests
	}{
		"no rules": {
			closed: "/manager/html, /manager/html 127.0.0.1, /manager/text/list, /manager/status/all, /manager/jmxproxy/?qry=x, /host-manager/html, " +
				"http://localhost/examples/jsp/, http://shop.example/examples/jsp/ 127.0.0.1, " +
				"/host-manager/text/add, /examples/jsp/, /examples/servlets/servlet/SessionExample, /wildfly-services/ejb/v1/invoke",
			served: "/manager, /manager/, /manager/team, /manager/htmlx, /manager/team/html, /managers/html, /shop/manager/html, /examples/react, " +
				"http://127.0.0.1:8000/examples/jsp/ 127.0.0.1, http://localhost/examples/jsp/ ::1, /wildfly-services/",
		},
		"allowlist": {
			rules:  []fsm.Rule{{PathPrefix: "/manager", AllowClients: office}},
			served: "/manager/html 10.0.0.1", denied: "/manager/html", closed: "/host-manager/html 10.0.0.1",
		},
		"one page": {
			rules:  []fsm.Rule{{Path: "/manager/status", AllowClients: all}},
			served: "/manager/status", closed: "/manager/html",
		},
		"pattern": {
			rules:  []fsm.Rule{{PathRegex: "^/(host-)?manager", AllowClients: office}},
			served: "/manager/html 10.0.0.1, /host-manager/html 10.0.0.1", denied: "/host-manager/html",
		},
		"one host": {
			rules:  []fsm.Rule{{Hosts: []string{"admin.example"}, PathPrefix: "/manager", AllowClients: all}},
			served: "http://admin.example/manager/html", closed: "http://shop.example/manager/html",
		},
		"login": {rules: []fsm.Rule{{PathPrefix: "/manager", Auth: login}}, served: "/manager/html"},
		"certificate": {
			rules:  []fsm.Rule{{PathPrefix: "/manager", ClientCertificate: "required"}},
			denied: "/manager/html",
		},
		"restrictions of the whole site": {
			rules:  []fsm.Rule{{AllowClients: office, Auth: login}},
			closed: "/manager/html 10.0.0.1, /wildfly-services/ejb 10.0.0.1",
		},
		"exception for other pages": {
			rules:  []fsm.Rule{{PathRegex: "/status$", AllowClients: all}},
			closed: "/manager/status",
		},
		"rules that restrict nobody": {
			rules:  []fsm.Rule{{PathPrefix: "/manager", Action: "route", Auth: fsm.Auth{Type: "none"}}},
			closed: "/manager/html",
		},
		"exemption from a certificate": {
			rules:  []fsm.Rule{{PathPrefix: "/manager", ClientCertificate: "none"}, {ClientCertificate: "required"}},
			closed: "/manager/html",
		},
		"rewrites": {
			rules: []fsm.Rule{
				{PathRegex: "^/pages/(.*)", RewritePath: "/$1", AllowClients: all},
				{PathPrefix: "/app", ReplacePrefix: "/", AllowClients: all},
				{PathPrefix: "/filemanager", ReplacePrefix: "/", AllowClients: all},
				{PathPrefix: "/tomcat", ReplacePrefix: "/manager", AllowClients: office},
				{PathPrefix: "/manager", ReplacePrefix: "/shop"},
			},
			closed: "/pages/manager/html, /app/manager/html, /filemanager/manager/html", served: "/tomcat/html 10.0.0.1, /manager/html", denied: "/tomcat/html",
		},
		"rewrite to an open page": {
			rules:  []fsm.Rule{{PathRegex: "^/pages/(.*)", RewritePath: "/$1"}, {PathPrefix: "/manager", AllowClients: office}},
			served: "/pages/manager/html 10.0.0.1", denied: "/pages/manager/html",
		},
		"remote services": {
			rules:  []fsm.Rule{{PathPrefix: "/wildfly-services", EncodedSlash: "keep"}},
			served: "/wildfly-services/naming/v1/lookup/x",
		},
	} {
		table := tableWithRules(t, c.rules...)
		for want, list := range map[string]string{"closed": c.closed, "served": c.served, "denied": c.denied} {
			for text := range strings.SplitSeq(list, ", ") {
				if text == "" {
					continue
				}
				d := Decide(table, requestFromText(t, text))
				isRight := map[string]bool{
					"closed": d.Why == ManagementPage && d.Status == http.StatusForbidden,
					"served": d.Node != nil,
					"denied": d.Why == NotAllowed || d.Why == NoCertificate,
				}
				if !isRight[want] {
					t.Errorf("%s: %s: %d, %s; want it %s", name, text, d.Status, d.Cause(), want)
				}
			}
		}
	}
}

func TestManagementPagesAreClosedInEverySpelling(t *testing.T) {
	table := tableWithRules(t)
	for _, target := range []string{
		"/manager;x/html", "/manager/html;jsessionid=1.w1", "/%6danager/h%74ml", "//manager/html", "/manager//html", "/;x/manager/html",
		"/manager/;x/html", "/x/../manager/html", "/manager/./html", "/x/..;/manager/html", "/x/%2e%2e/manager/html",
		"/manager%2Fhtml", "/manager%2fhtml", "/%2Fmanager/html", "/x%2F..%2Fmanager/html", "/manager%5Chtml",
	} {
		f := requestFromText(t, "/")
		var why Reason
		if f.Path, why = ParsePath(target, PathOptions{EncodedSlash: SlashKeep, ResolveDots: true, KeepBackslash: true}); why != None {
			t.Fatal(target, why)
		}
		if d := Decide(table, f); d.Why != ManagementPage {
			t.Errorf("%s: %d, %s", target, d.Status, d.Cause())
		}
	}
}

func TestClosedManagementPageNamesTheRuleThatOpensIt(t *testing.T) {
	got := Explain(tableWithRules(t), requestFromText(t, "/host-manager/html")).Outcome
	want := "403, closed page of the server itself; to open it, start shared.rules with {path_prefix: /host-manager, allow_clients: [NETWORK]}"
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestManagementPageWithoutAWorkerIsNotFound(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/shop")
	if d := Decide(w.table, requestFromText(t, "/manager/html")); d.Why != NoContext {
		t.Errorf("%d, %s", d.Status, d.Cause())
	}
}

func TestForgedAddressOpensNoManagementPage(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/manager")
	w.change(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{{PathPrefix: "/manager", Clients: []string{"10.0.0.0/8"}, AllowClients: []string{"all"}}}
	})
	for addresses, isServed := range map[[2]string]bool{{"10.0.0.1", "10.0.0.2"}: true, {"10.0.0.1", "192.0.2.7"}: false, {"192.0.2.7", "10.0.0.1"}: false} {
		f := hostRequest("localhost/manager/html")
		f.Client, f.OtherClient = netip.MustParseAddr(addresses[0]), new(netip.MustParseAddr(addresses[1]))
		w.table.Match(f, new(Matched))
		if d := Decide(w.table, f); (d.Node != nil) != isServed {
			t.Errorf("%v: got %s", addresses, d.describeOutcome())
		}
	}
}
