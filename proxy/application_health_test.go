package proxy

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

func statusLine(code int) string {
	return fmt.Sprintf("HTTP/1.1 %d X\r\nContent-Length: 0\r\n\r\n", code)
}

func TestApplicationProbe(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Upstream.TLS.Verify, c.Upstream.AJP.Secret = "none", "s3cret" })
	statusFor := func(host, target string) int {
		return map[string]int{"shop.example /ready?deep": 204, "other.example /ready?deep": 401, "shop.example /down": 503}[host+" "+target]
	}
	serveHTTP := func(c net.Conn, q *receivedRequest) bool {
		if code := statusFor(q.header("Host"), q.target()); code != 0 {
			io.WriteString(c, "HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n"+statusLine(code))
		}
		return true
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	plain := startWorker(t, serveHTTP)
	r.register("http", plain)
	r.register("https", startWorkerOn(t, tls.NewListener(l, &tls.Config{Certificates: []tls.Certificate{testcert.New("any").TLS}}), serveHTTP),
		func(n *fsm.NodeConfig) { n.Type = "https" })
	r.register("ajp", startAJP(t, func(c *ajpConn, q *ajptest.Request) bool {
		code := statusFor(q.ServerName, strings.TrimSuffix(q.URI+"?"+q.Attributes[ajp.AttrQuery], "?"))
		if _, ok := c.requestBodyChunk(100); !ok || code == 0 || q.Attributes[ajp.AttrSecret] != "s3cret" {
			return ok
		}
		return c.writePackets(ajptest.Head(code, "X-Long", strings.Repeat("x", 3000)), ajptest.End)
	}).worker, isAJP)
	for _, name := range []fsm.JVMRoute{"http", "https", "ajp"} {
		r.registerAliases(name, "shop.example")
	}
	_, plainPort, _ := net.SplitHostPort(plain.addr)
	probed := 0
	for d := range r.Table().Deployments() {
		probed++
		for _, c := range []struct {
			check fsm.HealthCheck
			want  string
		}{
			{fsm.HealthCheck{Path: "/ready?deep"}, "<nil>"},
			{fsm.HealthCheck{Path: "/ready?deep", Expect: []int{200}}, "GET /ready?*: status 204"},
			{fsm.HealthCheck{Path: "/ready?deep", Host: "other.example", Expect: []int{200, 401}}, "<nil>"},
			{fsm.HealthCheck{Path: "/down"}, "GET /down: status 503"},
			{fsm.HealthCheck{Path: "/silent?token=hush", Timeout: 50}, "GET /silent?token=*: no response within 50ms"},
			{fsm.HealthCheck{Path: "/silent", Timeout: 50}, "GET /silent: no response within 50ms"},
			{fsm.HealthCheck{Path: "/down", Port: atoi(t, plainPort)}, "GET /down: status 503"},
		} {
			if c.check.Port != 0 && d.Node.Route == "https" {
				continue // the port speaks no TLS
			}
			if c.check.Timeout == 0 {
				c.check.Timeout = patience.Milliseconds()
			}
			if got := fmt.Sprint(r.workers.applications.Probe(t.Context(), &d, &c.check)); !strings.Contains(got, c.want) {
				t.Errorf("%s, %+v: %s, want %s", d.Node.Route, c.check, got, c.want)
			}
		}
	}
	if probed != 3 {
		t.Errorf("%d deployments", probed)
	}
}

