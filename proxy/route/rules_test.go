package route

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// tableWithRules returns a table with the given rules and one worker each for /, /shop and /v2.
func tableWithRules(t testing.TB, rules ...fsm.Rule) *Table {
	w := newFixture()
	for i, path := range []string{"/", "/shop", "/v2"} {
		w.start(t, i+1, "localhost", 100, path)
	}
	s := *w.state.Settings()
	s.Rules = rules
	for _, r := range w.apply(t, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, By: "ops", Settings: &s}) {
		if r.Mess != "" {
			t.Fatal(r.Mess)
		}
	}
	return w.table
}

// requestFromText parses a request such as "POST https://shop.example:8443/a?b 10.0.0.1", where the
// port is the listener's. The defaults are GET, http, port 80 or 443, and client 192.0.2.7.
func requestFromText(t testing.TB, text string) *Request {
	f := &Request{Method: "GET", Client: netip.MustParseAddr("192.0.2.7"), Port: 80}
	words := strings.Fields(text)
	if !strings.Contains(words[0], "/") {
		f.Method, words = words[0], words[1:]
	}
	if len(words) > 1 {
		f.Client = netip.MustParseAddr(words[1])
	}
	scheme, rest, absolute := strings.Cut(words[0], "://")
	host, target := "", words[0]
	if absolute {
		slash := strings.IndexByte(rest, '/')
		host, target = rest[:slash], rest[slash:]
		if f.HTTPS = scheme == "https"; f.HTTPS {
			f.Port = 443
		}
		if _, port, ok := strings.Cut(host, ":"); ok {
			fmt.Sscan(port, &f.Port)
		}
	}
	var why Reason
	if f.Path, why = ParsePath(target, PathOptions{EncodedSlash: SlashDecode}); why != None {
		t.Fatal(target, why)
	}
	f.Reuse(host, nil, nil)
	return f
}

// Each matcher of a rule accepts and rejects the expected requests.
func TestRuleMatches(t *testing.T) {
	for _, c := range []struct {
		rule    fsm.Rule
		yes, no string // comma-separated requests that must and must not match
	}{
		{fsm.Rule{}, "/, https://a.example/b", ""},
		{fsm.Rule{Hosts: []string{"Shop.example"}}, "http://shop.example/, http://SHOP.example.:80/x", "http://a.shop.example/, /, http://shop.example.org/"},
		{fsm.Rule{Hosts: []string{"*.shop.example"}}, "http://a.shop.example/, http://a.b.shop.example/", "http://shop.example/, http://ashop.example/"},
		{fsm.Rule{Hosts: []string{"*.example", "a.shop.example"}}, "http://a.shop.example/, http://b.example/", "http://example/"},
		{fsm.Rule{Hosts: []string{"*"}}, "/, http://any.example/", ""},
		{fsm.Rule{Ports: []int{8443, 443}}, "https://a:8443/, https://a/", "/, https://a:9443/"},
		{fsm.Rule{Path: "/login"}, "/login, /login?a=b, /login;x=1", "/, /login/, /login/x"},
		{fsm.Rule{PathPrefix: "/shop"}, "/shop, /shop/x, /sh%6fp", "/, /shopping"},
		{fsm.Rule{PathPrefix: "/shop/"}, "/shop/, /shop/x", "/shop, /shopping"},
		{fsm.Rule{PathPrefix: "/shop*", ReplacePrefix: "/x"}, "/shop, /shop/x, /shopping/y", "/, /sho"},
		{fsm.Rule{Methods: []string{"POST", "PUT"}}, "POST /, PUT /", "GET /, post /"},
		{fsm.Rule{Clients: []string{"10.0.0.0/8", "2001:db8::7"}}, "/ 10.1.2.3, / 2001:db8::7", "/, / 11.0.0.1, / 2001:db8::8"},
		{fsm.Rule{Scheme: "https"}, "https://a/", "http://a/"},
		{fsm.Rule{Scheme: "http"}, "http://a/", "https://a/"},
		{fsm.Rule{Hosts: []string{"a"}, Ports: []int{81}, PathPrefix: "/x", Methods: []string{"GET"}, Scheme: "http"}, "http://a:81/x", "http://a/x, http://b:81/x, http://a:81/, PUT http://a:81/x"},
	} {
		c.rule.Action, c.rule.Status = "reject", 410
		table := tableWithRules(t, c.rule)
		for want, list := range map[bool]string{true: c.yes, false: c.no} {
			for text := range strings.SplitSeq(list, ", ") {
				if text == "" {
					continue
				}
				if d := Decide(table, requestFromText(t, text)); (d.Status == 410) != want {
					t.Errorf("%+v: %s: %d, want a match: %t", c.rule, text, d.Status, want)
				}
			}
		}
	}
}

