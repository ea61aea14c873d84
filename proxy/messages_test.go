package proxy

import (
	"io"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/testenv"
)

const processing = "HTTP/1.1 102 Processing\r\n\r\n"

func TestAnyNumberOfInterimResponses(t *testing.T) {
	const count = 100
	for protocol, register := range map[string]func(r *rig){
		"http": func(r *rig) {
			r.register("w1", startWorker(r.t, respondWith(strings.Repeat(processing, count)+okHead+"ok")))
		},
		"ajp": func(r *rig) {
			w := startAJP(r.t, ajpRespondWith(strings.Repeat(ajptest.Head(102), count), ajptest.Head(200), ajptest.Body("ok"), ajptest.End))
			r.register("w1", w.worker, isAJP)
		},
	} {
		t.Run(protocol, func(t *testing.T) {
			r := startProxy(t, nil)
			register(r)
			c := dial(t, r.addr)
			c.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
			for range count {
				c.read("GET").want(t, 102, "")
			}
			c.read("GET").want(t, 200, "ok")
		})
	}
}

func TestInterimResponsesRestartTheResponseTimeout(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	const timeout = 2 * time.Second
	r := startH2Rig(t, fsm.ProtocolHTTP2, func(c *Config) { c.Upstream.ResponseTimeout = timeout })
	id, q := r.request()
	for range 12 {
		time.Sleep(timeout / 10)
		q.headers(":status: 102")
	}
	q.last(":status: 204")
	if a := r.client.WaitResponse(id); a.Status != 204 {
		t.Errorf("got %+v, want status 204", a)
	}
}

// A worker that sends nothing but 1xx responses is subject to max_request_time, and is dropped when the client
// leaves. An HTTP/1.0 client receives no 1xx responses, so no failed write reveals that it has left.
func TestEndlessInterimResponses(t *testing.T) {
	testenv.SkipIfShort(t)
	repeat := func(c net.Conn, text string) bool {
		for {
			if _, err := io.WriteString(c, text); err != nil {
				return false
			}
			time.Sleep(time.Millisecond)
		}
	}
	for protocol, register := range map[string]func(r *rig){
		"http": func(r *rig) {
			r.register("w1", startWorker(r.t, func(c net.Conn, _ *receivedRequest) bool { return repeat(c, processing) }))
		},
		"ajp": func(r *rig) {
			w := startAJP(r.t, func(c *ajpConn, _ *ajptest.Request) bool { return repeat(c, ajptest.Head(102)) })
			r.register("w1", w.worker, isAJP)
		},
	} {
		t.Run(protocol+" max_request_time", func(t *testing.T) {
			r := startProxy(t, func(c *Config) { c.Upstream.MaxRequestTime = 300 * time.Millisecond })
			register(r)
			r.do("GET / HTTP/1.0\r\nHost: localhost\r\n\r\n").want(t, 504, "")
		})
		t.Run(protocol+" client leaves", func(t *testing.T) {
			r := startProxy(t, nil)
			register(r)
			c := dial(t, r.addr)
			c.send("GET / HTTP/1.0\r\nHost: localhost\r\n\r\n")
			testenv.Eventually(t, "the request is in flight", func() bool { return r.Stats().InFlight == 1 })
			c.Close()
			testenv.Eventually(t, "the request has ended", func() bool { return r.Stats().InFlight == 0 })
		})
	}
}

// The Trailer header is forwarded in both directions, without the names of trailers that are dropped.
func TestTrailerHeader(t *testing.T) {
	const announced = "Trailer: X-Sum, Content-Length\r\nTrailer: , Cookie,X-Time\r\n"
	const chunks = "Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\nX-Sum: 7\r\n\r\n"
	r := runH2(t, func(c *Config) { c.Listeners[0].Protocols = []string{"h2", "http/1.1"} })
	w := startWorker(t, respondWith("HTTP/1.1 200 OK\r\n"+announced+chunks))
	r.register("w1", w)

	a := r.do("PUT / HTTP/1.1\r\nHost: localhost\r\n" + announced + chunks)
	if got := w.requests()[0].header("Trailer"); got != "X-Sum, X-Time" {
		t.Errorf("the worker received Trailer: %s", got)
	}
	if _, ok := a.Trailer["X-Time"]; !ok || len(a.Trailer) != 2 {
		t.Errorf("the HTTP/1.1 client expects the trailers %v", a.Trailer)
	}
	p := dialH2(t, r.addr, nil)
	p.Request(1, true, "GET", "/")
	if got := p.WaitResponse(1).Fields["trailer"]; got != "X-Sum, X-Time" {
		t.Errorf("the HTTP/2 client received Trailer: %s", got)
	}
	if a := r.do("GET / HTTP/1.0\r\nHost: localhost\r\n\r\n"); a.Header.Get("Trailer") != "" {
		t.Error("trailers are announced to an HTTP/1.0 client")
	}
}

// Only a trusted proxy can report a client certificate (RFC 9440, section 2.4).
func TestClientCertHeader(t *testing.T) {
	for trusted, want := range map[string]string{"127.0.0.0/8": ":YQ==::Yg==:", "10.0.0.0/8": ""} {
		r := startProxy(t, func(c *Config) {
			c.TrustedProxies, c.TrustClientCertHeaders = []netip.Prefix{netip.MustParsePrefix(trusted)}, true
		})
		web, java := startWorker(t, respondWithName("web")), startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.End))
		r.register("web", web)
		r.register("ajp", java.worker, isAJP)
		for _, route := range []string{"web", "ajp"} {
			r.get("/", "Cookie: JSESSIONID=1."+route, "Client-Cert: :YQ==:", "Client-Cert-Chain: :Yg==:").want(t, 200, "")
		}
		for protocol, header := range map[string]func(string) string{"HTTP": web.requests()[0].header, "AJP": java.requests()[0].Header} {
			if got := header("Client-Cert") + header("Client-Cert-Chain"); got != want {
				t.Errorf("trusted proxies %s: the %s worker received %q, want %q", trusted, protocol, got, want)
			}
		}
	}
}

// Asking for the body is not a response, however often the worker does it, so the request can still be retried.
func TestAJPRetryAfterRepeatedBodyRequests(t *testing.T) {
	r := startProxy(t, nil)
	var died atomic.Bool
	answer := func(c *ajpConn, _ *ajptest.Request) bool {
		for range 3 {
			if data, ok := c.requestBodyChunk(100); !ok || data != "" {
				return false
			}
		}
		return died.Swap(true) && c.writePackets(ajptest.Head(200), ajptest.End)
	}
	r.register("w1", startAJP(t, answer).worker, isAJP)
	r.register("w2", startAJP(t, answer).worker, isAJP)
	r.do("HEAD / HTTP/1.1\r\nHost: localhost\r\n\r\n").want(t, 200, "")
}
