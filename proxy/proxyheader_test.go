package proxy

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/h2test"
	"github.com/quorate/quorate/test/testenv"
	"golang.org/x/net/http2"
)

// A prefixedConn prepends a string to its first write.
type prefixedConn struct {
	net.Conn
	before string
}

func (p *prefixedConn) Write(b []byte) (int, error) {
	n := len(p.before)
	if n == 0 {
		return p.Conn.Write(b)
	}
	k, err := p.Conn.Write(append([]byte(p.before), b...))
	p.before = ""
	return max(k-n, 0), err
}

// proxyHeaderV2 returns a PROXY protocol version 2 header.
func proxyHeaderV2(command, family byte, addresses string) string {
	b := []byte("\r\n\r\n\x00\r\nQUIT\n")
	b = append(b, 0x20|command, family)
	b = binary.BigEndian.AppendUint16(b, uint16(len(addresses)))
	return string(b) + addresses
}

const (
	v4  = "\xc0\x00\x02\x07" + "\xc0\x00\x02\x01" + "\x12\x34" + "\x00\x50" // source 192.0.2.7:4660, destination 192.0.2.1:80
	v6  = "\x20\x01\x0d\xb8\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x07" + "\x20\x01\x0d\xb8\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01" + "\x12\x34" + "\x00\x50"
	tlv = "\x04\x00\x03abc" // PP2_TYPE_NOOP
)

// runProxied starts a Proxy whose plain-text and TLS listeners require a PROXY header.
func runProxied(t *testing.T, trusted string, change func(*Config)) (r *rig, secure string) {
	r, secure, _ = runTLS(t, func(c *Config) {
		c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix(trusted)}
		c.Listeners[0].Protocols = []string{"h2", "http/1.1"}
		for i := range c.Listeners {
			c.Listeners[i].ProxyProtocol = true
		}
		if change != nil {
			change(c)
		}
	})
	r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		return respondWithName(q.header("X-Forwarded-For")+" "+q.header("X-Forwarded-Proto")+".")(c, q)
	}))
	return r, secure
}