// The host "*" matches the names that no other rule for the same port lists.
func TestStarMatchesUnlistedHosts(t *testing.T) {
	table := tableWithRules(t,
		fsm.Rule{Hosts: []string{"*"}, Action: "reject", Status: 410},
		fsm.Rule{Hosts: []string{"shop.example", "*.shop.example"}, PathPrefix: "/admin", Action: "reject", Status: 403},
		fsm.Rule{Hosts: []string{"inner.example"}, Ports: []int{81}, Action: "reject", Status: 411},
		fsm.Rule{Hosts: []string{"both.example", "*"}, Ports: []int{82}, Action: "reject", Status: 412},
	)
	for text, want := range map[string]int{
		"http://shop.example/": 0, "http://a.shop.example/x": 0, "http://shop.example/admin": 403, "http://shop.example:81/": 0,
		"http://inner.example/": 410, "http://inner.example:81/": 411, "/": 410, "http://192.0.2.1/": 410,
		"http://both.example:82/": 412, "http://both.example/": 410, "http://x.example:82/": 410,
	} {
		if d := Decide(table, requestFromText(t, text)); d.Status != want {
			t.Errorf("%s: %d, want %d", text, d.Status, want)
		}
	}
}

// Each key is taken from the first matching rule that sets it, independently of other keys. Each
// header name and error page status is a separate key.
func TestFirstMatchingRuleProvidesEachKey(t *testing.T) {
	yes, no, small, large := true, false, int64(10), int64(0)
	set := func(pairs ...string) (c fsm.HeaderChanges) {
		for i := 0; i < len(pairs); i += 2 {
			c.Set = append(c.Set, fsm.Header{Name: pairs[i], Value: pairs[i+1]})
		}
		return c
	}
	table := tableWithRules(t,
		fsm.Rule{PathPrefix: "/.well-known", RedirectToHTTPS: &no},
		fsm.Rule{PathPrefix: "/upload", BodyBytes: &large, ResponseTimeout: 600_000, RequestHeaders: set("x-a", "upload")},
		fsm.Rule{PathPrefix: "/upload", BodyBytes: &small, RequestHeaders: set("X-A", "hidden", "X-B", "b"), ErrorPages: []fsm.ErrorPage{{Status: 503, Text: "upload"}}},
		fsm.Rule{PathPrefix: "/nothing/here", ResponseTimeout: 1},
		fsm.Rule{RedirectToHTTPS: &yes, BodyBytes: &small, ErrorPages: []fsm.ErrorPage{{Status: 502, Text: "bad"}, {Status: 503, Text: "busy"}}},
		fsm.Rule{PathPrefix: "/upload", BodyBytes: &large}, // shadowed by the previous rule
	)
	for text, want := range map[string]string{
		"http://a/.well-known/x": "false body 10, timeout 1s, headers [], 502 bad, 503 busy, rules 2",
		"https://a/upload":       "false body 0, timeout 10m0s, headers [x-a X-B], 502 bad, 503 upload, rules 3",
		"http://a/upload":        "true body 0, timeout 10m0s, headers [x-a X-B], 502 bad, 503 upload, rules 3",
		"https://a/":             "false body 10, timeout 1s, headers [], 502 bad, 503 busy, rules 1",
	} {
		var m Matched
		var d Decision
		f := requestFromText(t, text)
		table.Match(f, &m)
		redirected := d.ByRules(f) && d.Why == ToHTTPS && d.Status == 308
		names := []string{}
		for _, h := range m.Request {
			names = append(names, h.Name)
		}
		applied := 0
		for _, step := range Explain(table, f).Steps {
			if step.Step == "rule" {
				applied++
			}
		}
		bad, _ := m.ErrorPage(502)
		busy, _ := m.ErrorPage(503)
		got := fmt.Sprintf("%t body %d, timeout %s, headers %v, 502 %s, 503 %s, rules %d", redirected, m.BodyBytes(7), m.ResponseTimeout(1e9), names, bad, busy, applied)
		if got != want {
			t.Errorf("%s:\n%s, want\n%s", text, got, want)
		}
		if _, ok := m.ErrorPage(404); ok {
			t.Errorf("%s: a page for 404", text)
		}
		if m.Reset(); m.Any() || m.BodyBytes(7) != 7 || len(m.Request) > 0 {
			t.Errorf("after Reset: %+v", m)
		}
	}
}

