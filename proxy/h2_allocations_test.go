package proxy

import (
	"bytes"
	"encoding/binary"
	"log/slog"
	"net"
	"runtime/debug"
	"strconv"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/testenv"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// A leanClient repeats the same HTTP/2 requests without allocating, so that all measured
// allocations are the Proxy's.
type leanClient struct {
	net.Conn
	t        testing.TB
	once     int    // the number of concurrent requests
	requests []byte // the encoded frames of those requests
	frames   []int  // the offset of each frame
	id       uint32 // the next stream ID
	in       []byte
}

// dialLean connects a leanClient that sends the given body, which must fit the flow-control
// windows.
func dialLean(t testing.TB, addr, method string, body []byte, once int) *leanClient {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(5 * patience))
	c := &leanClient{Conn: conn, t: t, once: 1, id: 1, in: make([]byte, 64<<10)}
	var out, block bytes.Buffer
	fr := http2.NewFramer(&out, nil)
	out.WriteString(http2.ClientPreface)
	fr.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 30})
	fr.WriteWindowUpdate(0, 1<<31-1<<16)
	e := hpack.NewEncoder(&block)
	for again := range 2 { // encode twice, because the second encoding refers to the HPACK dynamic table
		block.Reset()
		for _, f := range [][2]string{{":method", method}, {":scheme", "http"}, {":authority", "localhost"}, {":path", "/shop/a?b=c"},
			{"user-agent", "bench"}, {"cookie", "JSESSIONID=1.w1"}, {"accept", "*/*"}, {"priority", "u=1, i"}, {"content-length", strconv.Itoa(len(body))}} {
			e.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]})
		}
		if again == 1 {
			out.Reset()
		}
		c.frames = append(c.frames[:0], out.Len())
		fr.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block.Bytes(), EndStream: len(body) == 0, EndHeaders: true})
		for rest := body; len(rest) > 0; {
			piece := rest[:min(len(rest), 16<<10)]
			rest = rest[len(piece):]
			c.frames = append(c.frames, out.Len())
			fr.WriteData(1, len(rest) == 0, piece)
		}
		c.requests = bytes.Clone(out.Bytes())
		c.roundTrip()
	}
	size, frames := len(c.requests), c.frames
	c.requests, c.frames, c.once = bytes.Repeat(c.requests, once), nil, once
	for i := range once {
		for _, at := range frames {
			c.frames = append(c.frames, i*size+at)
		}
	}
	return c
}

// roundTrip sends the requests and reads their responses.
func (c *leanClient) roundTrip() {
	each := len(c.frames) / c.once
	for i, at := range c.frames {
		binary.BigEndian.PutUint32(c.requests[at+5:], c.id+2*uint32(i/each))
	}
	c.id += 2 * uint32(c.once)
	if _, err := c.Write(c.requests); err != nil {
		c.t.Fatal(err)
	}
	for have, left := 0, c.once; left > 0; {
		n, err := c.Read(c.in[have:])
		if err != nil {
			c.t.Fatal(err)
		}
		have += n
		at := 0
		for have-at >= 9 {
			size := 9 + int(binary.BigEndian.Uint32(c.in[at:])>>8)
			if have-at < size {
				break
			}
			kind, flags := http2.FrameType(c.in[at+3]), http2.Flags(c.in[at+4])
			switch {
			case kind == http2.FrameRSTStream || kind == http2.FrameGoAway:
				c.t.Fatalf("%s %q", kind, c.in[at:at+size])
			case kind <= http2.FrameHeaders && flags.Has(http2.FlagDataEndStream):
				left--
			}
			at += size
		}
		have = copy(c.in, c.in[at:have])
	}
}

// startFixedSizeWorker starts a worker that responds with size bytes, without allocating.
func startFixedSizeWorker(t testing.TB, size int) *worker {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	answer := append([]byte("HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: "+strconv.Itoa(size)+"\r\n\r\n"), make([]byte, size)...)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				b := make([]byte, 64<<10)
				for {
					have, end := 0, -1
					for end < 0 || have < end {
						n, err := c.Read(b[have:])
						if err != nil {
							return
						}
						have += n
						if head := bytes.Index(b[:have], []byte("\r\n\r\n")); end < 0 && head >= 0 {
							end = head + 4 + contentLengthOf(b[:head])
						}
					}
					if _, err := c.Write(answer); err != nil {
						return
					}
				}
			}()
		}
	}()
	return &worker{addr: l.Addr().String()}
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

// In steady state, an HTTP/2 request allocates nothing.
func TestHTTP2AllocatesNothing(t *testing.T) {
	testenv.SkipIfShort(t)
	if testenv.Race {
		t.Skip("with the race detector sync.Pool drops some of what it gets")
	}
	for _, k := range []struct {
		name   string
		method string
		body   int
		answer int
		once   int // concurrent requests
	}{
		{"GET", "GET", 0, 1 << 10, 1},
		{"GET of nothing", "GET", 0, 0, 1},
		{"GET of 100 KB", "GET", 0, 100 << 10, 1},
		{"POST of 10 KB", "POST", 10 << 10, 1 << 10, 1},
		{"POST of 60 KB", "POST", 60_000, 1 << 10, 1},
		{"20 × GET", "GET", 0, 1 << 10, 20},
		{"20 × GET of 100 KB", "GET", 0, 100 << 10, 20},
	} {
		t.Run(k.name, func(t *testing.T) {
			access, _ := startAccessLog(t)
			r := runH2(t, func(c *Config) {
				c.Log, c.AccessLog = slog.New(slog.DiscardHandler), access
				c.Upstream.MaxIdle = &k.once // keep all connections pooled, because dialling a new one would allocate
			})
			r.register("w1", startFixedSizeWorker(t, k.answer))
			r.warmKeepAlive("w1")
			c := dialLean(t, r.addr, k.method, make([]byte, k.body), k.once)
			for range 20 + 100/k.once { // warm up, so that the object pools are filled
				c.roundTrip()
			}
			defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a garbage collection would empty the pools
			// AllocsPerRun counts the whole process, including the timers of the log writer and of
			// periodic tasks. Their share grows with the duration of a run, so the limit is per request.
			if n := testing.AllocsPerRun(500/k.once, c.roundTrip) / float64(k.once); n >= 0.5 {
				t.Errorf("%v allocations per request", n)
			}
		})
	}
}
