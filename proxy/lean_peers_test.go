package proxy

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// The clients and workers in this file do not allocate per request, so that all allocations that a
// test or benchmark measures are the Proxy's.

// A leanLoad describes the traffic between a lean client and a lean worker.
type leanLoad struct {
	client         string // HTTP1 or HTTP2
	worker         string // http or ajp
	body, response int    // the lengths of the request body and the response body
	concurrent     int    // requests per round trip; more than one needs HTTP2
	// wrap, if not nil, replaces each connection that the worker accepts.
	wrap func(net.Conn) net.Conn
}

// start starts a Proxy with the worker w1. The change function is as for startProxy.
func (l leanLoad) start(t testing.TB, change func(*Config)) *rig {
	packet := 8 << 10
	if max(l.body, l.response) > 64<<10 {
		packet = 64 << 10
	}
	r := runH2(t, func(c *Config) {
		ofCluster("one")(c)
		c.Log = slog.New(slog.DiscardHandler)
		c.Upstream.AJP = AJP{MaxPacketBytes: packet, CPingAfterIdle: time.Minute}
		c.Upstream.MaxIdle = &l.concurrent // keep all connections, because dialing allocates
		if change != nil {
			change(c)
		}
	})
	if l.worker == "ajp" {
		r.register("w1", startLeanWorker(t, serveLeanAJP(l.body, l.response, packet), l.wrap), isAJP)
	} else {
		r.register("w1", startLeanWorker(t, serveLeanHTTP(l.response), l.wrap))
	}
	// Until the pool has seen the worker keep a connection open, each POST gets a new one.
	c := dial(t, r.addr)
	defer c.Close()
	for range 5 {
		if c.get().Close {
			break
		}
	}
	return r
}

// dial connects the client. The returned function sends one round of requests, and returns an error
// unless each gets status 200 and the whole body.
func (l leanLoad) dial(t testing.TB, r *rig) (roundTrip func() error) {
	c := dial(t, r.addr)
	c.SetDeadline(time.Now().Add(15 * patience))
	if l.client == "HTTP2" {
		return newLeanH2Client(c.Conn, l).roundTrip
	}
	request, buf := loadRequest(l.body), make([]byte, 64<<10)
	return func() error { return exchangeOnce(c.Conn, request, l.response, buf) }
}

func loadRequest(size int) []byte {
	const rest = " /shop/a?b=c HTTP/1.1\r\nHost: localhost\r\nUser-Agent: bench\r\nCookie: JSESSIONID=1.w1\r\n"
	if size == 0 {
		return []byte("GET" + rest + "\r\n")
	}
	return fmt.Appendf(nil, "POST%sContent-Length: %d\r\n\r\n%s", rest, size, strings.Repeat("y", size))
}

// exchangeOnce sends an HTTP/1.1 request, and reads a response that must have status 200 and a body
// of responseSize bytes.
func exchangeOnce(c net.Conn, request []byte, responseSize int, buf []byte) error {
	if _, err := c.Write(request); err != nil {
		return err
	}
	head, bodyRead, err := readLeanHead(c, buf)
	if err != nil {
		return err
	}
	if !bytes.HasPrefix(head, []byte("HTTP/1.1 200 ")) || contentLengthOf(head) != responseSize {
		return fmt.Errorf("got %q, want status 200 and %d bytes", head, responseSize)
	}
	return discardLean(c, responseSize-bodyRead, buf)
}

// readLeanHead reads an HTTP/1.1 header section into buf. It also returns how many bytes of the
// body it has read.
func readLeanHead(c net.Conn, buf []byte) (head []byte, bodyRead int, err error) {
	for have := 0; ; {
		n, err := c.Read(buf[have:])
		if err != nil {
			return nil, 0, err
		}
		have += n
		if head, body, ok := bytes.Cut(buf[:have], []byte("\r\n\r\n")); ok {
			return head, len(body), nil
		}
	}
}

// discardLean reads n bytes through buf.
func discardLean(c net.Conn, n int, buf []byte) error {
	for n > 0 {
		read, err := c.Read(buf[:min(n, len(buf))])
		if err != nil {
			return err
		}
		n -= read
	}
	return nil
}

// A leanH2Client repeats the same HTTP/2 requests. Their bodies must fit the flow-control windows.
type leanH2Client struct {
	net.Conn
	load     leanLoad
	opening  []byte // the preface and a first request, which fills the HPACK dynamic table
	requests []byte // the frames of one round of requests
	id       uint32 // the next stream ID
	in       []byte
	buffered int // the length of the incomplete frame at the start of in
}

