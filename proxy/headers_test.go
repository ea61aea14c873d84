package proxy

import (
	"net/netip"
	"regexp"
	"sort"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/http1"
)

// Each case in the data file has proxy options, a request, and the request that the worker
// receives, with headers sorted and IDs and ports normalized.
func TestRequestHeadersAreForwarded(t *testing.T) {
	ulid := regexp.MustCompile(`\b[0-9A-HJKMNP-TV-Z]{26}\b`)
	datadriven.RunTest(t, "testdata/headers", func(t *testing.T, d *datadriven.TestData) string {
		r := startProxy(t, func(c *Config) {
			if d.HasArg("trusted") {
				c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
			}
			c.Upstream.Forwarded = d.HasArg("forwarded")
			c.Upstream.XForwarded = !d.HasArg("no-x-forwarded")
			c.Upstream.PreserveHost = !d.HasArg("own-host")
			c.Upstream.Upgrade.Protocols = []string{"websocket"}
		})
		w := startWorker(t, respondWith(okHead+"ok"))
		r.register("w1", w)
		lines := strings.Split(strings.TrimSuffix(d.Input, "\n"), "\n")
		a := r.do(strings.Join(lines, "\r\n") + "\r\n\r\n")
		if a.StatusCode != 200 {
			return a.Status + "\n"
		}
		q := w.requests()[0]
		got := strings.Split(strings.TrimSuffix(q.head, "\n"), "\n")
		sort.Strings(got)
		text := q.line + "\n" + strings.Join(got, "\n") + "\n"
		text = ulid.ReplaceAllString(text, "ULID")
		return strings.ReplaceAll(text, w.addr, "WORKER")
	})
}

func TestHostHeaderIsValidated(t *testing.T) {
	for host, want := range map[string]bool{
		"localhost": true, "a_b.example": true, "EXAMPLE.com:80": true, "example.com.": true, "127.0.0.1:65535": true,
		"[::1]": true, "[::1]:8080": true, "[::ffff:1.2.3.4]:1": true,
		"a b": false, "a/b": false, "u@a": false, "a%20": false, "a:0": false, "a:65536": false, "a:": false, "a:x": false, ":80": false,
		"[::1": false, "[::1]x": false, "[]": false, "a,b": false, "a:1:2": false, "a\"b": false,
	} {
		if got := http1.ValidHost(host); got != want {
			t.Errorf("validHost(%q) = %v", host, got)
		}
	}
}

// With StickyDrop set, the session ID is removed from a request that fails over to a worker outside
// the session's domain.
func TestStripSession(t *testing.T) {
	r := startProxy(t, nil)
	w := startWorker(t, respondWith(okHead+"ok"))
	drop := func(c *fsm.NodeConfig) { c.StickyDrop = true }
	r.register("w1", w, drop)
	r.register("w2", closedPort(t), drop)
	a := r.get("/a;jsessionid=1.w2;x=1/b?q", "Cookie: a=1; JSESSIONID=2.w2; b=2", "Cookie: JSESSIONID=3.w2")
	a.want(t, 200, "ok")
	q := w.requests()[0]
	if q.target() != "/a;x=1/b?q" || q.header("Cookie") != "a=1; b=2" {
		t.Errorf("the worker got %q with cookies %q", q.target(), q.header("Cookie"))
	}
	r.get("/;jsessionid=1.w2/evil.example/b?q").want(t, 200, "ok")
	if q := w.requests()[1]; q.target() != "/evil.example/b?q" {
		t.Errorf("the worker got %q", q.target())
	}
}

// A 426 response keeps its Upgrade header, which names the required protocol. In any other
// response, Upgrade is hop-by-hop.
func TestUpgradeRequired(t *testing.T) {
	for _, c := range []struct{ status, connection, upgrade string }{{"426 Upgrade Required", "Upgrade", "websocket"}, {"200 OK", "", ""}} {
		r := startProxy(t, nil)
		r.register("w1", startWorker(t, respondWith("HTTP/1.1 "+c.status+"\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nContent-Length: 2\r\n\r\nok")))
		a := r.get("/")
		if a.Status != c.status || a.Header.Get("Connection") != c.connection || a.Header.Get("Upgrade") != c.upgrade {
			t.Errorf("%s: %s %v", c.status, a.Status, a.Header)
		}
	}
}

// Whatever a worker sends, the client receives one header section with the same fields and CRLF
// line endings.
func FuzzAnswerHead(f *testing.F) {
	f.Add("HTTP/1.1 200 OK\nA: b \nC: d\t\nE:f\n\n")
	f.Add("\r\nHTTP/1.0 200\r\nA: b\r\n c\r\n \r\nC: d\r\n\r\n")
	f.Add("HTTP/1.1 200 OK\r\nA: b\r\nConnection: A\r\nC:\r\n\td\r\nE: f\r\nE: \r\n\r\n")
	f.Fuzz(func(t *testing.T, head string) {
		var r, again http1.Response
		r.Reset()
		b := []byte(head)
		if n, err := r.Parse(b, http1.Limits{}); n == 0 || err != nil {
			return
		}
		out := http1.AppendStatusLine(nil, &r, b)
		out, _ = http1.AppendAnswerFields(out, &r, b)
		out = append(out, "\r\n"...)
		again.Reset()
		if n, err := again.Parse(out, http1.Limits{}); n != len(out) || err != nil || strings.Count(string(out), "\n") != len(again.Fields)+2 || again.Close {
			t.Fatalf("%q was written as %q, which is read as %d bytes, %v", head, out, n, err)
		}
		for i := range r.Fields {
			f := &r.Fields[i]
			if !http1.AnswerPasses(f) {
				continue
			}
			if len(again.Fields) == 0 || string(again.Fields[0].Name.Of(out)) != string(f.Name.Of(b)) || string(again.Fields[0].Value.Of(out)) != string(f.Value.Of(b)) {
				t.Fatalf("%q was written as %q", head, out)
			}
			again.Fields = again.Fields[1:]
		}
		if len(again.Fields) > 0 {
			t.Fatalf("%q was written as %q", head, out)
		}
	})
}
