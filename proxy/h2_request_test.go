package proxy

import (
	"bytes"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/h2test"
	"golang.org/x/net/http2"
)

// A response to HEAD has no body, even if the request is refused before it is parsed.
func TestHTTP2RefusedHEADHasNoBody(t *testing.T) {
	r := runH2(t, func(c *Config) { c.Limits.HeaderBytes = 4 << 10 })
	p := dialH2(t, r.addr, nil)
	cookie := "cookie: a=" + strings.Repeat("x", 3000)
	for i, c := range []struct {
		fields []string
		status int
	}{
		{[]string{cookie, cookie, cookie}, 431},
		{[]string{"host: other"}, 400},
		{[]string{"connection: close"}, 400},
	} {
		id := uint32(2*i + 1)
		p.Request(id, true, "HEAD", "/", c.fields...)
		if a := p.WaitResponse(id); a.Status != c.status || a.Body != "" || !a.Complete {
			t.Errorf("%.20q: %+v", c.fields, a)
		}
	}
}

// A short body of unknown length that arrives together with the headers reaches the worker with a Content-Length.
func TestHTTP2ShortBodyGetsContentLength(t *testing.T) {
	r := runH2(t, func(c *Config) { c.Limits.BodyBytes = 5 })
	w := startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	p := dialH2(t, r.addr, nil)
	post := func(id uint32, body string) h2test.Response {
		var frames bytes.Buffer
		framer := http2.NewFramer(&frames, nil)
		framer.WriteHeaders(http2.HeadersFrameParam{StreamID: id, EndHeaders: true,
			BlockFragment: p.Encode(":method: POST", ":scheme: http", ":authority: localhost", ":path: /")})
		framer.WriteData(id, true, []byte(body))
		if _, err := p.Write(frames.Bytes()); err != nil {
			t.Fatal(err)
		}
		return p.WaitResponse(id)
	}
	for i, body := range []string{"a=1", ""} {
		if a := post(uint32(2*i+1), body); a.Status != 200 {
			t.Fatalf("%q: %+v", body, a)
		}
		if q := w.requests()[i]; q.body != body || atoi(t, q.header("Content-Length")) != len(body) || q.header("Transfer-Encoding") != "" {
			t.Errorf("the worker received %q with\n%s", q.body, q.head)
		}
	}
	if a := post(5, "too long"); a.Status != 413 || len(w.requests()) != 2 {
		t.Errorf("a body over the limit: %+v", a)
	}
}
