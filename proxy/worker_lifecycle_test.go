package proxy

import (
	"io"
	"net"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

func TestResponseOfRemovedWorkerIsRelayed(t *testing.T) {
	r := startProxy(t, nil)
	respond := make(chan struct{})
	w := startWorker(t, func(c net.Conn, _ *receivedRequest) bool {
		<-respond
		io.WriteString(c, "HTTP/1.1 303 See Other\r\nLocation: /orders/7\r\nContent-Length: 0\r\n\r\n")
		return true
	})
	r.register("w1", w)
	c := dial(t, r.addr)
	c.send("POST /orders HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n")
	testenv.Eventually(t, "the worker has the request", func() bool { return len(w.requests()) == 1 })
	r.apply(fsm.Command{Op: fsm.OpRemove, Route: "w1", Whole: true})
	close(respond)
	if a := c.read("POST"); a.StatusCode != 303 || a.Header.Get("Location") != "/orders/7" {
		t.Errorf("%s %v", a.Status, a.Header)
	}
}

// The retry budget allows about 30 retries here. It applies only as long as the worker is running.
func TestRetryBudgetExemptsCrashedWorker(t *testing.T) {
	const polls = 100
	for _, crashes := range []bool{true, false} {
		r := startProxy(t, nil)
		hangUp := make(chan struct{})
		w := startWorker(t, func(net.Conn, *receivedRequest) bool { <-hangUp; return false })
		r.register("w1", w)
		r.register("w2", startWorker(t, respondWithName("w2")))
		var clients []*rawClient
		for range polls {
			c := dial(t, r.addr)
			c.send("GET / HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=1.w1\r\n\r\n")
			clients = append(clients, c)
		}
		testenv.Eventually(t, "all polls are waiting", func() bool { return len(w.requests()) == polls })
		if crashes {
			w.l.Close()
		}
		close(hangUp)
		retried := 0
		for _, c := range clients {
			if c.read("GET").text == "w2" {
				retried++
			}
		}
		repeated := len(w.requests()) - polls
		if repeated > retried {
			t.Errorf("crash %t: %d requests were repeated on the failing worker outside the budget", crashes, repeated-retried)
		}
		if extra := w.connections() - polls - repeated; extra > polls/4 {
			t.Errorf("crash %t: %d further connections to the failing worker", crashes, extra)
		}
		if (retried == polls) != crashes || retried == 0 {
			t.Errorf("crash %t: %d of %d requests were retried", crashes, retried, polls)
		}
	}
}
