package proxy

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/h2test"
	"github.com/quorate/quorate/test/testcert"
)

// setRules replaces shared.rules.
func (r *rig) setRules(rules ...fsm.Rule) {
	r.t.Helper()
	s := *r.state.Settings()
	s.Rules = rules
	r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, fsm.Command{Op: fsm.OpSettings, By: "ops", Settings: &s})
}

// A ruleRig has an HTTP worker, an AJP worker, and a client for each HTTP version.
type ruleRig struct {
	*rig
	web    *worker
	ajp    *ajpWorker
	peer   *h2test.Client
	stream uint32
}

// startRules starts a ruleRig whose workers respond with the given header lines.
func startRules(t *testing.T, lines []string, rules ...fsm.Rule) *ruleRig {
	r := &ruleRig{rig: runH2(t, func(c *Config) { c.Upstream.AJP.CPingAfterIdle = time.Minute })}
	r.web = startWorker(t, respondWith("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n"+strings.Join(append(lines, ""), "\r\n")+"\r\nok"))
	var pairs []string
	for _, line := range lines {
		name, value, _ := strings.Cut(line, ": ")
		pairs = append(pairs, name, value)
	}
	r.ajp = startAJP(t, func(c *ajpConn, q *ajptest.Request) bool {
		_, ok := c.readBody(q)
		return ok && c.writePackets(ajptest.Head(200, pairs...), ajptest.Body("ok"), ajptest.End)
	})
	r.register("web", r.web)
	r.register("ajp", r.ajp.worker, isAJP)
	r.setRules(rules...)
	r.peer = dialH2(t, r.addr, nil)
	return r
}

// An observation holds a request as the worker received it and the response as the client received
// it.
type observation struct {
	way            string // the protocols, such as "HTTP/2 to ajp"
	status         int
	body           string
	responseHeader func(name string) string // returns a response header, or ""

	target string // "" if the request reached no worker
	header func(name string) string
	https  bool // as reported to the worker
	port   string
}

// requestAllWays sends a request with every combination of client and worker protocol. Each headers
// argument is a header line with a lower-case name.
func (r *ruleRig) requestAllWays(method, target, body string, headers ...string) (all []observation) {
	r.t.Helper()
	for _, to := range []string{"web", "ajp"} {
		lines := append(slices.Clone(headers), "cookie: JSESSIONID=1."+to)
		web, ajp := len(r.web.requests()), len(r.ajp.requests())
		for _, version := range []string{"HTTP/1.1", "HTTP/2"} {
			s := observation{way: version + " to " + to}
			if version == "HTTP/2" {
				s.byHTTP2(r, method, target, body, lines)
			} else {
				a := r.do(fmt.Sprintf("%s %s HTTP/1.1\r\nhost: localhost\r\n%s\r\ncontent-length: %d\r\n\r\n%s", method, target, strings.Join(lines, "\r\n"), len(body), body))
				s.status, s.body, s.responseHeader = a.StatusCode, a.text, a.Header.Get
			}
			if got := r.web.requests(); len(got) > web {
				q := got[web]
				web++
				s.target, s.header, s.https, s.port = q.target(), q.header, q.header("X-Forwarded-Proto") == "https", q.header("X-Forwarded-Port")
			}
			if got := r.ajp.requests(); len(got) > ajp {
				q := got[ajp]
				ajp++
				s.target, s.header, s.https, s.port = q.URI, q.Header, q.TLS, fmt.Sprint(q.ServerPort)
				if query, ok := q.Attributes[5]; ok {
					s.target += "?" + query
				}
			}
			all = append(all, s)
		}
	}
	return all
}

func (s *observation) byHTTP2(r *ruleRig, method, target, body string, lines []string) {
	id := 2*r.stream + 1
	r.stream++
	r.peer.Request(id, body == "", method, target, append(lines, fmt.Sprintf("content-length: %d", len(body)))...)
	if body != "" {
		if err := r.peer.SendData(id, true, body); err != nil {
			r.t.Fatal(err)
		}
	}
	a := r.peer.WaitResponse(id)
	s.status, s.body = a.Status, a.Body
	s.responseHeader = func(name string) string { return a.Fields[strings.ToLower(name)] }
}

