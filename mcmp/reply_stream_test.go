package mcmp

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// crowded is a replica whose INFO is much longer than what is kept of an answer. Its counters change all the
// time.
func crowded(t *testing.T) *rig {
	var requests atomic.Int64
	r := newRig(t, func(_ *rig, c *Config) {
		c.Counters = func(fsm.JVMRoute) Counters { return Counters{Read: requests.Add(12345)} }
	})
	for _, m := range [][2]string{{"CONFIG", "JVMRoute=w1"}, {"ENABLE-APP", "JVMRoute=w1&Alias=localhost&Context=" + strings.Join(names(5000, "/application-%d"), ",")}} {
		if a := r.ask(t, m[0], "/", m[1]); a.status != 200 {
			t.Fatalf("%s: %s", m[0], a)
		}
	}
	return r
}

// A long answer is as long as its head says, also if the counters in it change meanwhile.
func TestLongAnswers(t *testing.T) {
	r := crowded(t)
	c := r.dial(t)
	defer c.Close()
	for _, method := range []string{"INFO", "DUMP"} {
		for _, accept := range []string{"text/plain", "text/xml"} {
			c.say(method + " / HTTP/1.1\r\nHost: h\r\nAccept: " + accept + "\r\n\r\n")
			a := c.hear(method)
			if a.status != 200 || a.close || a.header.Get("Content-Length") != fmt.Sprint(len(a.body)) || strings.Count(a.body, "/application-") != 5000 {
				t.Errorf("%s %s: %s, %d bytes, %v", method, accept, a, len(a.body), a.header)
			}
			shown := r.server.Show(t.Context(), method, accept == "text/xml")
			if method == "DUMP" && string(shown.Body) != a.body || shown.Write != nil {
				t.Errorf("%s %s: Show has another text", method, accept)
			}
		}
	}
	if a := c.ask("VERSION", "/", ""); a.status != 200 {
		t.Errorf("the connection stays, but VERSION gets %s", a)
	}
}

// However long an answer is, a connection keeps a small part of it. Many workers ask at once.
func TestLongAnswersAreNotKept(t *testing.T) {
	r := crowded(t)
	rep := r.server.info(t.Context(), false, "")
	if rep.body != nil || rep.length < 4*keptBody {
		t.Fatalf("%d bytes of %d are kept", len(rep.body), rep.length)
	}
	near, far := net.Pipe()
	defer far.Close()
	go func() {
		defer near.Close()
		newConn(r.server, Listener{}, near).send(rep, false)
	}()
	whole, most := 0, 0
	for buf := make([]byte, rep.length); ; {
		n, err := far.Read(buf) // all that was written at once
		whole, most = whole+n, max(most, n)
		if err != nil {
			break
		}
	}
	if whole <= rep.length || most > keptBody {
		t.Errorf("%d bytes for a text of %d, up to %d at once", whole, rep.length, most)
	}
}
