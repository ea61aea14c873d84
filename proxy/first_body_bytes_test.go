package proxy

import (
	"bufio"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/quorate/quorate/proxy/ajp/ajptest"
)

// A worker dies after sending its response headers. The client has not received them yet, so the
// request is retried if that is safe.
func TestWorkerDiesAfterHeaders(t *testing.T) {
	http := func(framing string) func(t *testing.T, r *rig) {
		return func(t *testing.T, r *rig) {
			r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
				respondWith("HTTP/1.1 200 OK\r\n"+framing+"\r\n\r\n")(c, q)
				return false
			}))
		}
	}
	for name, dies := range map[string]func(t *testing.T, r *rig){
		"length": http("Content-Length: 2"),
		"chunks": http("Transfer-Encoding: chunked"),
		"ajp": func(t *testing.T, r *rig) {
			r.register("w1", startAJP(t, func(c *ajpConn, _ *ajptest.Request) bool {
				c.writePackets(ajptest.Head(200, "Content-Length", "2"))
				return false
			}).worker, isAJP)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := startProxy(t, nil)
			dies(t, r)
			r.register("w2", startWorker(t, respondWithName("w2")))
			const session = "Cookie: JSESSIONID=x.w1"
			r.get("/", session).want(t, 200, "w2")
			r.do("POST / HTTP/1.1\r\nHost: localhost\r\n"+session+"\r\nContent-Length: 2\r\n\r\nhi").want(t, 502, "")
		})
	}
}

// A worker rejects an upload by sending only headers and closing the connection. The client
// receives those headers.
func TestUploadRejectedWithHeadersOnly(t *testing.T) {
	r := startProxy(t, nil)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			c.Read(make([]byte, 1000))
			io.WriteString(c, "HTTP/1.1 413 Too Large\r\nContent-Length: 9\r\n\r\n")
			c.Close()
		}
	}()
	r.register("w1", &worker{addr: l.Addr().String()})
	c := dial(t, r.addr)
	defer c.Close()
	io.WriteString(c, "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1000000\r\n\r\n"+strings.Repeat("x", 50_000))
	if line, err := bufio.NewReader(c).ReadString('\n'); line != "HTTP/1.1 413 Too Large\r\n" {
		t.Errorf("%q, %v", line, err)
	}
}
