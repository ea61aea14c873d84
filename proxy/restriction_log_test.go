package proxy

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/proxy/route"
)

// Each restriction is logged once with the name of its setting, and Config.Inspect reports the same
// restriction for the same request.
func TestRestrictionsNameTheirSetting(t *testing.T) {
	for _, c := range []struct {
		setting, value string
		method, target string
		headers        []string
		status         int
	}{
		{"traffic.disallowed_methods", "DELETE", "DELETE", "/", nil, 405},
		{"traffic.path.encoded_slash", "", "GET", "/jms%2FFactory", nil, 400},
		{"traffic.path.dot_segments", "", "GET", "/a/../b", nil, 400},
		{"upstream.upgrade.protocols", "jboss-remoting", "GET", "/", []string{"Connection: upgrade", "Upgrade: jboss-remoting"}, 200},
		{"traffic.underscores_in_headers", "api_key", "GET", "/", []string{"api_key: 1"}, 200},
		{"traffic.trusted_proxies", "X-Forwarded-Proto", "GET", "/", []string{"X-Forwarded-Proto: https"}, 200},
		{"traffic.limits.request_line_bytes", "", "GET", "/" + strings.Repeat("a", 300), nil, 414},
		{"traffic.limits.header_bytes", "", "GET", "/", []string{"Cookie: " + strings.Repeat("a", 2000)}, 431},
		{"traffic.limits.headers", "", "GET", "/", strings.Split(strings.Repeat("A: 1,", 30)+"A: 1", ","), 431},
		{"traffic.limits.body_bytes", "", "POST", "/", []string{"Content-Length: 11"}, 413},
		{"", "", "GET", "/", []string{"Connection: upgrade", "Upgrade: h2c"}, 200},
		{"", "", "GET", "/%00", nil, 400},
		{"", "", "CONFIG", "/", nil, 405},
		{"", "", "GET", "/", nil, 200},
	} {
		t.Run(c.setting, func(t *testing.T) {
			r := startProxy(t, func(conf *Config) {
				conf.DisallowedMethods = []string{"DELETE"}
				conf.Limits = Limits{RequestLineBytes: 200, HeaderBytes: 1000, Headers: 20, BodyBytes: 10}
			})
			r.register("w1", startWorker(t, respondWithName("w1")))
			head := strings.Join(append([]string{c.method + " " + c.target + " HTTP/1.1", "Host: localhost"}, c.headers...), "\r\n")
			for range 2 {
				client := dial(t, r.addr)
				client.send(head + "\r\n\r\n")
				if got := client.read(c.method).StatusCode; got != c.status {
					t.Fatalf("status %d, want %d", got, c.status)
				}
			}
			facts := route.NewFacts("localhost", route.Path{}, nil)
			facts.Method, facts.Client = c.method, netip.MustParseAddr("127.0.0.1")
			in := r.Settings().Inspect(r.Table(), facts, "localhost", c.target, c.headers)
			if max(in.Status, 200) != c.status {
				t.Errorf("inspection: %+v, want status %d", in, c.status)
			}
			logs := r.logs.String()
			if c.setting == "" {
				if len(in.Restrictions) > 0 || strings.Contains(logs, "setting=") {
					t.Errorf("no setting changes this: %+v\n%s", in, logs)
				}
				return
			}
			if strings.Count(logs, "setting=") != 1 || !strings.Contains(logs, "setting="+c.setting+" ") || !strings.Contains(logs, "value="+c.value) {
				t.Errorf("log: %s", logs)
			}
			if len(in.Restrictions) != 1 || in.Restrictions[0].Setting != c.setting || in.Restrictions[0].Value != c.value {
				t.Errorf("inspection: %+v", in)
			}
		})
	}
}

func TestRestrictionsOfResponsesAreLogged(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Upstream.MaxResponseHeaderBytes = 100 })
	r.register("w1", startWorker(t, func(c net.Conn, _ *receivedRequest) bool {
		fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nA: %s\r\n\r\n", strings.Repeat("a", 200))
		return false
	}))
	if got := r.get("/").StatusCode; got != 502 || !strings.Contains(r.logs.String(), "setting=upstream.http.max_response_header_bytes") {
		t.Errorf("status %d, log: %s", got, r.logs)
	}
}

func TestUpgradeToAJPNamesItsSetting(t *testing.T) {
	const setting = "upstream.upgrade.connectors"
	r := startProxy(t, func(c *Config) { c.Upstream.Upgrade.Protocols = []string{"websocket"} })
	r.register("w1", startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.Body("plain"), ajptest.End)).worker, isAJP)
	headers := []string{"Connection: upgrade", "Upgrade: websocket"}
	r.get("/", headers...).want(t, 200, "plain")
	facts := route.NewFacts("localhost", route.Path{}, nil)
	facts.Method = "GET"
	in := r.Settings().Inspect(r.Table(), facts, "localhost", "/", headers)
	if len(in.Restrictions) != 1 || in.Restrictions[0].Setting != setting || !strings.Contains(r.logs.String(), "setting="+setting) {
		t.Errorf("inspection: %+v, log: %s", in, r.logs)
	}
}

// Every setting that a restriction message names must be in docs/configuration.md, because
// operators look it up there.
func TestEveryRestrictionNamesADocumentedKey(t *testing.T) {
	reference, err := os.ReadFile("../docs/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	for r := unrestricted + 1; r < restrictionCount; r++ {
		is := restrictions[r]
		if is.effect == "" || (!strings.Contains(string(reference), "| `"+is.setting+"` |") && !strings.Contains(string(reference), "### "+is.setting+"\n")) {
			t.Errorf("restriction %d: %+v", r, is)
		}
	}
}

func TestLogLimiter(t *testing.T) {
	var l logLimiter
	now, admitted := time.Now(), 0
	for i := range 100 {
		if l.admit(fmt.Sprint(i/2), now) {
			admitted++
		}
	}
	if admitted != valuesPerMinute {
		t.Errorf("%d lines for 50 values, want %d", admitted, valuesPerMinute)
	}
	if n := testing.AllocsPerRun(100, func() { l.admit("0", now) }); n != 0 {
		t.Errorf("a suppressed line allocates %v times", n)
	}
	if !l.admit("0", now.Add(time.Minute)) {
		t.Error("the value is not logged again after a minute")
	}
}