// Access rules deny the expected clients, and the checks run in a fixed order.
func TestAccessRulesDenyRequests(t *testing.T) {
	yes := true
	table := tableWithRules(t,
		fsm.Rule{PathPrefix: "/admin/health", AllowClients: []string{"all"}, ClientCertificate: "none"},
		fsm.Rule{PathPrefix: "/admin", AllowClients: []string{"10.0.0.0/8"}},
		fsm.Rule{PathPrefix: "/admin/secret", ClientCertificate: "required"},
		fsm.Rule{PathPrefix: "/closed", AllowClients: []string{"none"}},
		fsm.Rule{PathPrefix: "/old", Action: "redirect", To: "/new", AllowClients: []string{"none"}, RedirectToHTTPS: &yes},
		fsm.Rule{PathPrefix: "/both", RedirectToHTTPS: &yes, AllowClients: []string{"none"}},
	)
	for text, want := range map[string]Reason{
		"/admin/health": None, "/admin": NotAllowed, "/admin 10.1.1.1": None, "/admin/secret 10.1.1.1": NoCertificate, "/admin/secret": NotAllowed,
		"/closed 10.1.1.1": NotAllowed, "/closed/x 127.0.0.1": NotAllowed, "/": None,
		"/old": Redirected, "http://a/both": ToHTTPS, "https://a/both": NotAllowed, "//admin 10.1.1.1": EmptySegment, "//closed": EmptySegment, "/closed//x": NotAllowed,
	} {
		f := requestFromText(t, text)
		d := Decide(table, f)
		if status := map[Reason]int{None: 0, Redirected: 302, ToHTTPS: 308, EmptySegment: 400}[d.Why]; d.Why != want || (d.Why < NotAllowed && d.Status != status) || (d.Why >= NotAllowed && d.Status != 403) {
			t.Errorf("%s: %d %s, want %s", text, d.Status, d.Why, want)
		}
		f.Certificate = true
		if d := Decide(table, f); want == NoCertificate && d.Node == nil {
			t.Errorf("%s with a certificate: %s", text, d.Why)
		}
		// The proxy calls ByRules before it reads the body, and must get the same result.
		var m Matched
		var early Decision
		f.Certificate = false
		table.Match(f, &m)
		if answered := early.ByRules(f); f.Path.Collapsed == "" && (answered != (want != None) || (early != d && answered)) {
			t.Errorf("%s before the body: %+v, want %+v", text, early, d)
		}
	}
}

