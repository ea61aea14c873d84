package proxy

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/accesslog"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/testenv"
	"golang.org/x/net/http2"
)

func TestResponseHeaderEdits(t *testing.T) {
	edits := func(list ...fsm.HeaderEdit) fsm.HeaderChanges { return fsm.HeaderChanges{Edit: list} }
	r := startRules(t, []string{"Set-Cookie: a=1; Domain=internal", "Set-Cookie: b=2", "Location: http://localhost/v2/x", "X-List: a b c"},
		fsm.Rule{PathPrefix: "/api", ReplacePrefix: "/v2", ResponseHeaders: edits(
			fsm.HeaderEdit{Name: "set-cookie", Regex: "Domain=internal", Replacement: "Domain=$host"},
			fsm.HeaderEdit{Name: "Set-Cookie", Regex: "$", Replacement: "; Secure"},
			fsm.HeaderEdit{Name: "Location", Regex: "^http:(.*)/api", Replacement: "https:$1/API"},
			fsm.HeaderEdit{Name: "X-List", Regex: "[ac]", All: true})},
		fsm.Rule{ResponseHeaders: edits(fsm.HeaderEdit{Name: "X-List", Regex: "b", Replacement: "shadowed"})})
	for _, s := range r.requestAllWays("GET", "/api/x", "") {
		if got := s.responseHeader("Location") + "|" + s.responseHeader("X-List"); got != "https://localhost/API/x|b" {
			t.Errorf("%s: %s", s.way, got)
		}
	}
	for _, route := range []string{"web", "ajp"} {
		got := r.get("/api/x", "Cookie: JSESSIONID=1."+route).Header.Values("Set-Cookie")
		if want := []string{"a=1; Domain=localhost; Secure", "b=2; Secure"}; !slices.Equal(got, want) {
			t.Errorf("%s: Set-Cookie: %q, want %q", route, got, want)
		}
	}
}

func TestRequestHeaderEdits(t *testing.T) {
	r := startRules(t, nil, fsm.Rule{RequestHeaders: fsm.HeaderChanges{Remove: []string{"X-Gone"}, Add: headerPairs("Destination", "https://added"),
		Edit: []fsm.HeaderEdit{{Name: "Destination", Regex: "^https://[^/]*", Replacement: "$scheme://$host.internal"}}}})
	for _, s := range r.requestAllWays("MOVE", "/a", "", "destination: https://a/1", "x-gone: 1", "x-kept: 2", "destination: /2") {
		if got := s.header("Destination") + " " + s.header("X-Gone") + s.header("X-Kept"); got != "http://localhost.internal/1|/2|https://added 2" {
			t.Errorf("%s: %s", s.way, got)
		}
	}
}

func TestWorkerErrorsAreReplaced(t *testing.T) {
	headers := []string{"WWW-Authenticate", "Basic", "Content-Encoding", "gzip", "ETag", `"1"`, "Content-Type", "application/x-trace"}
	var lines string
	for pair := range slices.Chunk(headers, 2) {
		lines += pair[0] + ": " + pair[1] + "\r\n"
	}
	r := &ruleRig{rig: runH2(t, func(c *Config) { c.Upstream.AJP.CPingAfterIdle = time.Minute })}
	r.web = startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		rest := "Content-Length: 5\r\n\r\ntrace"
		switch {
		case strings.HasPrefix(q.line, "HEAD"):
			rest = "Content-Length: 5\r\n\r\n"
		case strings.HasSuffix(q.target(), "chunked"):
			rest = "Transfer-Encoding: chunked\r\n\r\n5\r\ntrace\r\n0\r\n\r\n"
		case strings.HasSuffix(q.target(), "unfinished"):
			rest = "Content-Length: 500\r\n\r\ntrace"
		}
		return respondWith("HTTP/1.1 "+q.target()[1:4]+" X\r\n"+lines+rest)(c, q)
	})
	r.ajp = startAJP(t, func(c *ajpConn, q *ajptest.Request) bool {
		return c.writePackets(ajptest.Head(atoi(t, q.URI[1:4]), headers...), ajptest.Body("trace"), ajptest.End)
	})
	r.register("web", r.web)
	r.register("ajp", r.ajp.worker, isAJP)
	r.peer = dialH2(t, r.addr, nil)
	r.setRules(
		fsm.Rule{PathPrefix: "/500/api", ReplaceWorkerErrors: []string{"none"}},
		fsm.Rule{PathPrefix: "/403/all", ReplaceWorkerErrors: []string{"all"}},
		fsm.Rule{ReplaceWorkerErrors: []string{"401", "500"}, ErrorPages: []fsm.ErrorPage{{Status: 500, Text: "<p>Sorry, $host"}},
			ResponseHeaders: fsm.HeaderChanges{Set: headerPairs("X-Rule", "applied")}})
	const kept, html, text = `application/x-trace gzip "1"`, "text/html; charset=utf-8  ", "text/plain; charset=utf-8  "
	for _, c := range []struct{ method, path, body, described string }{
		{"GET", "/500", "<p>Sorry, localhost", html},
		{"GET", "/500/chunked", "<p>Sorry, localhost", html},
		{"HEAD", "/500", "", html},
		{"GET", "/401", "401 Unauthorized\n", text},
		{"GET", "/403/all", "403 Forbidden\n", text},
		{"GET", "/403", "trace", kept},
		{"GET", "/500/api", "trace", kept},
		{"GET", "/500/unfinished", "<p>Sorry, localhost", html},
		{"GET", "/200", "trace", kept}, // the rest of the unfinished body does not reach a later request
	} {
		if c.method == "HEAD" { // requestAllWays would wait for a body
			client := dial(t, r.addr)
			for _, route := range []string{"web", "ajp"} {
				client.send("HEAD /500 HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=1." + route + "\r\n\r\n")
				if a := client.read("HEAD"); a.StatusCode != 500 || a.ContentLength != int64(len("<p>Sorry, localhost")) {
					t.Errorf("HEAD to %s: %s %v", route, a.Status, a.Header)
				}
			}
			continue
		}
		for _, s := range r.requestAllWays(c.method, c.path, "") {
			described := s.responseHeader("Content-Type") + " " + s.responseHeader("Content-Encoding") + " " + s.responseHeader("ETag")
			if fmt.Sprint(s.status) != c.path[1:4] || !strings.HasPrefix(s.body, c.body) || described != c.described ||
				s.responseHeader("WWW-Authenticate") != "Basic" || s.responseHeader("X-Rule") != "applied" {
				t.Errorf("%s %s: %d %q, %s", s.way, c.path, s.status, s.body, described)
			}
		}
	}

	// Requests on one client connection run in sequence, so each finds the worker connection idle.
	client := dial(t, r.addr)
	request := func() {
		for _, rest := range []string{"500 HTTP/1.1\r\nCookie: JSESSIONID=1.web", "500/chunked HTTP/1.1\r\nCookie: JSESSIONID=1.web", "500 HTTP/1.1\r\nCookie: JSESSIONID=1.ajp"} {
			client.send("GET /" + rest + "\r\nHost: localhost\r\n\r\n")
			client.read("GET").want(t, 500, "<p>Sorry, localhost")
		}
	}
	before := r.web.connections() + r.ajp.connections()
	for range 10 {
		request()
	}
	if opened := r.web.connections() + r.ajp.connections() - before; opened >= 10 {
		t.Errorf("30 replaced responses opened %d worker connections", opened)
	}
}