// The client address is taken from the PROXY header with HTTP/1 and HTTP/2, with and without TLS,
// and even if other data arrives in the same packet as the header.
func TestProxyHeader(t *testing.T) {
	r, secure := runProxied(t, "127.0.0.0/8", nil)
	insecure := &tls.Config{InsecureSkipVerify: true}
	for name, c := range map[string]struct{ header, from string }{
		"v1":                   {"PROXY TCP4 192.0.2.7 192.0.2.1 4660 80\r\n", "192.0.2.7"},
		"v1, IPv6":             {"PROXY TCP6 2001:db8::7 2001:db8::1 4660 80\r\n", "2001:db8::7"},
		"v1, unknown":          {"PROXY UNKNOWN\r\n", "127.0.0.1"},
		"v1, unknown, ffff":    {"PROXY UNKNOWN ffff::1 ffff::2 65535 65535\r\n", "127.0.0.1"},
		"v2":                   {proxyHeaderV2(1, 0x11, v4), "192.0.2.7"},
		"v2, IPv6":             {proxyHeaderV2(1, 0x21, v6), "2001:db8::7"},
		"v2, more":             {proxyHeaderV2(1, 0x11, v4+tlv), "192.0.2.7"},
		"v2, unknown":          {proxyHeaderV2(1, 0, ""), "127.0.0.1"},
		"v2, unknown, more":    {proxyHeaderV2(1, 0, tlv), "127.0.0.1"},
		"v2, LOCAL":            {proxyHeaderV2(0, 0, ""), "127.0.0.1"},
		"v2, LOCAL, addresses": {proxyHeaderV2(0, 0x11, v4), "127.0.0.1"},
	} {
		t.Run(name, func(t *testing.T) {
			// Send the PROXY header first in the same packet as the request, and then byte by byte.
			for _, text := range []string{c.header, ""} {
				conn := &prefixedConn{dial(t, r.addr), text}
				if text == "" {
					for i := range len(c.header) {
						io.WriteString(conn, c.header[i:i+1])
					}
				}
				in := bufio.NewReader(conn)
				for range 2 {
					io.WriteString(conn, "GET / HTTP/1.1\r\nHost: localhost\r\nX-Forwarded-For: 203.0.113.9\r\n\r\n")
					want := c.from + " http."
					if c.from == "127.0.0.1" { // the peer is a trusted proxy, so its X-Forwarded-For is kept
						want = "203.0.113.9, 127.0.0.1 http."
					}
					resp, err := http.ReadResponse(in, nil)
					if err != nil {
						t.Fatal(err)
					}
					if b, err := io.ReadAll(resp.Body); string(b) != want || err != nil {
						t.Errorf("HTTP/1: %q %v, want %q", b, err, want)
					}
				}
			}
			over := tls.Client(&prefixedConn{dial(t, secure), c.header}, &tls.Config{InsecureSkipVerify: true})
			in := bufio.NewReader(over)
			for range 2 {
				io.WriteString(over, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
				resp, err := http.ReadResponse(in, nil)
				if err != nil {
					t.Fatal(err)
				}
				if b, err := io.ReadAll(resp.Body); string(b) != c.from+" https." || err != nil {
					t.Errorf("TLS: %q %v", b, err)
				}
			}
			insecure := insecure.Clone()
			insecure.NextProtos = []string{"h2"}
			for scheme, p := range map[string]*h2test.Client{
				"http":  h2test.Start(t, &prefixedConn{dial(t, r.addr), c.header}),
				"https": h2test.Start(t, tls.Client(&prefixedConn{dial(t, secure), c.header}, insecure)),
			} {
				p.Request(1, true, "GET", "/")
				if a := p.WaitResponse(1); a.Body != c.from+" "+scheme+"." {
					t.Errorf("HTTP/2, %s: %+v", scheme, a)
				}
			}
		})
	}
}

// A front-end load balancer signals TLS termination in its PROXY header, with a version 2 TLV or by
// the destination port. Such a client is not redirected to HTTPS.
func TestProxyHeaderTLS(t *testing.T) {
	r, _ := runProxied(t, "127.0.0.0/8", func(c *Config) { c.Listeners[0].RedirectToHTTPS = true })
	ssl := func(flags string) string { return "\x20\x00\x05" + flags + "\x00\x00\x00\x00" }
	for header, https := range map[string]bool{
		"PROXY TCP4 192.0.2.7 192.0.2.1 4660 443\r\n": true,
		"PROXY TCP4 192.0.2.7 192.0.2.1 4660 80\r\n":  false,
		proxyHeaderV2(1, 0x11, v4+ssl("\x01")):        true,
		proxyHeaderV2(1, 0x11, v4+ssl("\x00")):        false,
		proxyHeaderV2(1, 0x11, v4):                    false,
	} {
		a := r.do(header + "GET /x HTTP/1.1\r\nHost: localhost:8080\r\n\r\n")
		if https {
			a.want(t, 200, "192.0.2.7 https.")
		} else if a.want(t, 308, ""); a.Header.Get("Location") != "https://localhost/x" {
			t.Errorf("%q: to %q", header, a.Header.Get("Location"))
		}
	}
}

// The connection is closed without a response if the PROXY header is untrusted, missing or too
// slow.
func TestProxyHeaderRefused(t *testing.T) {
	testenv.SkipIfShort(t)
	const get, header = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", "PROXY TCP4 192.0.2.7 192.0.2.1 4660 80\r\n"
	for name, c := range map[string]struct{ trusted, text string }{
		"not trusted":          {"10.0.0.0/8", header + get},
		"no header":            {"127.0.0.0/8", get},
		"a preface":            {"127.0.0.0/8", http2.ClientPreface},
		"a hello":              {"127.0.0.0/8", "\x16\x03\x01\x00\x05hello"},
		"v1, rubbish":          {"127.0.0.0/8", "PROXY TCP4 192.0.2 x 1 2\r\n" + get},
		"v1, no end":           {"127.0.0.0/8", "PROXY TCP4 " + strings.Repeat("1", 200)},
		"v1, begun":            {"127.0.0.0/8", "PROXY TCP4 192.0.2.7"},
		"v1, bad port":         {"127.0.0.0/8", "PROXY TCP4 192.0.2.7 192.0.2.1 99999 80\r\n" + get},
		"v2, version 3":        {"127.0.0.0/8", strings.Replace(proxyHeaderV2(1, 0x11, v4), "QUIT\n\x21", "QUIT\n\x31", 1) + get},
		"v2, addresses cut":    {"127.0.0.0/8", proxyHeaderV2(1, 0x11, v4[:8]) + get},
		"v2, no such family":   {"127.0.0.0/8", proxyHeaderV2(1, 0x41, "") + get},
		"v2, begun":            {"127.0.0.0/8", proxyHeaderV2(1, 0x11, v4)[:20]},
		"v2, signature spoilt": {"127.0.0.0/8", "\r\n\r\n\x00\r\nQUIT\r" + get},
		"nothing":              {"127.0.0.0/8", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, secure := runProxied(t, c.trusted, func(conf *Config) { conf.Timeouts.Header = 100 * time.Millisecond })
			for _, addr := range []string{r.addr, secure} {
				conn := dial(t, addr)
				io.WriteString(conn, c.text) // the proxy can close before the write completes
				if b, err := io.ReadAll(conn.r); len(b) > 0 || isTimeout(err) {
					t.Errorf("%q %v", b, err)
				}
			}
			testenv.Eventually(t, "they are gone", func() bool { return r.Stats().ClientConnections == 0 })
			if c.text != "" && !strings.Contains(r.logs.String(), "connections without a valid PROXY header are closed") {
				t.Errorf("the log says %q", r.logs)
			}
			if n := len(r.table.Load().Nodes()); n != 1 || r.Stats().InFlight != 0 {
				t.Errorf("%d nodes, %d in flight", n, r.Stats().InFlight)
			}
		})
	}
}