func headerPairs(pairs ...string) (list []fsm.Header) {
	for i := 0; i < len(pairs); i += 2 {
		list = append(list, fsm.Header{Name: pairs[i], Value: pairs[i+1]})
	}
	return list
}

// Headers set by rules replace the client's and quorate's own, and the other forwarding information
// stays consistent with them.
func TestRuleHeaders(t *testing.T) {
	r := startRules(t, []string{"Server: secret/1.0", "X-Frame-Options: ALLOW", "Vary: Cookie"}, fsm.Rule{
		RequestHeaders: fsm.HeaderChanges{
			Set:    headerPairs("X-Real-IP", "$client_ip", "X-Forwarded-Proto", "https", "X-Request-Id", "<$request_id>", "Host", "inner.example", "SM_USER", "none"),
			Add:    headerPairs("Via", "1.1 $host"),
			Remove: []string{"User-Agent", "authorization"},
		},
		ResponseHeaders: fsm.HeaderChanges{
			Set:    headerPairs("Strict-Transport-Security", "max-age=1", "x-frame-options", "DENY"),
			Add:    headerPairs("Vary", "Accept", "X-Id", "$request_id"),
			Remove: []string{"server"},
		},
	})
	for _, s := range r.requestAllWays("GET", "/x", "", "user-agent: curl", "authorization: Basic eDp5", "via: 1.0 a", "x-real-ip: 6.6.6.6", "accept: text/plain") {
		if s.status != 200 || s.target != "/x" {
			t.Fatalf("%s: %d %s", s.way, s.status, s.target)
		}
		id := s.responseHeader("X-Id")
		for name, want := range map[string]string{"X-Real-IP": "127.0.0.1", "X-Request-Id": "<" + id + ">", "Host": "inner.example", "SM_USER": "none",
			"Via": "1.0 a|1.1 localhost", "User-Agent": "", "Authorization": "", "X-Forwarded-Proto": "https", "Accept": "text/plain"} {
			if got := s.header(name); got != want || id == "" {
				t.Errorf("%s: the worker got %s: %s, want %s", s.way, name, got, want)
			}
		}
		if !s.https || s.port != "443" {
			t.Errorf("%s: the worker was told https %t, port %s", s.way, s.https, s.port)
		}
		for name, want := range map[string]string{"Strict-Transport-Security": "max-age=1", "X-Frame-Options": "DENY", "Server": ""} {
			if got := s.responseHeader(name); got != want {
				t.Errorf("%s: the client got %s: %s, want %s", s.way, name, got, want)
			}
		}
	}
	if a := r.get("/"); len(a.Header.Values("Vary")) != 2 {
		t.Errorf("%v", a.Header)
	}
	// Local responses also get the rules' headers.
	r.setLoad("web", -1)
	r.setLoad("ajp", -1)
	if a := r.get("/"); a.StatusCode != 503 || a.Header.Get("Strict-Transport-Security") == "" || a.Header.Get("X-Frame-Options") != "DENY" {
		t.Errorf("%s %v", a.Status, a.Header)
	}
}