// keep_path appends the rest of the path to the redirect target, and never redirects to another
// host.
func TestRedirectKeepsPath(t *testing.T) {
	for _, c := range []struct{ path, prefix, to, target, want string }{
		{"", "", "https://new.example", "/", "https://new.example/"},
		{"", "/", "https://new.example/", "/a%2520b/c;x=1?d=e", "https://new.example/a%2520b/c;x=1?d=e"},
		{"", "/old", "https://new.example/x", "/old", "https://new.example/x"},
		{"", "/old", "https://new.example/x", "/old?a=b", "https://new.example/x?a=b"},
		{"", "/old", "https://new.example/x/", "/%6Fld/y", "https://new.example/x/y"},
		{"", "/old/", "/new", "/old/y/", "/new/y/"},
		{"", "/old", "/", "/old//evil.example/y", "/evil.example/y"},
		{"", "/old", "/new?a=b", "/old?c=d", "/new?a=b"},
		{"", "/old", "https://new.example/x?a=b", "/old/y?c=d", "https://new.example/x/y?a=b"},
		{"", "/old", "https://new.example?a=b#c", "/old/y", "https://new.example/y?a=b#c"},
		{"", "/old", "https://new.example/x?", "/old/y?c=d", "https://new.example/x/y"},
		{"", "/old", "https://new.example/x#a", "/old/y?c=d", "https://new.example/x/y?c=d#a"},
		{"", "/old", "/new", "/old;jsessionid=1", "/new"},
		{"/old", "/", "/new", "/old?c=d", "/new?c=d"},
	} {
		r := fsm.Rule{Path: c.path, PathPrefix: c.prefix, Action: "redirect", Status: 301, To: c.to, KeepPath: true}
		if d := Decide(tableWithRules(t, r), requestFromText(t, c.target)); d.Location != c.want || d.Status != 301 {
			t.Errorf("%+v: %d to %s", c, d.Status, d.Location)
		}
		r.KeepPath = false
		if d := Decide(tableWithRules(t, r), requestFromText(t, c.target)); d.Location != c.to {
			t.Errorf("%+v, not kept: %s", c, d.Location)
		}
	}
}

// replace_prefix changes the forwarded path, and the context is looked up with the new path.
func TestReplacePrefix(t *testing.T) {
	for _, c := range []struct{ path, prefix, with, target, sent, match, context string }{
		{"", "/api/v1", "/v2", "/api/v1", "/v2", "/v2", "/v2"},
		{"", "/api/v1", "/v2", "/api/v1/x%2520y/?q=/api/v1", "/v2/x%2520y/?q=/api/v1", "/v2/x%20y/", "/v2"},
		{"", "/api/v1/", "/v2/", "/api/v%31/x", "/v2/x", "/v2/x", "/v2"},
		{"", "/api", "/", "/api", "/", "/", "/"},
		{"", "/api", "/", "/api?q", "/?q", "/", "/"},
		{"", "/api", "/", "/api/shop;a=1/x;jsessionid=1.w1", "/shop;a=1/x;jsessionid=1.w1", "/shop/x", "/shop"},
		{"", "/api", "/", "/api;jsessionid=1.w1", "/;jsessionid=1.w1", "/", "/"},
		{"", "/api", "/v2", "/api;jsessionid=1.w1?q", "/v2;jsessionid=1.w1?q", "/v2", "/v2"},
		{"", "/", "/shop", "/x", "/shop/x", "/shop/x", "/shop"},
		{"", "", "/shop", "/", "/shop/", "/shop/", "/shop"},
		{"", "/api", "/a b%", "/api/x", "/a%20b%25/x", "/a b%/x", "/"},
		{"", "/api", "/v2", "/api//x", "/v2//x", "/v2//x", "/v2"},
		{"/", "/", "/shop/start", "/", "/shop/start", "/shop/start", "/shop"},
	} {
		table := tableWithRules(t, fsm.Rule{Path: c.path, PathPrefix: c.prefix, ReplacePrefix: c.with})
		f := requestFromText(t, c.target)
		if d := Decide(table, f); d.Path != c.context || f.Path.Target != c.target {
			t.Errorf("%+v: context %s (%s), and the facts have %s", c, d.Path, d.Why, f.Path.Target)
		}
		var m Matched
		table.Match(f, &m)
		_, query, _ := strings.Cut(c.sent, "?")
		if f.Path.Target != c.sent || f.Path.Match != c.match || strings.TrimPrefix(f.Path.Query(), "?") != query {
			t.Errorf("%+v: sent %s, matched %s, query %s", c, f.Path.Target, f.Path.Match, f.Path.Query())
		}
		if d := Decide(table, f); d.Path != c.context {
			t.Errorf("%+v after Match: context %s", c, d.Path)
		}
	}
}

