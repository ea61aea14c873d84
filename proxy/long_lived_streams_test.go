package proxy

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"slices"
	"testing"
	"time"
	"weak"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/testenv"
)

const firstEvent = "data: 1\n\n"

// streamKinds has the response headers and first event of each kind of stream.
var streamKinds = map[string]string{
	"WebSocket":          switched,
	"chunked events":     "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n9\r\n" + firstEvent + "\r\n",
	"events until close": "HTTP/1.1 200 OK\r\ncontent-type: Text/Event-Stream ; charset=utf-8\r\n\r\n" + firstEvent,
	"AJP events":         ajptest.Head(200, "Content-Type", "text/event-stream;charset=UTF-8") + ajptest.Body(firstEvent),
}

// startStreams runs a proxy with a worker that serves a page at /, and an endless stream at any other path.
func startStreams(t *testing.T, kind string, change func(*Config)) *rig {
	r := runH2(t, func(c *Config) {
		c.Upstream.Upgrade.Protocols = []string{"websocket"}
		if change != nil {
			change(c)
		}
	})
	if kind == "AJP events" {
		r.register("w1", startAJP(t, func(c *ajpConn, q *ajptest.Request) bool {
			if q.URI == "/" {
				return c.writePackets(ajptest.Head(200), ajptest.Body("page"), ajptest.End)
			}
			return c.writePackets(streamKinds[kind])
		}).worker, isAJP)
		return r
	}
	r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		if q.target() == "/" {
			return respondWithName("page")(c, q)
		}
		io.WriteString(c, streamKinds[kind])
		q.r.ReadByte()
		return false
	}))
	return r
}

// openStream returns the client's connection, and a reader for what follows the response headers.
func openStream(t *testing.T, r *rig, kind string) (*rawClient, io.Reader) {
	t.Helper()
	if kind == "WebSocket" {
		c := openTunnel(t, r, "")
		return c, c.r
	}
	c := dial(t, r.addr)
	c.send("GET /events HTTP/1.1\r\nHost: localhost\r\n\r\n")
	resp, err := http.ReadResponse(c.r, nil)
	if err != nil || resp.StatusCode != 200 {
		t.Fatal(resp, err)
	}
	expectBytes(t, resp.Body, []byte(firstEvent))
	return c, resp.Body
}

func expectBytes(t *testing.T, from io.Reader, want []byte) {
	t.Helper()
	got := make([]byte, len(want))
	if n, err := io.ReadFull(from, got); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("read %d bytes %.20q (%v), want %d bytes %.20q", n, got, err, len(want), want)
	}
}

// startDrain calls Drain without a deadline, and returns a function that waits for it to succeed.
func startDrain(t *testing.T, r *rig) (await func()) {
	done := make(chan bool)
	go func() {
		defer close(done)
		if err := r.Drain(t.Context()); err != nil && t.Context().Err() == nil {
			t.Errorf("Drain: %v", err)
		}
	}()
	t.Cleanup(func() { <-done })
	return func() {
		t.Helper()
		waitForSignal(t, done, "Drain returns")
	}
}

func TestDrainClosesStreams(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	for kind := range streamKinds {
		for _, last := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, last replica %t", kind, last), func(t *testing.T) {
				t.Parallel()
				r := startStreams(t, kind, func(c *Config) { c.LastReplica = func() bool { return last } })
				_, body := openStream(t, r, kind)
				drained := startDrain(t, r)
				want := ""
				if kind == "WebSocket" {
					want = "\x88\x02\x03\xe9"
				}
				if rest, err := io.ReadAll(body); err != nil || string(rest) != want {
					t.Errorf("the stream closed with %q (%v), want %q", rest, err, want)
				}
				drained()
			})
		}
	}
}

func TestDrainClosesHTTP2Streams(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := startStreams(t, "WebSocket", nil)
	p := dialH2(t, r.addr, nil)
	p.SendHeaders(1, false, ":method: CONNECT", ":protocol: websocket", ":scheme: http", ":authority: localhost", ":path: /ws", "sec-websocket-version: 13")
	p.Wait("the response", func() bool { return p.Stream(1).Status == 200 })
	drained := startDrain(t, r)
	p.Wait("the Close frame", func() bool { return p.Stream(1).Body == string(goingAwayFrame) })
	drained()

	r = startStreams(t, "chunked events", nil)
	p = dialH2(t, r.addr, nil)
	p.Request(1, true, "GET", "/events")
	p.Wait("the first event", func() bool { return p.Stream(1).Body == firstEvent })
	drained = startDrain(t, r)
	if a := p.WaitResponse(1); !a.Complete || a.WasReset {
		t.Errorf("the event stream was not completed: %+v", a)
	}
	drained()
}

// Drain waits for an event stream that responds to a POST, because the client could not resume it.
func TestDrainWaitsForEventStreamOfPOST(t *testing.T) {
	testenv.SkipIfShort(t)
	r := startStreams(t, "chunked events", nil)
	c := dial(t, r.addr)
	c.send("POST /events HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n")
	resp, err := http.ReadResponse(c.r, nil)
	if err != nil {
		t.Fatal(err)
	}
	expectBytes(t, resp.Body, []byte(firstEvent))
	_, get := openStream(t, r, "chunked events")
	startDrain(t, r)
	io.ReadAll(get)
	testenv.Eventually(t, "only the POST is left", func() bool { return r.Stats().InFlight == 1 })
	c.SetReadDeadline(time.Now().Add(2 * maxPollInterval))
	if _, err := io.ReadAll(resp.Body); !isTimeout(err) {
		t.Errorf("the response to the POST was closed: %v", err)
	}
}

