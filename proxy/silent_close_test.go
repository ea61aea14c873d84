package proxy

import (
	"crypto/tls"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// A silentCloser is a worker that closes each connection after a fixed number of responses, without
// announcing it.
type silentCloser struct {
	last int          // the number of responses per connection
	late atomic.Int64 // the longest delay between the last response and the close
}

// afterResponse runs after each response, and reports whether the connection stays open.
func (s *silentCloser) afterResponse(c net.Conn, nth int) bool {
	if nth < s.last {
		return true
	}
	began := time.Now()
	time.Sleep(rand.N(time.Millisecond))
	c.Close()
	for took := int64(time.Since(began)); ; {
		if had := s.late.Load(); took <= had || s.late.CompareAndSwap(had, took) {
			return false
		}
	}
}

func (s *silentCloser) start(t *testing.T, r *rig, protocol string) {
	if protocol == "ajp" {
		w := startAJP(t, func(c *ajpConn, q *ajptest.Request) bool {
			_, ok := c.readBody(q)
			return ok && c.writePackets(ajptest.Head(200)+ajptest.Body("ok")+ajptest.End) && s.afterResponse(c.Conn, c.nth)
		})
		r.register("w1", w.worker, isAJP)
		return
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if protocol == "https" {
		l = tls.NewListener(l, &tls.Config{Certificates: []tls.Certificate{testcert.New("127.0.0.1").TLS}})
	}
	w := startWorkerOn(t, l, func(c net.Conn, q *receivedRequest) bool {
		_, err := io.WriteString(c, okHead+"ok")
		return err == nil && s.afterResponse(c, q.nth)
	})
	r.register("w1", w, func(n *fsm.NodeConfig) { n.Type = protocol })
}

// A worker closes connections without notice while clients send requests back to back. No request
// may fail by racing with a close, not even the first requests. The exception is a worker that
// closes after five responses: a few POSTs can fail before the pool learns that pattern.
func TestWorkerClosesInSilence(t *testing.T) {
	testenv.SkipIfShort(t)
	const clients = 4
	for _, c := range []struct {
		protocol, method string
		last, requests   int
		lost             int64
	}{
		{"http", "POST", 1, 1000, 0},
		{"http", "GET", 1, 1000, 0},
		{"https", "POST", 1, 300, 0},
		{"https", "GET", 1, 300, 0},
		{"ajp", "POST", 1, 300, 0},
		{"ajp", "GET", 1, 300, 0},
		{"http", "GET", 5, 1000, 0},
		{"http", "POST", 5, 1000, 2 * clients},
	} {
		t.Run(c.protocol+" "+c.method, func(t *testing.T) {
			// The pool takes a close that comes 250 ms after a response for an idle timeout. If the host
			// delays the worker that long, failed requests prove nothing, and the case is repeated.
			for attempt := 1; ; attempt++ {
				w := silentCloser{last: c.last}
				failed := w.countFailures(t, c.protocol, c.method, clients, c.requests)
				if failed <= c.lost {
					return
				}
				if late := time.Duration(w.late.Load()); late <= 200*time.Millisecond || attempt == 10 {
					t.Fatalf("%d of %d requests failed, at most %d may; the slowest close took %s", failed, c.requests, c.lost, late)
				}
			}
		})
	}
}

// countFailures sends requests to s through a new Proxy, and returns how many of them failed.
func (s *silentCloser) countFailures(t *testing.T, protocol, method string, clients, requests int) int64 {
	r := startProxy(t, trustAll)
	defer r.stop()
	s.start(t, r, protocol)
	request := method + " / HTTP/1.1\r\nHost: localhost\r\n"
	if method == "POST" {
		request += "Content-Length: 3\r\n\r\nabc"
	} else {
		request += "\r\n"
	}
	var failed atomic.Int64
	var all sync.WaitGroup
	for range clients {
		user := dial(t, r.addr)
		all.Go(func() {
			defer user.Close()
			for range requests / clients {
				user.send(request)
				if a := user.read(method); a.StatusCode != 200 {
					failed.Add(1)
				}
			}
		})
	}
	all.Wait()
	return failed.Load()
}