// A request keeps its matched rules even if the rules change before a worker is selected.
func TestRequestKeepsMatchedRules(t *testing.T) {
	before, after := tableWithRules(t, fsm.Rule{PathPrefix: "/api", ReplacePrefix: "/shop"}), tableWithRules(t, fsm.Rule{Action: "reject"})
	f, m := requestFromText(t, "/api/x"), new(Matched)
	before.Match(f, m)
	if d := Decide(after, f); d.Path != "/shop" {
		t.Errorf("%+v", d)
	}
	f, m = requestFromText(t, "/api/x"), new(Matched)
	tableWithRules(t).Match(f, m)
	if d := Decide(after, f); d.Path != "/" {
		t.Errorf("%+v", d)
	}
}

func TestExplainRules(t *testing.T) {
	yes, size := true, int64(1<<20)
	table := tableWithRules(t,
		fsm.Rule{Hosts: []string{"shop.example", "*.shop.example"}, Ports: []int{80}, PathPrefix: "/api", Methods: []string{"GET"}, Clients: []string{"192.0.2.0/24"}, Scheme: "http",
			ReplacePrefix: "/v2", Action: "route", Balancer: "MyCluster", RequestHeaders: fsm.HeaderChanges{Remove: []string{"X-A"}}},
		fsm.Rule{BodyBytes: &size, ResponseTimeout: 90_000, RedirectToHTTPS: new(bool), AllowClients: []string{"all"}, ClientCertificate: "none",
			RequestHeaders: fsm.HeaderChanges{Remove: []string{"x-a", "X-B"}}, ResponseHeaders: fsm.HeaderChanges{Remove: []string{"Server"}},
			ErrorPages: []fsm.ErrorPage{{Status: 503, Text: "busy"}}},
		fsm.Rule{RedirectToHTTPS: &yes},
		fsm.Rule{Path: "/gone", Hosts: []string{"*"}, Action: "reject", Status: 410},
	)
	for text, want := range map[string]string{
		"http://shop.example/api/x": `shared.rules[0] for shop.example, *.shop.example port 80 GET /api from 192.0.2.0/24 over http: only balancer mycluster, replace_prefix /v2, request_headers X-A
shared.rules[1] for all requests: allow_clients all, client_certificate none, redirect_to_https false, body_bytes 1048576, response_timeout 1m30s, request_headers X-B, response_headers Server, error_pages 503
`,
		"/gone": `shared.rules[1] for all requests: response_headers Server, error_pages 503
shared.rules[3] for other hosts /gone (exact path): reject
`,
	} {
		var got strings.Builder
		for _, s := range Explain(table, requestFromText(t, text)).Steps {
			if s.Step == "rule" {
				fmt.Fprintln(&got, s.Detail)
			}
		}
		if got.String() != want {
			t.Errorf("%s:\n%swant\n%s", text, got.String(), want)
		}
	}
}

// Rule matching does not allocate once the request's buffers have grown.
func TestRulesAllocateNothing(t *testing.T) {
	size := int64(1)
	table := tableWithRules(t,
		fsm.Rule{Hosts: []string{"shop.example"}, PathPrefix: "/api", ReplacePrefix: "/v2", AllowClients: []string{"192.0.2.0/24"},
			RequestHeaders: fsm.HeaderChanges{Set: []fsm.Header{{Name: "X-A", Value: "$client_ip"}}}},
		fsm.Rule{BodyBytes: &size, ResponseTimeout: 1, ResponseHeaders: fsm.HeaderChanges{Remove: []string{"Server", "Via"}}})
	for _, text := range []string{"http://shop.example/api/x?y", "http://other.example/", "http://shop.example/api//x"} {
		first, m := requestFromText(t, text), new(Matched)
		if n := testing.AllocsPerRun(100, func() {
			f := *first
			var d Decision
			table.Match(&f, m)
			if d.ByRules(&f) {
				t.Fatal(d.Why)
			}
			if d.Decide(table, &f); d.Node == nil {
				t.Fatal(d.Why)
			}
			m.Reset()
		}); n != 0 {
			t.Errorf("%s: %v allocations", text, n)
		}
	}
}