// replace_prefix rewrites the request path, and maps paths in the response headers back.
func TestRulePrefix(t *testing.T) {
	r := startRules(t, []string{"Location: http://localhost/v2/next?a", "Content-Location: /v2/x", "Set-Cookie: a=b; Path=/v2; HttpOnly"},
		fsm.Rule{PathPrefix: "/api/v1", ReplacePrefix: "/v2"})
	for _, s := range r.requestAllWays("GET", "/api/v1/x%2520y;z=1?q=/api/v1", "") {
		if s.status != 200 || s.target != "/v2/x%2520y;z=1?q=/api/v1" {
			t.Errorf("%s: %d, the worker got %s", s.way, s.status, s.target)
		}
		got := s.responseHeader("Location") + " " + s.responseHeader("Content-Location") + " " + s.responseHeader("Set-Cookie")
		if got != "http://localhost/api/v1/next?a /api/v1/x a=b; Path=/api/v1; HttpOnly" {
			t.Errorf("%s: %s", s.way, got)
		}
	}
	for _, s := range r.requestAllWays("GET", "/v2", "") {
		if s.target != "/v2" || s.responseHeader("Content-Location") != "/v2/x" {
			t.Errorf("%s: without the rule: %s, %s", s.way, s.target, s.responseHeader("Content-Location"))
		}
	}
}

// Some workers put their own address into redirects, even if the request had the client's Host.
func TestRedirectToOwnAddress(t *testing.T) {
	r, w := startProxy(t, nil), startWorker(t, nil)
	w.handler = func(c net.Conn, q *receivedRequest) bool {
		_, err := io.WriteString(c, "HTTP/1.1 302 Found\r\nLocation: http://"+w.addr+"/next\r\nContent-Length: 0\r\n\r\n")
		return err == nil
	}
	r.register("w1", w)
	if a := r.get("/"); a.Header.Get("Location") != "http://localhost/next" || w.requests()[0].header("Host") != "localhost" {
		t.Errorf("%v", a.Header)
	}
}

// Without preserve_host, a worker redirects to its own address. The client must get an address that
// it can reach.
func TestRedirectOfWorkerWithOwnHost(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Upstream.PreserveHost = false })
	w := startWorker(t, nil)
	w.handler = func(c net.Conn, q *receivedRequest) bool {
		_, err := io.WriteString(c, "HTTP/1.1 302 Found\r\nLocation: http://"+q.header("Host")+"/next\r\nContent-Length: 0\r\n\r\n")
		return err == nil
	}
	r.register("w1", w)
	if a := r.get("/"); a.Header.Get("Location") != "http://localhost/next" || w.requests()[0].header("Host") != w.addr {
		t.Errorf("%v", a.Header)
	}
	r.setRules(fsm.Rule{RequestHeaders: fsm.HeaderChanges{Set: headerPairs("Host", "shop.example:81")}})
	if a := r.get("/"); a.Header.Get("Location") != "http://localhost/next" || w.requests()[1].header("Host") != "shop.example:81" {
		t.Errorf("%v", a.Header)
	}
}