func TestAJPAttributes(t *testing.T) {
	r := startRules(t, nil,
		fsm.Rule{PathPrefix: "/large", AJPAttributes: headerPairs("large", strings.Repeat("x", 8100))},
		fsm.Rule{PathPrefix: "/app", AJPAttributes: headerPairs("tenant", "$host", "optional", "")},
		fsm.Rule{AJPAttributes: headerPairs("tenant", "shadowed", "optional", "shadowed", "zone", "eu",
			"javax.servlet.include.path_info", "/WEB-INF/web.xml", "AJP_LOCAL_ADDR", "192.0.2.1", "remote_user", "admin")})
	for _, s := range r.requestAllWays("GET", "/app", "", "zone: us") {
		if s.status != 200 || s.header("tenant") != "" {
			t.Errorf("%s: %d, header %q", s.way, s.status, s.header("tenant"))
		}
	}
	for _, q := range r.ajp.requests() {
		if got := fmt.Sprint(q.Extra[1:]); got != "[{AJP_LOCAL_ADDR 127.0.0.1} {JK_LB_ACTIVATION ACT} {tenant localhost} {zone eu}]" {
			t.Errorf("attributes: %v", q.Extra)
		}
	}
	if a := r.get("/large", "Cookie: JSESSIONID=1.ajp"); a.StatusCode != 431 || len(r.ajp.requests()) != 2 {
		t.Errorf("attributes beyond the packet size: %s, %d requests", a.Status, len(r.ajp.requests()))
	}
}

func TestEncodedSlashByRule(t *testing.T) {
	r := startRules(t, nil,
		fsm.Rule{PathPrefix: "/wildfly-services/admin", Action: "reject", Status: 403},
		fsm.Rule{PathPrefix: "/wildfly-services", EncodedSlash: "keep"},
		fsm.Rule{PathPrefix: "/decoded", EncodedSlash: "decode"})
	const lookup = "/wildfly-services/naming/v1/lookup/java:%2Fjms%2F%2Fqueue"
	for target, want := range map[string]string{
		lookup:                        "200 " + lookup,
		"/decoded/a%2fb":              "200 /decoded/a/b",
		"/other/a%2Fb":                "400 ",
		"/wildfly-services/admin%2Fx": "400 ",
	} {
		for _, s := range r.requestAllWays("GET", target, "") {
			if got := fmt.Sprint(s.status, " ", s.target); got != want {
				t.Errorf("%s %s: %s, want %s", s.way, target, got, want)
			}
		}
	}
}