// webSocketFrame returns a binary frame with a payload that looks like Close frames.
func webSocketFrame(size int, masked bool) []byte {
	frame := []byte{0x82, byte(size)}
	switch {
	case size > 0xffff:
		frame = binary.BigEndian.AppendUint64([]byte{0x82, 127}, uint64(size))
	case size > 125:
		frame = binary.BigEndian.AppendUint16([]byte{0x82, 126}, uint16(size))
	}
	if masked {
		frame[1] |= 0x80
		frame = append(frame, 0, 0, 0, 0)
	}
	return append(frame, bytes.Repeat([]byte{0x88}, size)...)
}

// A drain that starts in the middle of a frame lets that frame complete, drops later frames, and passes
// the client's Close frame on to the worker.
func TestDrainClosesWebSocketAtFrameBoundary(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	const clientClose = "\x88\x82\x00\x00\x00\x00\x03\xe9"
	for name, c := range map[string]struct{ size, sentBefore int }{
		"in the header":       {300, 3},
		"in a small payload":  {100, 50},
		"in a spliced buffer": {3 << 20, 2 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first, frame := webSocketFrame(200_000, false), webSocketFrame(c.size, false)
			resume, workerGot := make(chan bool, 1), make(chan string, 1)
			r, _ := startTunnels(t, nil, func(conn net.Conn, q *receivedRequest) {
				conn.Write(slices.Concat([]byte(switched), first, frame[:c.sentBefore]))
				<-resume
				conn.Write(slices.Concat(frame[c.sentBefore:], webSocketFrame(5, false)))
				got, _ := io.ReadAll(io.LimitReader(q.r, int64(len(clientClose))))
				conn.Write(goingAwayFrame)
				workerGot <- string(got)
			})
			defer close(resume)
			client := openTunnel(t, r, "")
			expectBytes(t, client.r, slices.Concat(first, frame[:c.sentBefore]))
			drained := startDrain(t, r)
			testenv.Eventually(t, "the tunnel is told to close", func() bool {
				told := false
				r.streams.each(func(x *exchange) { told = x.trip.tunnel.GoingAway() })
				return told
			})
			resume <- true
			expectBytes(t, client.r, slices.Concat(frame[c.sentBefore:], goingAwayFrame))
			client.send(clientClose)
			if rest, err := io.ReadAll(client.r); len(rest) > 0 || err != nil {
				t.Errorf("after the Close frame: %q, %v", rest, err)
			}
			if got := <-workerGot; got != clientClose {
				t.Errorf("the worker received %q, want the client's Close frame", got)
			}
			client.Close()
			drained()
		})
	}
}

func TestDrainInjectsNothingIntoOtherProtocols(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	const headers = "Connection: Upgrade\r\nUpgrade: other\r\n\r\n"
	r, _ := startTunnels(t, func(c *Config) { c.Upstream.Upgrade.Protocols = []string{"other"} }, func(c net.Conn, q *receivedRequest) {
		io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\n"+headers)
		q.r.ReadByte()
	})
	c := dial(t, r.addr)
	c.send("GET / HTTP/1.1\r\nHost: localhost\r\n" + headers)
	c.read("GET").want(t, 101, "")
	drained := startDrain(t, r)
	if rest, err := io.ReadAll(c.r); len(rest) > 0 || err != nil {
		t.Errorf("the tunnel closed with %q, %v", rest, err)
	}
	drained()
}

// goingAwayFrame is an unmasked Close frame with status 1001.
var goingAwayFrame = []byte{0x88, 2, 0x03, 0xe9}

func TestStreamKeepsNoOldTable(t *testing.T) {
	for kind := range streamKinds {
		t.Run(kind, func(t *testing.T) {
			r := startStreams(t, kind, nil)
			r.setRules(fsm.Rule{BodyBytes: new(int64(1000))})
			table := weak.Make(r.Table())
			openStream(t, r, kind)
			testenv.Eventually(t, "the rule has counted the stream", func() bool { return r.Table().RuleCounters()[0].Requests == 1 })
			r.setRules()
			testenv.Eventually(t, "the old table is freed", func() bool {
				runtime.GC()
				return table.Value() == nil
			})
		})
	}
}

func TestBusyHTTP2EventStreamKeepsNoOldTable(t *testing.T) {
	r := startH2Rig(t, fsm.ProtocolHTTP2, nil)
	table := weak.Make(r.Table())
	id, q := r.request()
	q.headers(":status: 200", "content-type: text/event-stream")
	r.setRules(fsm.Rule{Compress: new(true)})
	sent := 0
	testenv.Eventually(t, "the old table is freed", func() bool {
		q.send("\n")
		sent++
		r.client.Wait("the next line", func() bool { return len(r.client.Stream(id).Body) == sent })
		runtime.GC()
		return table.Value() == nil
	})
}