// Plain HTTP requests are redirected to the TLS listener, keeping their path and query.
func TestRedirectToHTTPS(t *testing.T) {
	r, secure, _ := runTLS(t, func(c *Config) {
		c.Listeners[0].RedirectToHTTPS = true
		c.Listeners[0].Protocols = []string{"h2", "http/1.1"}
		c.ReadyPath = "/.ready"
	})
	w := startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	_, port, _ := net.SplitHostPort(secure)
	_, plain, _ := net.SplitHostPort(r.addr)
	for _, c := range []struct {
		request, location string
		status            int
		closes            bool
	}{
		{"GET / HTTP/1.1\r\nHost: localhost:PORT\r\n\r\n", "https://localhost:" + port + "/", 308, false},
		{"GET /a;b/c%20d?e=f&g HTTP/1.1\r\nHost: localhost:PORT\r\n\r\n", "https://localhost:" + port + "/a;b/c%20d?e=f&g", 308, false},
		{"GET /a|b/é?c|é HTTP/1.1\r\nHost: localhost:PORT\r\n\r\n", "https://localhost:" + port + "/a%7Cb/%C3%A9?c|%C3%A9", 308, false},
		{"GET / HTTP/1.1\r\nHost: [::1]:PORT\r\n\r\n", "https://[::1]:" + port + "/", 308, false},
		{"HEAD /x HTTP/1.1\r\nHost: localhost:PORT\r\n\r\n", "https://localhost:" + port + "/x", 308, false},
		{"GET http://localhost:PORT/x HTTP/1.1\r\nHost: localhost:PORT\r\n\r\n", "https://localhost:" + port + "/x", 308, false},
		{"GET //evil.example/ HTTP/1.1\r\nHost: localhost:PORT\r\n\r\n", "https://localhost:" + port + "//evil.example/", 308, false},
		{"POST / HTTP/1.1\r\nHost: localhost:PORT\r\nContent-Length: 5\r\n\r\nhello", "https://localhost:" + port + "/", 308, false},
		{"POST / HTTP/1.1\r\nHost: localhost:PORT\r\nContent-Length: 500000\r\n\r\nhello", "https://localhost:" + port + "/", 308, true},
		{"POST / HTTP/1.1\r\nHost: localhost:PORT\r\nContent-Length: 5\r\nExpect: 100-continue\r\n\r\n", "https://localhost:" + port + "/", 308, true},
		{"GET / HTTP/1.0\r\nHost: localhost:PORT\r\n\r\n", "https://localhost:" + port + "/", 308, true},
		// The client connected to port 80 rather than the listener's port. That implies port
		// mapping in front of the proxy, so the redirect uses the default HTTPS port.
		{"GET /x HTTP/1.1\r\nHost: localhost\r\n\r\n", "https://localhost/x", 308, false},
		{"GET /x HTTP/1.1\r\nHost: [::1]:80\r\n\r\n", "https://[::1]/x", 308, false},
		{"GET / HTTP/1.0\r\n\r\n", "", 400, true},
		{"OPTIONS * HTTP/1.1\r\nHost: localhost\r\n\r\n", "", 200, false},
		{"GET /.ready HTTP/1.1\r\nHost: localhost\r\n\r\n", "", 200, false},
		{"CONFIG / HTTP/1.1\r\nHost: localhost\r\n\r\n", "", 405, false},
		{"GET /\x01 HTTP/1.1\r\nHost: localhost\r\n\r\n", "", 400, true},
	} {
		a := r.do(strings.ReplaceAll(c.request, ":PORT", ":"+plain))
		if a.StatusCode != c.status || a.Header.Get("Location") != c.location || a.Close != c.closes {
			t.Errorf("%q: %s to %q, closes %v", c.request, a.Status, a.Header.Get("Location"), a.Close)
		}
	}
	p := dialH2(t, r.addr, nil)
	p.Request(1, true, "GET", "/x?y")
	if a := p.WaitResponse(1); a.Status != 308 || a.Fields["location"] != "https://localhost/x?y" {
		t.Errorf("%+v", a)
	}
	if len(w.requests()) > 0 {
		t.Error("a worker was asked")
	}
}