// Table.Openings finds applications that a rule blocks for some hosts but that are reachable under
// another host name.
func TestRuleBypassesAreFound(t *testing.T) {
	closed := fsm.Rule{Hosts: []string{"admin.example"}, PathPrefix: "/manager", AllowClients: []string{"10.0.0.0/8"}}
	certificate := fsm.Rule{Hosts: []string{"*.in.example"}, PathPrefix: "/", ClientCertificate: "required"}
	for what, c := range map[string]struct {
		alias string // aliases of a self-registered worker
		hosts string // hosts of a static worker; "" if there is none
		use   string // value of shared.use_alias
		rules []fsm.Rule
		want  string // the expected bypass as "RULE KEY PATH by HOST", or "" if there is none
	}{
		"any name leads there":         {"localhost", "", "auto", []fsm.Rule{closed}, "0 allow_clients /manager by "},
		"for the whole host":           {"localhost", "", "auto", []fsm.Rule{certificate}, "0 client_certificate /manager by "},
		"names have to be known":       {"admin.example", "", "true", []fsm.Rule{closed}, ""},
		"another name of the worker":   {"admin.example,www.example", "", "true", []fsm.Rule{closed}, "0 allow_clients /manager by www.example"},
		"a fixed worker with hosts":    {"", "admin.example", "auto", []fsm.Rule{closed}, ""},
		"a fixed worker for all hosts": {"", "*", "auto", []fsm.Rule{closed}, "0 allow_clients /manager by "},
		"beside one for all hosts":     {"*", "admin.example", "auto", []fsm.Rule{{Hosts: closed.Hosts, AllowClients: closed.AllowClients}}, ""},
		"all other names are closed":   {"localhost", "", "auto", []fsm.Rule{closed, {Hosts: []string{"*"}, Action: "reject"}}, ""},
		"but one that has a rule": {"localhost", "", "auto", []fsm.Rule{closed, {Hosts: []string{"*"}, Action: "reject"}, {Hosts: []string{"www.example"}, PathPrefix: "/x", Action: "reject", Status: 410}},
			"0 allow_clients /manager by www.example"},
		"a password": {"localhost", "", "auto", []fsm.Rule{{Hosts: closed.Hosts, Auth: fsm.Auth{Type: "basic", File: "/etc/users"}}},
			"0 auth /manager by "},
		"also for other names": {"localhost", "", "auto", []fsm.Rule{{Hosts: []string{"admin.example", "*"}, AllowClients: closed.AllowClients}, {Hosts: []string{"www.example"}, Action: "route"}},
			""},
		"other names are closed on the port": {"localhost", "", "auto", []fsm.Rule{closed, {Ports: []int{8443}, Hosts: closed.Hosts, Action: "route"}, {Ports: []int{8443}, Action: "reject"}},
			""},
		"a name after many rules for one host": {"localhost", "", "auto",
			append(slices.Repeat([]fsm.Rule{closed}, maxBypassHosts), fsm.Rule{Hosts: []string{"*"}, Action: "reject"}, fsm.Rule{Hosts: []string{"www.example"}, Action: "route"}),
			"0 allow_clients /manager by www.example"},
		"a name after a wildcard": {"admin.example,*.b.example,www.example", "", "true", []fsm.Rule{closed},
			"0 allow_clients /manager by www.example"},
		"closed for all":       {"localhost", "", "auto", []fsm.Rule{{PathPrefix: "/manager", AllowClients: []string{"none"}}}, ""},
		"a host that is gone":  {"localhost", "", "auto", []fsm.Rule{{Hosts: []string{"old.example"}, Action: "reject"}}, ""},
		"a path that is gone":  {"localhost", "", "auto", []fsm.Rule{{Hosts: []string{"old.example"}, Path: "/manager/x", Action: "reject"}}, "0 action /manager/x by "},
		"it closes nobody out": {"localhost", "", "auto", []fsm.Rule{{Hosts: []string{"a.example"}, AllowClients: []string{"all"}}}, ""},
	} {
		w := newFixture()
		if c.alias != "" {
			w.start(t, 1, c.alias, 100, "/manager")
		}
		if c.hosts != "" {
			fixed := nodeConfig(9000)
			fixed.Fixed, fixed.Cookie = true, ""
			enable := appCommand(fsm.OpEnable, "f1", c.hosts, "/manager")
			enable.Origin = fsm.FromOperator
			w.apply(t, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromOperator, Route: "f1", Config: fixed}, enable)
		}
		s := *w.state.Settings()
		s.UseAlias, s.Rules = c.use, c.rules
		w.apply(t, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, By: "ops", Settings: &s})
		got := ""
		for _, o := range NewBypassSearch(w.table).All() {
			got += fmt.Sprintf("%d %s %s by %s", o.Rule, o.Key, o.Path, o.Host)
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", what, got, c.want)
		}
	}
}