// A request that a rule refuses never reaches a worker.
func TestRulesRefuse(t *testing.T) {
	yes, size, large := true, int64(10), int64(0)
	r := startRules(t, nil,
		fsm.Rule{PathPrefix: "/office", AllowClients: []string{"10.0.0.0/8"}},
		fsm.Rule{PathPrefix: "/home", AllowClients: []string{"127.0.0.1"}},
		fsm.Rule{PathPrefix: "/secret", ClientCertificate: "required"},
		fsm.Rule{PathPrefix: "/safe", RedirectToHTTPS: &yes},
		fsm.Rule{PathPrefix: "/old", Action: "redirect", Status: 301, To: "https://new.example/", KeepPath: true},
		fsm.Rule{PathPrefix: "/upload", BodyBytes: &large},
		fsm.Rule{BodyBytes: &size, ResponseHeaders: fsm.HeaderChanges{Set: headerPairs("X-Rule", "1")}},
	)
	tuning := *r.tuning.Load()
	tuning.Limits.BodyBytes = 15
	r.Tune(tuning)
	for _, c := range []struct {
		target, body string
		status       int
		location     string
	}{
		{"/office", "", 403, ""},
		{"/office", strings.Repeat("x", 10_000), 403, ""},
		{"/home", "0123456789", 200, ""},
		{"/home", "0123456789a", 413, ""},
		{"/upload", strings.Repeat("x", 15_000), 200, ""},
		{"/secret", "", 403, ""},
		{"/safe/x?a", "", 308, "https://localhost/safe/x?a"},
		{"/old/x?a", "", 301, "https://new.example/x?a"},
		{"//office", "", 400, ""},
	} {
		for _, s := range r.requestAllWays("POST", c.target, c.body) {
			if s.status != c.status || s.responseHeader("Location") != c.location || (s.target != "") != (c.status == 200) || s.responseHeader("X-Rule") != "1" {
				t.Errorf("%s: POST %s with %d bytes: %d to %q, the worker got %q, X-Rule %q", s.way, c.target, len(c.body), s.status, s.responseHeader("Location"), s.target, s.responseHeader("X-Rule"))
			}
		}
	}
	// The size limit also applies to a body of unknown length.
	for _, to := range []string{"web", "ajp"} {
		chunks := "5\r\n01234\r\n6\r\n56789a\r\n0\r\n\r\n"
		head := " HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\nCookie: JSESSIONID=1." + to + "\r\n\r\n"
		r.do("POST /home"+head+chunks).want(t, 413, "")
		r.do("POST /upload"+head+chunks).want(t, 200, "ok")
		id := 2*r.stream + 1
		r.stream++
		r.peer.Request(id, false, "POST", "/home", "cookie: JSESSIONID=1."+to)
		r.peer.SendData(id, true, "0123456789a")
		if a := r.peer.WaitResponse(id); a.Status != 413 {
			t.Errorf("HTTP/2 to %s: %d", to, a.Status)
		}
	}
}

// A rule can exempt a path from a listener's redirect_to_https.
func TestRuleLiftsRedirect(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Listeners[0].RedirectToHTTPS = true })
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.setRules(fsm.Rule{PathPrefix: "/.well-known", RedirectToHTTPS: new(bool)}, fsm.Rule{PathPrefix: "/old", Action: "reject", Status: 410})
	r.get("/.well-known/x").want(t, 200, "w1")
	r.get("/x").want(t, 308, "")
	r.get("/old").want(t, 308, "")
	r.get("/a/../b").want(t, 308, "")
}

// A rule's response timeout overrides the worker's, whether it is longer or shorter.
func TestRuleTimeout(t *testing.T) {
	release, began, late := make(chan bool), make(chan bool), make(chan bool)
	defer close(release)
	r := startProxy(t, nil)
	wait := func(path string) {
		if path == "/slow" {
			began <- true
			<-late
		} else {
			<-release
		}
	}
	web := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		wait(q.target())
		_, err := io.WriteString(c, okHead+"ok")
		return err == nil
	})
	ajp := startAJP(t, func(c *ajpConn, q *ajptest.Request) bool {
		wait(q.URI)
		return c.writePackets(ajptest.Head(200), ajptest.Body("ok"), ajptest.End)
	})
	short := func(n *fsm.NodeConfig) { n.Timeout = 50 }
	r.register("web", web, short)
	r.register("ajp", ajp.worker, short, isAJP)
	r.setRules(fsm.Rule{PathPrefix: "/slow", ResponseTimeout: patience.Milliseconds()})
	for _, to := range []string{"web", "ajp"} {
		slow := make(chan *clientResponse, 1)
		go func() { slow <- r.get("/slow", "Cookie: JSESSIONID=1."+to) }()
		<-began
		r.get("/x", "Cookie: JSESSIONID=1."+to).want(t, 504, "") // this request times out while the earlier, slow one is still waiting
		late <- true
		(<-slow).want(t, 200, "ok")
	}
	r.register("web", web)
	r.register("ajp", ajp.worker, isAJP)
	r.setRules(fsm.Rule{PathPrefix: "/never", ResponseTimeout: 50})
	for _, to := range []string{"web", "ajp"} {
		r.get("/never", "Cookie: JSESSIONID=1."+to).want(t, 504, "")
	}
}

