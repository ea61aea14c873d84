package proxy

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/proxy/ajp/ajptest"
)

// The proxy itself responds to OPTIONS and TRACE with Max-Forwards: 0, and decrements larger
// values.
func TestMaxForwards(t *testing.T) {
	const here = "here"
	r := startProxy(t, nil)
	web := startWorker(t, respondWith(okHead+"ok"))
	r.register("web", web)
	ajp := startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.End))
	r.register("ajp", ajp.worker, isAJP)
	h2 := startProxy(t, func(c *Config) { c.Listeners[0].Protocols = []string{"h2"} })
	h2.register("web", web)
	peer := dialH2(t, h2.addr, nil)
	for i, c := range []struct{ method, sent, want string }{
		{"OPTIONS", "0", here},
		{"OPTIONS", "00", here},
		{"OPTIONS", "1", "0"},
		{"OPTIONS", "10", "9"},
		{"OPTIONS", "007", "6"},
		{"OPTIONS", "18446744073709551615", "18446744073709551614"},
		{"OPTIONS", "99999999999999999999", "99999999999999999999"},
		{"OPTIONS", "many", "many"},
		{"TRACE", "0", here},
		{"TRACE", "2", "1"},
		{"GET", "0", "0"},
		{"POST", "5", "5"},
	} {
		header := func(route string) string {
			return " /x HTTP/1.1\r\nHost: localhost\r\nA: b\r\nMax-Forwards: " + c.sent + "\r\nB: c\r\nCookie: JSESSIONID=1." + route + "\r\n\r\n"
		}
		asked := len(web.requests())
		check := func(how string, arrived int, value func() string) {
			got := here
			if arrived > 0 {
				got = value()
			}
			if got != c.want {
				t.Errorf("%s %s by %s: %q, want %q", c.method, c.sent, how, got, c.want)
			}
		}
		last := func() string {
			q := web.requests()[len(web.requests())-1]
			if q.header("A") != "b" || q.header("B") != "c" {
				t.Errorf("the worker got %q", q.head)
			}
			return q.header("Max-Forwards")
		}
		a := r.do(c.method + header("web"))
		a.want(t, 200, "")
		check("HTTP", len(web.requests())-asked, last)
		if c.want == here && c.method == "OPTIONS" && !strings.Contains(a.Header.Get("Allow"), "GET, HEAD") {
			t.Errorf("Allow: %q", a.Header.Get("Allow"))
		}

		asked = len(ajp.requests())
		r.do(c.method+header("ajp")).want(t, 200, "")
		check("AJP", len(ajp.requests())-asked, func() string { return ajp.requests()[asked].Header("Max-Forwards") })

		asked = len(web.requests())
		id := uint32(2*i + 1)
		peer.Request(id, true, c.method, "/x", "a: b", "max-forwards: "+c.sent, "b: c")
		if a := peer.WaitResponse(id); a.Status != 200 {
			t.Errorf("HTTP/2: %+v", a)
		}
		check("HTTP/2", len(web.requests())-asked, last)
	}
}

// The response to TRACE echoes the request without its credentials.
func TestTraceOmitsCredentials(t *testing.T) {
	r := startProxy(t, nil)
	a := r.do("TRACE /x?y HTTP/1.1\r\nHost: localhost\r\nMax-Forwards: 0\r\nVia: 1.1 front\r\nCookie: a=b\r\nAuthorization: Basic eA==\r\n\r\n")
	a.want(t, 200, "")
	if want := "TRACE /x?y HTTP/1.1\r\nHost: localhost\r\nMax-Forwards: 0\r\nVia: 1.1 front\r\n\r\n"; a.text != want || a.Header.Get("Content-Type") != "message/http" {
		t.Errorf("%q %q", a.Header.Get("Content-Type"), a.text)
	}
}