func TestFilesAreServedUnlessWorkersAreTheFallback(t *testing.T) {
	for _, c := range []struct {
		rule        fsm.Rule
		want        Files
		why         Reason
		description string
	}{
		{fsm.Rule{}, Files{Root: "/srv", Index: "index.html"}, FromFiles, "index.html"},
		{fsm.Rule{Index: "a", Fallback: "/b"}, Files{Root: "/srv", Index: "a", Fallback: "/b"}, FromFiles, "a and fallback /b"},
		{fsm.Rule{Fallback: "workers", Balancer: "mycluster"}, Files{Root: "/srv", Index: "index.html", ToWorkers: true}, None, "index.html and fallback workers of balancer mycluster"},
	} {
		c.rule.Action, c.rule.Root = "files", "/srv"
		table, f, m := tableWithRules(t, c.rule), pathRequest("/shop"), new(Matched)
		table.Match(f, m)
		if d := Decide(table, f); !m.ServesFiles() || m.Files() != c.want || d.Why != c.why {
			t.Errorf("got %+v and %q, want %+v and %q", m.Files(), d.Why, c.want, c.why)
		}
		wantSteps(t, table, f, "rule", "shared.rules[0] for all requests: files from /srv with index "+c.description)
	}
}

func TestByRulesLeavesEmptySegmentsToDecideUnlessARuleActsFirst(t *testing.T) {
	denied, auth := []string{"none"}, fsm.Auth{Type: "basic", File: "/etc/users"}
	for _, c := range []struct {
		target string
		rule   fsm.Rule
		want   Reason
	}{
		{"/a/b", fsm.Rule{PathPrefix: "/other", AllowClients: denied}, None},
		{"/a/b", fsm.Rule{AllowClients: denied}, NotAllowed},
		{"/a//b", fsm.Rule{AllowClients: denied}, None},
		{"/a//b", fsm.Rule{AllowClients: denied, Auth: auth}, NotAllowed},
		{"/a//b", fsm.Rule{AllowClients: denied, RateLimit: fsm.RateLimit{Requests: 1, Per: 1}}, NotAllowed},
		{"/a//b", fsm.Rule{AllowClients: denied, Action: "files", Root: "/srv"}, NotAllowed},
		{"/a//b", fsm.Rule{Path: "/a//b", Auth: auth}, EmptySegment},
	} {
		f := pathRequest(c.target)
		tableWithRules(t, c.rule).Match(f, new(Matched))
		var d Decision
		if decided := d.ByRules(f); d.Why != c.want || decided != (c.want != None) {
			t.Errorf("%s: got %t and %q, want %q", c.target, decided, d.Why, c.want)
		}
	}
}

