package proxy

import (
	"bufio"
	"errors"
	"io"
	"net"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/test/h2test"
	"github.com/quorate/quorate/test/testenv"
	"golang.org/x/net/http2"
)

// listenSmall returns a listener whose connections have small socket buffers.
func listenSmall(t *testing.T) net.Listener {
	t.Helper()
	var failed error
	conf := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			for _, option := range []int{syscall.SO_SNDBUF, syscall.SO_RCVBUF} {
				failed = errors.Join(failed, syscall.SetsockoptInt(testenv.Socket(fd), syscall.SOL_SOCKET, option, 16<<10))
			}
		})
	}}
	l, err := conf.Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil || failed != nil {
		t.Fatal(err, failed)
	}
	return l
}

// usage is the resource usage of this process.
type usage struct {
	goroutines int
	heap       uint64 // bytes in use
}

func currentUsage() usage {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return usage{runtime.NumGoroutine(), m.HeapInuse}
}

// watchPeakUsage samples the usage every few milliseconds. The returned function stops sampling and
// returns the peak.
func watchPeakUsage(t *testing.T) func() usage {
	var most usage
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		tick := time.NewTicker(5 * time.Millisecond)
		defer tick.Stop()
		for {
			now := currentUsage()
			most = usage{max(most.goroutines, now.goroutines), max(most.heap, now.heap)}
			select {
			case <-tick.C:
			case <-stop:
				return
			}
		}
	}()
	end := sync.OnceFunc(func() {
		close(stop)
		<-stopped
	})
	t.Cleanup(end)
	return func() usage {
		end()
		return most
	}
}

// A frame flood either closes its connection or is cheap to process: memory and goroutines stay
// bounded, and other clients are served. The flooding client gets GOAWAY immediately, but its
// connection is closed only later.
func TestHTTP2Floods(t *testing.T) {
	testenv.SkipIfShort(t)
	const plenty = 16 << 20 // a heap limit in bytes, far above what a flood should consume
	var header []byte
	for name, flood := range map[string]struct {
		write func(fr *http2.Framer, p *h2test.Client, i int) error
		count int
		reads bool // the client reads what the proxy sends
		code  http2.ErrCode
		lives bool // the connection may survive
	}{
		// CVE-2023-44487 (rapid reset): each reset frees a stream for another request.
		"resets": {count: 2_000, reads: true, code: http2.ErrCodeEnhanceYourCalm, write: func(fr *http2.Framer, p *h2test.Client, i int) error {
			id := uint32(2*i + 1)
			err := fr.WriteHeaders(http2.HeadersFrameParam{StreamID: id, EndStream: true, EndHeaders: true,
				BlockFragment: p.Encode(":method: GET", ":scheme: http", ":authority: localhost", ":path: /")})
			if err == nil {
				err = fr.WriteRSTStream(id, http2.ErrCodeCancel)
			}
			return err
		}},
		// CVE-2023-45288: an endless header block.
		"continuations": {count: 5_000, reads: true, code: http2.ErrCodeEnhanceYourCalm, write: func(fr *http2.Framer, p *h2test.Client, i int) error {
			if i == 0 {
				return fr.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, EndStream: true,
					BlockFragment: p.Encode(":method: GET", ":scheme: http", ":authority: localhost", ":path: /")})
			}
			return fr.WriteContinuation(1, false, header)
		}},
		// CVE-2019-9512: the client does not read the acknowledgements.
		"pings": {count: 2_000_000, write: func(fr *http2.Framer, _ *h2test.Client, _ int) error {
			return fr.WritePing(false, [8]byte{1})
		}},
		// CVE-2019-9515: a flood of SETTINGS frames.
		"settings": {count: 20_000, lives: true, write: func(fr *http2.Framer, _ *h2test.Client, _ int) error {
			return fr.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 65535})
		}},
		// CVE-2019-9518: a flood of empty frames.
		"empty data": {count: 20_000, reads: true, lives: true, write: func(fr *http2.Framer, p *h2test.Client, i int) error {
			if i == 0 {
				return fr.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, EndHeaders: true,
					BlockFragment: p.Encode(":method: POST", ":scheme: http", ":authority: localhost", ":path: /")})
			}
			return fr.WriteData(1, false, nil)
		}},
		"window updates": {count: 20_000, reads: true, lives: true, write: func(fr *http2.Framer, _ *h2test.Client, i int) error {
			return fr.WriteWindowUpdate(0, 1)
		}},
		"priorities": {count: 20_000, reads: true, lives: true, write: func(fr *http2.Framer, _ *h2test.Client, i int) error {
			return fr.WritePriority(uint32(2*i+1), http2.PriorityParam{StreamDep: 0, Weight: 1})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r := runH2(t, func(c *Config) {
				c.Limits.HeaderBytes = 16 << 10
				c.Listeners[0].Listener.Close()
				c.Listeners[0].Listener = listenSmall(t)
			})
			r.addr = r.clients.listeners[0].label
			r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
				if q.target() == "/ok" {
					return respondWithName("w1")(c, q)
				}
				io.Copy(io.Discard, q.r) // never respond
				return false
			}))
			p := dialH2(t, r.addr, nil)
			other := dialH2(t, r.addr, nil)
			other.Request(1, true, "GET", "/ok")
			other.WaitResponse(1)
			header = append([]byte(nil), p.Encode("x-a: b")...)
			conn := p.Conn.Conn
			if !flood.reads {
				raw := dial(t, r.addr)
				if tcp := raw.Conn.(*net.TCPConn); tcp.SetReadBuffer(4<<10) != nil {
					t.Fatal("no small buffer")
				}
				raw.send(http2.ClientPreface)
				conn = raw.Conn
			}
			out := bufio.NewWriter(conn)
			fr := http2.NewFramer(out, nil)
			if !flood.reads {
				fr.WriteSettings()
			}
			before, began := currentUsage(), time.Now()
			sampled := watchPeakUsage(t)
			var err error
			i := 0
			for ; i < flood.count && err == nil; i++ {
				p.WriteMu.Lock()
				err = flood.write(fr, p, i)
				if i%100 == 99 || i == flood.count-1 {
					err = errors.Join(err, out.Flush())
				}
				p.WriteMu.Unlock()
			}
			switch {
			case flood.lives:
			case !flood.reads:
				if err == nil {
					t.Error("the connection lives on")
				}
			default:
				if away := p.WaitGoAway(); away.ErrCode != flood.code {
					t.Errorf("%v", away)
				}
				p.WaitClosed()
				if took := time.Since(began); took < floodCloseDelay {
					t.Errorf("it may begin anew after %s", took)
				}
			}
			other.Request(3, true, "GET", "/ok")
			if a := other.WaitResponse(3); a.Body != "w1" {
				t.Errorf("%+v", a)
			}
			most := sampled()
			t.Logf("%d frames, %v; %d goroutines and %d KiB, before %d and %d", i, err, most.goroutines, most.heap>>10, before.goroutines, before.heap>>10)
			if most.goroutines > before.goroutines+5*20 { // 20 concurrent streams, with up to 5 goroutines each
				t.Errorf("%d goroutines, before %d", most.goroutines, before.goroutines)
			}
			if most.heap > before.heap+plenty {
				t.Errorf("%d bytes, before %d", most.heap, before.heap)
			}
			conn.Close()
			p.Close()
			testenv.Eventually(t, "nothing is left of it", func() bool {
				return r.Stats().InFlight == 0 && r.Stats().ClientConnections == 1
			})
		})
	}
}