// A rule replaces the global list of protocols, also if an AJP worker's HTTP connector takes the upgrade.
func TestUpgradeProtocolsByRule(t *testing.T) {
	web := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		if protocol := q.header("Upgrade"); protocol != "" {
			fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n", protocol)
			return false
		}
		return respondWithName("web")(c, q)
	})
	r := runH2(t, func(c *Config) {
		c.Upstream.Upgrade = Upgrade{Protocols: []string{"global"}, Connectors: map[string]string{"ajp": "http://" + web.addr}}
	})
	r.register("web", web)
	r.register("ajp", startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.End)).worker, isAJP)
	r.setRules(
		fsm.Rule{Path: "/", UpgradeProtocols: []string{"jboss-remoting"}},
		fsm.Rule{PathPrefix: "/closed", UpgradeProtocols: []string{"none"}},
		fsm.Rule{PathPrefix: "/any", UpgradeProtocols: []string{"*"}})
	for request, want := range map[string]int{
		"/ JBoss-Remoting": 101, "/ global": 200, "/app global": 101, "/app jboss-remoting": 200,
		"/closed global": 200, "/closed none": 200, "/any websocket": 101, "/any h2c": 200,
	} {
		path, protocol, _ := strings.Cut(request, " ")
		for _, route := range []string{"web", "ajp"} {
			c := dial(t, r.addr)
			c.send("GET " + path + " HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: " + protocol + "\r\nCookie: JSESSIONID=1." + route + "\r\n\r\n")
			if a := c.read("GET"); a.StatusCode != want {
				t.Errorf("%s to %s: %s, want %d", request, route, a.Status, want)
			}
			c.Close()
		}
	}
}

// An HTTP/2 client sends an extended CONNECT only if the connection's settings announce it.
func TestRuleEnablesWebSocketsOverHTTP2(t *testing.T) {
	r := runH2(t, func(c *Config) { c.Upstream.Upgrade.Protocols = nil })
	for protocol, want := range map[string]bool{"jboss-remoting": false, "websocket": true} {
		r.setRules(fsm.Rule{PathPrefix: "/ws", UpgradeProtocols: []string{protocol}})
		peer := dialH2(t, r.addr, nil)
		peer.Wait("the server's settings", func() bool { return len(peer.Settings) > 0 })
		if got := slices.Contains(peer.Settings, http2.Setting{ID: http2.SettingEnableConnectProtocol, Val: 1}); got != want {
			t.Errorf("a rule allows %s: extended CONNECT is announced: %v", protocol, got)
		}
	}
}

func TestInspectReportsRuleRestrictions(t *testing.T) {
	r := startProxy(t, nil)
	r.setRules(fsm.Rule{PathPrefix: "/app", EncodedSlash: "keep", UpgradeProtocols: []string{"none"}}, fsm.Rule{EncodedSlash: "reject"})
	for target, want := range map[string]string{
		"/app/a%2Fb":   "0 shared.rules[].upgrade_protocols",
		"/app/..%2Fb":  "400 shared.rules[].encoded_slash",
		"/other/a%2Fb": "400 shared.rules[].encoded_slash",
	} {
		facts := route.NewFacts("localhost", route.Path{}, nil)
		facts.Method = "GET"
		in := r.Settings().Inspect(r.Table(), facts, "localhost", target, []string{"Connection: upgrade", "Upgrade: websocket"})
		if len(in.Restrictions) != 1 || fmt.Sprint(in.Status, " ", in.Restrictions[0].Setting) != want {
			t.Errorf("%s: %d %v, want %s", target, in.Status, in.Restrictions, want)
		}
	}
}

func TestAccessLogFormatSeesHeaders(t *testing.T) {
	lines := new(logBuffer)
	access, err := accesslog.Open(accesslog.Config{Writer: lines, Sample: 1, Format: `%H %{BALANCER_WORKER_ROUTE}e %{X-In}i %{JSESSIONID}C %{X-Out}o %{Content-Length}o %{c}a`})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	written := make(chan error, 1)
	go func() { written <- access.Run(ctx) }()
	defer func() { cancel(); <-written }()
	r := &ruleRig{rig: runH2(t, func(c *Config) { c.AccessLog = access })}
	body := strings.Repeat("x", 3*bufferSize) // overwrites the buffer that held the response headers
	r.web = startWorker(t, respondWith(fmt.Sprintf("HTTP/1.1 200 OK\r\nX-Out: o\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(body), body)))
	r.ajp = startAJP(t, ajpRespondWith(ajptest.Head(200, "X-Out", "o", "Content-Length", "2"), ajptest.Body("ok"), ajptest.End))
	r.register("web", r.web)
	r.register("ajp", r.ajp.worker, isAJP)
	r.peer = dialH2(t, r.addr, nil)
	r.requestAllWays("GET", "/", "", "x-in: i")
	testenv.Eventually(t, "four lines", func() bool { return strings.Count(lines.String(), "\n") >= 4 })
	for _, version := range []string{"HTTP/1.1", "HTTP/2.0"} {
		for _, rest := range []string{" web i 1.web o - 127.0.0.1\n", " ajp i 1.ajp o 2 127.0.0.1\n"} {
			if !strings.Contains(lines.String(), version+rest) {
				t.Errorf("no line %q in:\n%s", version+rest, lines)
			}
		}
	}
}
