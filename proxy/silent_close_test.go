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
	"github.com/quorate/quorate/proxy/ajp/ajptest"
)

// silent is a worker that closes a connection behind a certain answer, and does not say so.
type silent struct {
	last int          // this answer on a connection is the last one
	late atomic.Int64 // the longest time between such an answer and the end
}

// goesOn is called behind each answer.
func (s *silent) goesOn(c net.Conn, nth int) bool {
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

func (s *silent) start(t *testing.T, r *rig, protocol string) {
	if protocol == "ajp" {
		w := startAJP(t, func(c *ajpConn, q *ajptest.Request) bool {
			_, ok := c.body(q)
			return ok && c.say(ajptest.Head(200)+ajptest.Body("ok")+ajptest.End) && s.goesOn(c.Conn, c.nth)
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
	w := startWorkerOn(t, l, func(c net.Conn, q *received) bool {
		_, err := io.WriteString(c, okHead+"ok")
		return err == nil && s.goesOn(c, q.nth)
	})
	r.register("w1", w, func(n *fsm.NodeConfig) { n.Type = protocol })
}

// A worker closes connections without saying so, and users send one request right after the other.
// None may cross with the end of its connection and fail, not even the first ones. Only the worker's
// habit to close after the fifth answer can cost a POST or two before it is known.
func TestWorkerClosesInSilence(t *testing.T) {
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
			r := run(t, trustAll)
			w := silent{last: c.last}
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