func TestUnchangedRuleKeepsItsCounter(t *testing.T) {
	// Each letter is a rule for the path with that name. Before the change, a, b and c have matched
	// one, two and three requests.
	for after, want := range map[string][]uint64{"abc": {1, 2, 3}, "axbc": {1, 0, 2, 3}, "bc": {2, 3}, "axc": {1, 0, 3}, "aabc": {1, 0, 2, 3}, "abcx": {1, 2, 3, 0}} {
		w := newFixture()
		setRules := func(names string) {
			w.change(t, func(s *fsm.Settings) {
				s.Rules = nil
				for _, name := range names {
					s.Rules = append(s.Rules, fsm.Rule{PathPrefix: "/" + string(name), Action: "reject"})
				}
			})
		}
		setRules("abc")
		for _, name := range "abbccc" {
			var m Matched
			w.table.Match(pathRequest("/"+string(name)), &m)
			m.Count()
		}
		setRules(after)
		var got []uint64
		for i, r := range w.table.RuleCounters() {
			got = append(got, r.Requests)
			if r.Matches != "/"+after[i:i+1] || !slices.Equal(r.Effects, []string{"reject"}) {
				t.Errorf("%s: got %+v", after, r)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", after, got, want)
		}
	}
}

func TestDeniesPath(t *testing.T) {
	table := tableWithRules(t, fsm.Rule{PathRegex: `/index\.html$`, AllowClients: []string{"none"}}, fsm.Rule{Action: "route"})
	for target, want := range map[string]bool{"/a/index.htm": false, "/a//index.html": true} {
		f := pathRequest("/a/")
		table.Match(f, new(Matched))
		p, _ := ParsePath(target, PathOptions{})
		if d := new(Decision); d.DeniesPath(f, p) != want || (want && d.Status != 403) {
			t.Errorf("%s: status %d, want denial: %t", target, d.Status, want)
		}
	}
}

// BenchmarkPathRules routes a request that no rule matches.
func BenchmarkPathRules(b *testing.B) {
	for _, c := range []struct{ name, path string }{{"elsewhere", "/shop/index.html"}, {"similar", "/old/page-00042x"}} {
		for _, n := range []int{100, 5000} {
			b.Run(fmt.Sprintf("%s/%d", c.name, n), func(b *testing.B) {
				table, f := redirectTable(b, n), requestFromText(b, c.path)
				var m Matched
				var d Decision
				defer reportCPU(b)()
				for b.Loop() {
					table.Match(f, &m)
					if d.Decide(table, f); d.Node == nil {
						b.Fatal(d.Why)
					}
					m.Reset()
				}
			})
		}
	}
}

// redirectTable returns a table with redirects for n old pages. Every second rule matches by
// prefix.
func redirectTable(t testing.TB, n int) *Table {
	rules := make([]fsm.Rule, n)
	for i := range rules {
		rules[i] = fsm.Rule{PathPrefix: fmt.Sprintf("/old/page-%05d", i), Action: "redirect", To: "/new"}
		if i%2 == 0 {
			rules[i].Path, rules[i].PathPrefix = rules[i].PathPrefix, "/"
		}
	}
	return tableWithRules(t, rules...)
}

type oneHeader string

func (h oneHeader) HeaderValue(_ string, at int) (string, int) { return string(h), 1 - at }

func TestRulesSeeHeadersCookiesAndThePublicHost(t *testing.T) {
	table := tableWithRules(t, fsm.Rule{When: []fsm.Condition{{Header: "X-A", Equals: "1"}, {Cookie: "b"}}, Action: "redirect", To: "https://$host/"})
	f := pathRequest("/", "b=2")
	f.Headers, f.PublicHost = oneHeader("1"), "shop.example:8080"
	if got := Decide(table, f).Location; got != "https://shop.example/" {
		t.Errorf("got %q", got)
	}
}

func when(conditions ...fsm.Condition) []fsm.Condition { return conditions }

func TestMatchedDropsUnsuitableResponseHeaders(t *testing.T) {
	set := []fsm.Header{{Name: "Cache-Control", Value: "max-age=60"}, {Name: "Content-Type", Value: "text/css"}}
	var m Matched
	tableWithRules(t, fsm.Rule{ResponseHeaders: fsm.HeaderChanges{Set: set}}).Match(pathRequest("/"), &m)
	m.DropLifetimeChanges()
	if len(m.Response) != 1 || m.Response[0].Name != "Content-Type" {
		t.Errorf("without the lifetime: got %v", m.Response)
	}
	m.DropContentChanges(503)
	if len(m.Response) > 0 {
		t.Errorf("for an error page: got %v", m.Response)
	}
}
