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
	"github.com/quorate/quorate/internal/testutil/testcert"
	"github.com/quorate/quorate/internal/testutil/testenv"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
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
			r := startProxy(t, trustAll)
			w := silentCloser{last: c.last}
			w.start(t, r, c.protocol)
			request := c.method + " / HTTP/1.1\r\nHost: localhost\r\n"
			if c.method == "POST" {
				request += "Content-Length: 3\r\n\r\nabc"
			} else {
				request += "\r\n"
			}
			var failed atomic.Int64
			var all sync.WaitGroup
			for range clients {
				user := dial(t, r.addr)
				all.Go(func() {
					for range c.requests / clients {
						user.send(request)
						if a := user.read(c.method); a.StatusCode != 200 {
							failed.Add(1)
						}
					}
				})
			}
			all.Wait()
			if late := time.Duration(w.late.Load()); late > 200*time.Millisecond {
				t.Skipf("this machine is too busy: the worker took %s to close a connection", late)
			}
			if n := failed.Load(); n > c.lost {
				t.Errorf("%d of %d requests failed, at most %d may", n, c.requests, c.lost)
			}
		})
	}
}
