package proxy

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/testutil/testenv"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
)

// startLeanWorker starts a worker that does not allocate per request.
func startLeanWorker(b testing.TB, serve func(c net.Conn, buf []byte) bool) *worker {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	w := &worker{serving: func(c net.Conn) {
		for buf := make([]byte, 64<<10+4); serve(c, buf); {
		}
	}}
	w.start(b, l)
	return w
}

// startLeanAJP starts an AJP worker for benchmarks. The size and responseSize arguments are the
// lengths of the request body and the response body.
func startLeanAJP(b testing.TB, size, responseSize, packet int) *worker {
	text := ajptest.Head(200, "Content-Length", strconv.Itoa(responseSize))
	for left := responseSize; left > 0; {
		n := min(left, packet-8)
		text += ajptest.Body(strings.Repeat("x", n))
		left -= n
	}
	answer := []byte(text + ajptest.End)
	ask, pong := []byte(ajptest.Ask(packet-6)), []byte(ajptest.Pong)
	read := func(c net.Conn, buf []byte) int {
		if _, err := io.ReadFull(c, buf[:4]); err != nil {
			return 0
		}
		n, err := io.ReadFull(c, buf[:int(buf[2])<<8|int(buf[3])])
		if err != nil {
			return 0
		}
		return n
	}
	return startLeanWorker(b, func(c net.Conn, buf []byte) bool {
		switch n := read(c, buf); {
		case n == 0:
			return false
		case n == 1:
			_, err := c.Write(pong)
			return err == nil
		}
		for got, first := 0, true; got < size; first = false {
			if !first {
				if _, err := c.Write(ask); err != nil {
					return false
				}
			}
			n := read(c, buf)
			if n < 3 {
				return false
			}
			got += n - 2
		}
		_, err := c.Write(answer)
		return err == nil
	})
}

func startLeanHTTP(b testing.TB, size, responseSize int) *worker {
	answer := fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", responseSize, strings.Repeat("x", responseSize))
	return startLeanWorker(b, func(c net.Conn, buf []byte) bool {
		for n, want := 0, 0; want == 0 || n < want; {
			k, err := c.Read(buf[min(n, 4096):])
			if err != nil {
				return false
			}
			if n += k; want == 0 {
				for i := 3; i < n; i++ {
					if buf[i-3] == '\r' && buf[i-2] == '\n' && buf[i-1] == '\r' && buf[i] == '\n' {
						want = i + 1 + size
						break
					}
				}
			}
		}
		_, err := c.Write(answer)
		return err == nil
	})
}

// BenchmarkWorkerProtocols compares HTTP and AJP with one keep-alive client. The time includes the
// client and the worker, which differ only in their protocol.
func BenchmarkWorkerProtocols(b *testing.B) {
	for _, size := range []int{0, 10 << 10, 100 << 10} {
		for _, carrier := range []string{"http", "ajp"} {
			b.Run(fmt.Sprintf("%d/%s", size, carrier), func(b *testing.B) { benchmarkProtocol(b, size, carrier) })
		}
	}
}

func benchmarkProtocol(b *testing.B, size int, carrier string, rules ...fsm.Rule) {
	packet := 8 << 10
	if size > 64<<10 {
		packet = 64 << 10
	}
	r := startProxy(b, func(c *Config) {
		ofCluster("one")(c)
		c.Log = slog.New(slog.DiscardHandler)
		c.Upstream.AJP = AJP{MaxPacketBytes: packet, CPingAfterIdle: time.Minute}
	})
	if carrier == "ajp" {
		r.register("w1", startLeanAJP(b, size, 1024, packet), isAJP)
	} else {
		r.register("w1", startLeanHTTP(b, size, 1024))
	}
	r.setRules(rules...)
	c, err := net.Dial("tcp", r.addr)
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	request, buf := loadRequest(size), make([]byte, 4096)
	once := func() {
		if err := exchangeOnce(c, request, 1024, buf); err != nil {
			b.Fatal(err)
		}
	}
	// Warm up: until a worker is known to keep connections alive, each POST gets a new one.
	for end := time.Now().Add(300 * time.Millisecond); time.Now().Before(end); {
		once()
	}
	b.ReportAllocs()
	for b.Loop() {
		once()
	}
}

func loadRequest(size int) []byte {
	if size == 0 {
		return []byte("GET /shop/a?b=c HTTP/1.1\r\nHost: localhost\r\nUser-Agent: bench\r\nCookie: JSESSIONID=1.w1\r\n\r\n")
	}
	return fmt.Appendf(nil, "POST /shop/a?b=c HTTP/1.1\r\nHost: localhost\r\nUser-Agent: bench\r\nCookie: JSESSIONID=1.w1\r\nContent-Length: %d\r\n\r\n%s", size, strings.Repeat("y", size))
}

// exchangeOnce sends a request and reads a response with a body of responseSize bytes.
func exchangeOnce(c net.Conn, request []byte, responseSize int, buf []byte) error {
	if _, err := c.Write(request); err != nil {
		return err
	}
	for n := 0; n < responseSize+60; { // the headers take slightly more than 60 bytes
		k, err := c.Read(buf)
		if err != nil {
			return err
		}
		n += k
	}
	return nil
}

func TestAJPAllocatesNothing(t *testing.T) {
	testenv.SkipIfShort(t)
	if testing.Short() || testenv.Race {
		t.Skip("a benchmark")
	}
	for _, size := range []int{0, 10 << 10, 100 << 10} {
		if r := testing.Benchmark(func(b *testing.B) { benchmarkProtocol(b, size, "ajp") }); r.N > 1000 && r.AllocsPerOp() > 0 {
			t.Errorf("%d bytes: %d allocations, %d bytes", size, r.AllocsPerOp(), r.AllocedBytesPerOp())
		}
	}
}