// One client provokes errors on all workers, and on w1 by naming its route. Only the workers that fail
// for everyone are ejected, whether they respond with 500 or with garbage.
func TestOnlyFaultyWorkersAreEjected(t *testing.T) {
	t.Parallel()
	r := startProxy(t, nil)
	for _, name := range []string{"w1", "w2", "w3", "w4"} {
		r.register(name, startWorker(t, func(c net.Conn, q *receivedRequest) bool {
			return respondWith(statusLine(map[bool]int{true: 500, false: 200}[q.target() == "/bad"]))(c, q)
		}))
	}
	r.register("ajp-500", startAJP(t, ajpRespondWith(ajptest.Head(500, "Content-Length", "0"), ajptest.End)).worker, isAJP)
	r.register("garbage", startWorker(t, respondWith("garbage\r\n\r\n")))
	settings := *r.state.Settings()
	settings.Applications = []fsm.Application{{Context: "/", OutlierDetection: true}}
	r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, fsm.Command{Op: fsm.OpSettings, By: "ops", Settings: &settings})
	// An ejection needs a number of requests, for which a busy host can take long, and several ticks.
	const enoughSessions = 1500
	session := 0
	deadline := time.Now().Add(testenv.Timeout)
	for ejected := 0; ejected < 2; {
		if session >= enoughSessions && time.Now().After(deadline) {
			t.Fatalf("%d of the 2 faulty workers are ejected after %d new sessions", ejected, session)
		}
		for range 30 {
			r.get("/")
			session++
			r.get("/bad", "Cookie: JSESSIONID=one.w1")
			r.get("/bad", fmt.Sprintf("Cookie: JSESSIONID=%d.w1", session))
		}
		r.get("/bad")
		ejected = 0
		for _, f := range r.HealthFindings() {
			if f.State != route.HealthEjected {
				continue
			}
			ejected++
			if strings.HasPrefix(f.Node.Route, "w") {
				t.Fatalf("%s was ejected: %s", f.Node.Route, f.Reason)
			}
		}
	}
}

func TestHealthChecksSendHeaders(t *testing.T) {
	headers := headerPairs("X-Forwarded-Proto", "https", "user-agent", "probe $1")
	r := startProxy(t, func(c *Config) {
		c.Upstream.Health = Health{Probe: "get", Path: "/up", Headers: health.HeaderLines(headers)}
	})
	web, connector := startWorker(t, respondWithName("http")), startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.End))
	r.register("http", web)
	r.register("ajp", connector.worker, isAJP)
	if err := r.Check(t.Context(), "http"); err != nil {
		t.Fatal(err)
	}
	for d := range r.Table().Deployments() {
		if err := r.workers.applications.Probe(t.Context(), &d, &fsm.HealthCheck{Path: "/ready", Timeout: patience.Milliseconds(), Headers: headers}); err != nil {
			t.Fatal(err)
		}
	}
	sent := map[string]string{}
	for _, q := range web.requests() {
		sent[q.target()] = q.header("X-Forwarded-Proto") + ", " + q.header("User-Agent")
	}
	if q := connector.requests()[0]; q.TLS {
		sent["ajp"] = q.Header("X-Forwarded-Proto") + ", " + q.Header("User-Agent")
	}
	for _, check := range []string{"/up", "/ready", "ajp"} {
		if got := sent[check]; got != "https, probe $1" {
			t.Errorf("%s: the worker received %q", check, got)
		}
	}
}

// However a worker fails its check, the error does not reveal a secret in the path.
func TestApplicationProbeErrorsHideSecrets(t *testing.T) {
	for name, respond := range map[string]func(net.Conn, *receivedRequest){
		"closes":    func(net.Conn, *receivedRequest) {},
		"not HTTP":  func(c net.Conn, _ *receivedRequest) { io.WriteString(c, "garbage\r\n") },
		"echoes":    func(c net.Conn, q *receivedRequest) { io.WriteString(c, q.target()+"\r\n") },
		"not ready": func(c net.Conn, _ *receivedRequest) { io.WriteString(c, statusLine(503)) },
	} {
		t.Run(name, func(t *testing.T) {
			r := startProxy(t, nil)
			r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
				respond(c, q)
				return false
			}))
			d := slices.Collect(r.Table().Deployments())[0]
			check := fsm.HealthCheck{Path: "/?token=hush", Timeout: patience.Milliseconds()}
			got := fmt.Sprint(r.workers.applications.Probe(t.Context(), &d, &check))
			if strings.Contains(got, "hush") || !strings.Contains(got, "GET /?token=*") {
				t.Errorf("the error is %q, want one with the masked path", got)
			}
		})
	}
}