func newLeanH2Client(conn net.Conn, l leanLoad) *leanH2Client {
	var out, block bytes.Buffer
	framer, encoder := http2.NewFramer(&out, nil), hpack.NewEncoder(&block)
	method := "GET"
	if l.body > 0 {
		method = "POST"
	}
	encodeRequest := func() []byte {
		defer out.Reset()
		block.Reset()
		for _, f := range [][2]string{{":method", method}, {":scheme", "http"}, {":authority", "localhost"}, {":path", "/shop/a?b=c"},
			{"user-agent", "bench"}, {"cookie", "JSESSIONID=1.w1"}, {"accept", "*/*"}, {"priority", "u=1, i"}, {"content-length", strconv.Itoa(l.body)}} {
			encoder.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]})
		}
		framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block.Bytes(), EndStream: l.body == 0, EndHeaders: true})
		for left := l.body; left > 0; left -= 16 << 10 {
			framer.WriteData(1, left <= 16<<10, make([]byte, min(left, 16<<10)))
		}
		return bytes.Clone(out.Bytes())
	}
	out.WriteString(http2.ClientPreface)
	framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 30})
	framer.WriteWindowUpdate(0, 1<<31-1<<16)
	c := &leanH2Client{Conn: conn, load: l, opening: encodeRequest(), id: 3, in: make([]byte, 64<<10)}
	c.requests = bytes.Repeat(encodeRequest(), l.concurrent)
	return c
}

// frameSize returns the size of the HTTP/2 frame at the start of b, including its 9-byte header.
func frameSize(b []byte) int { return 9 + int(binary.BigEndian.Uint32(b)>>8) }

func (c *leanH2Client) roundTrip() error {
	if opening := c.opening; opening != nil {
		c.opening = nil
		if err := c.send(opening, 1); err != nil {
			return err
		}
	}
	each := len(c.requests) / c.load.concurrent
	for at := 0; at < len(c.requests); at += frameSize(c.requests[at:]) {
		binary.BigEndian.PutUint32(c.requests[at+5:], c.id+2*uint32(at/each))
	}
	c.id += 2 * uint32(c.load.concurrent)
	return c.send(c.requests, c.load.concurrent)
}

// send writes frames that hold n requests, and reads the responses.
func (c *leanH2Client) send(frames []byte, n int) error {
	const status200 = 0x88 // an indexed field of the HPACK static table
	if _, err := c.Write(frames); err != nil {
		return err
	}
	bodyBytes := 0
	for left := n; left > 0; {
		read, err := c.Read(c.in[c.buffered:])
		if err != nil {
			return err
		}
		in := c.in[:c.buffered+read]
		for ; len(in) >= 9 && len(in) >= frameSize(in); in = in[frameSize(in):] {
			kind, flags, payload := http2.FrameType(in[3]), http2.Flags(in[4]), in[9:frameSize(in)]
			switch {
			case kind == http2.FrameRSTStream, kind == http2.FrameGoAway, kind == http2.FrameHeaders && payload[0] != status200:
				return fmt.Errorf("got %s %q, want status 200", kind, payload)
			case kind == http2.FrameData:
				bodyBytes += len(payload)
			}
			if kind <= http2.FrameHeaders && flags.Has(http2.FlagDataEndStream) {
				left--
			}
		}
		c.buffered = copy(c.in, in)
	}
	if want := n * c.load.response; bodyBytes != want {
		return fmt.Errorf("got %d bytes of response bodies, want %d", bodyBytes, want)
	}
	return nil
}

// contentLengthOf returns the Content-Length in a header section.
func contentLengthOf(head []byte) (n int) {
	_, value, _ := bytes.Cut(head, []byte("Content-Length: "))
	for _, c := range value {
		if c < '0' || c > '9' {
			break
		}
		n = 10*n + int(c-'0')
	}
	return n
}

// startLeanWorker starts a worker that calls serve for each request, until it returns false. See
// leanLoad for wrap.
func startLeanWorker(b testing.TB, serve func(c net.Conn, buf []byte) bool, wrap func(net.Conn) net.Conn) *worker {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	w := &worker{serving: func(c net.Conn) {
		if wrap != nil {
			c = wrap(c)
		}
		for buf := make([]byte, 64<<10+4); serve(c, buf); {
		}
	}}
	w.start(b, l)
	return w
}

// serveLeanAJP returns an AJP worker's serve function for startLeanWorker. The size and
// responseSize arguments are the lengths of the bodies of a POST and of every response.
func serveLeanAJP(size, responseSize, packet int) func(net.Conn, []byte) bool {
	const post = 4 // the method code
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
	return func(c net.Conn, buf []byte) bool {
		switch n := read(c, buf); {
		case n == 0:
			return false
		case n == 1:
			_, err := c.Write(pong)
			return err == nil
		}
		isPost := buf[1] == post
		for got, first := 0, true; isPost && got < size; first = false {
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
	}
}

// serveLeanHTTP returns an HTTP worker's serve function for startLeanWorker.
func serveLeanHTTP(responseSize int) func(net.Conn, []byte) bool {
	response := fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s", responseSize, strings.Repeat("x", responseSize))
	return func(c net.Conn, buf []byte) bool {
		head, bodyRead, err := readLeanHead(c, buf)
		if err != nil || discardLean(c, contentLengthOf(head)-bodyRead, buf) != nil {
			return false
		}
		_, err = c.Write(response)
		return err == nil
	}
}
