package mcmp

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// newLargeInfoServer starts a server whose INFO reply is much larger than maxBufferedBody and whose
// counters change on every read.
func newLargeInfoServer(t *testing.T) *testServer {
	var requests atomic.Int64
	r := newTestServer(t, func(_ *testServer, c *Config) {
		c.Counters = func(fsm.JVMRoute) Counters { return Counters{Read: requests.Add(12345)} }
	})
	for _, m := range [][2]string{{"CONFIG", "JVMRoute=w1"}, {"ENABLE-APP", "JVMRoute=w1&Alias=localhost&Context=" + strings.Join(names(5000, "/application-%d"), ",")}} {
		if a := r.roundTrip(t, m[0], "/", m[1]); a.status != 200 {
			t.Fatalf("%s: %s", m[0], a)
		}
	}
	return r
}

// The body must match Content-Length even if the counters change between measuring and sending.
func TestLargeReplyMatchesContentLength(t *testing.T) {
	r := newLargeInfoServer(t)
	c := r.dial(t)
	defer c.Close()
	for _, method := range []string{"INFO", "DUMP"} {
		for _, accept := range []string{"text/plain", "text/xml"} {
			c.writeRaw(method + " / HTTP/1.1\r\nHost: h\r\nAccept: " + accept + "\r\n\r\n")
			a := c.readReply(method)
			if a.status != 200 || a.close || a.header.Get("Content-Length") != fmt.Sprint(len(a.body)) || strings.Count(a.body, "/application-") != 5000 {
				t.Errorf("%s %s: %s, %d bytes, %v", method, accept, a, len(a.body), a.header)
			}
			shown := r.server.Answer(t.Context(), method, accept == "text/xml")
			if shown.Write == nil || (method == "DUMP" && string(bodyWriter(shown.Write).bytes()) != a.body) {
				t.Errorf("%s %s: Answer has another text", method, accept)
			}
		}
	}
	if a := c.roundTrip("VERSION", "/", ""); a.status != 200 {
		t.Errorf("the connection stays, but VERSION gets %s", a)
	}
}

func TestLargeRepliesAreNotBuffered(t *testing.T) {
	r := newLargeInfoServer(t)
	rep := r.server.handleInfo(t.Context(), false, "", new(request))
	if rep.body != nil || rep.length < 4*maxBufferedBody {
		t.Fatalf("%d bytes of %d are kept", len(rep.body), rep.length)
	}
	near, far := net.Pipe()
	defer far.Close()
	go func() {
		defer near.Close()
		newConn(r.server, Listener{}, near).writeReply(rep, false)
	}()
	whole, most := 0, 0
	for buf := make([]byte, rep.length); ; {
		n, err := far.Read(buf) // on a net.Pipe, each Read returns the data of one Write
		whole, most = whole+n, max(most, n)
		if err != nil {
			break
		}
	}
	if whole <= rep.length || most > maxBufferedBody {
		t.Errorf("%d bytes for a text of %d, up to %d at once", whole, rep.length, most)
	}
}