// With optional client certificates, a client without one is served unless a rule requires it.
func TestRuleCertificate(t *testing.T) {
	ca := testcert.New("ca")
	r, addr, client := runTLS(t, func(c *Config) {
		c.Listeners[1].TLS.ClientAuth, c.Listeners[1].TLS.ClientCAs = tls.VerifyClientCertIfGiven, ca.Pool()
	})
	w := startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	r.setRules(fsm.Rule{PathPrefix: "/admin/health", ClientCertificate: "none"}, fsm.Rule{PathPrefix: "/admin", ClientCertificate: "required"})
	known := client.Transport.(*http.Transport).Clone()
	known.TLSClientConfig.Certificates = []tls.Certificate{ca.Issue("alice").TLS}
	old := known.Clone()
	old.ForceAttemptHTTP2, old.TLSNextProto = false, map[string]func(string, *tls.Conn) http.RoundTripper{}
	old.TLSClientConfig.NextProtos = nil
	t.Cleanup(known.CloseIdleConnections)
	t.Cleanup(old.CloseIdleConnections)
	for _, c := range []struct {
		by     http.RoundTripper
		path   string
		status int
		proto  int
	}{
		{client.Transport, "/", 200, 2}, {client.Transport, "/admin", 403, 2}, {client.Transport, "/admin/health", 200, 2},
		{known, "/admin", 200, 2}, {old, "/admin", 200, 1},
	} {
		resp, err := (&http.Client{Transport: c.by, Timeout: patience}).Get("https://" + addr + c.path)
		if err != nil {
			t.Fatal(err)
		}
		io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
		if resp.StatusCode != c.status || resp.ProtoMajor != c.proto {
			t.Errorf("%s: %s %s, want %d by HTTP/%d", c.path, resp.Proto, resp.Status, c.status, c.proto)
		}
	}
	r.get("/admin").want(t, 403, "")
	if n := len(w.requests()); n != 4 {
		t.Errorf("the worker got %d requests", n)
	}
}

// hostRules returns five rules for each of 20 hosts, including localhost.
func hostRules() (all []fsm.Rule) {
	yes, size := true, int64(10<<20)
	for i := range 20 {
		host := []string{fmt.Sprintf("h%d.example", i)}
		if i == 7 {
			host[0] = "localhost"
		}
		all = append(all,
			fsm.Rule{Hosts: host, PathPrefix: "/admin", AllowClients: []string{"10.0.0.0/8"}},
			fsm.Rule{Hosts: host, PathPrefix: "/old", Action: "redirect", To: "/app", KeepPath: true},
			fsm.Rule{Hosts: host, BodyBytes: &size, ResponseTimeout: 60_000},
			fsm.Rule{Hosts: host, Scheme: "https", RedirectToHTTPS: &yes},
			fsm.Rule{Hosts: host, RequestHeaders: fsm.HeaderChanges{Set: headerPairs("X-Real-IP", "$client_ip")},
				ResponseHeaders: fsm.HeaderChanges{Set: headerPairs("Strict-Transport-Security", "max-age=31536000")}})
	}
	return all
}

// BenchmarkRuleCost measures the CPU cost of a request with rules for 20 hosts, relative to no
// rules. The target is less than 3% overhead. To filter out other load on the host, it alternates
// between the two and reports the median ratio.
func BenchmarkRuleCost(b *testing.B) {
	rules := hostRules()
	var ratios, plain []float64
	for b.Loop() {
		for range 20 {
			without := measureCost(b, "http", 0, 1<<10, 8<<10, 2000).cpu
			with := measureCost(b, "http", 0, 1<<10, 8<<10, 4000, rules...).cpu
			without += measureCost(b, "http", 0, 1<<10, 8<<10, 2000).cpu
			ratios, plain = append(ratios, with*2/without), append(plain, without/2)
		}
	}
	slices.Sort(ratios)
	slices.Sort(plain)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(plain[len(plain)/2]*1e9, "plain-cpu-ns")
	b.ReportMetric(ratios[len(ratios)/2], "ruled/plain")
}
