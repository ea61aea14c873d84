package http2

import (
	"encoding/binary"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
)

// A stream that is chosen to send but has meanwhile lost its send window lets another stream send,
// and is chosen again later.
func TestTurnIsPassedOn(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		p := connect(t, Config{}, streamWindow(0))
		first := p.openRequest(1, true)
		go reply(first, 5)
		go reply(p.openRequest(3, true), 5)
		p.got()
		p.Conn.mu.Lock()
		first.window = 5
		p.giveTurn()
		first.window = 0 // as if a SETTINGS frame shrank the window before the stream could send
		p.Conn.mu.Unlock()
		p.want()
		p.grantWindow(3, 5)
		p.want("3 5 bytes, end")
		p.grantWindow(1, 5)
		p.want("1 5 bytes, end")
		p.checkAccounting()
	})
}

func TestLowPriorityStreamsDoNotStarve(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		p := connect(t, Config{}, streamWindow(1<<30))
		p.grantWindow(0, 1<<30)
		var downloads atomic.Int32
		for id := uint32(1); id < 5; id += 2 {
			s := p.openRequest(id, true, "priority: u=0, i")
			downloads.Add(1)
			go func() {
				defer downloads.Add(-1)
				for range 200 {
					s.Send(nil, make([]byte, 64<<10), false, 0)
				}
				s.Close(NoError)
			}()
		}
		last := inBackground(func() error {
			s := p.openRequest(5, true, "priority: u=7")
			s.Send(nil, make([]byte, 500<<10), true, 0)
			defer s.Close(NoError)
			if downloads.Load() < 2 {
				return io.ErrNoProgress
			}
			return nil
		})
		if err := last(); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		p.checkAccounting()
	})
}

func TestOverIsCalledAfterLastResponse(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		p := connect(t, Config{})
		first, second := p.openRequest(1, true), p.openRequest(3, true)
		p.Stop()
		p.want("away after 3 NO_ERROR")
		p.slow = time.Second
		go reply(first, 5)
		synctest.Wait()
		reply(second, 5) // only queued; the goroutine that is writing the first response also writes this one
		time.Sleep(p.slow * 3 / 2)
		if _, idle := p.Idle(); idle || p.over.Load() {
			t.Error("over, while the last answer is being written")
		}
		time.Sleep(p.slow)
		if _, idle := p.Idle(); !idle || !p.over.Load() {
			t.Error("not over")
		}
		p.want("1 :status=200", "1 5 bytes, end", "3 :status=200", "3 5 bytes, end")
	})
}

// During a graceful shutdown, a client that never acknowledges the PING cannot keep opening
// streams. The last stream ID in successive GOAWAY frames never increases.
func TestShutdownProceedsWithoutPingAck(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		p := connect(t, Config{})
		p.Leave()
		p.got()
		reply(p.openRequest(1, true), 0)
		time.Sleep(2 * maxShutdownGrace)
		reply(p.openRequest(3, true), 0)
		p.want("1 :status=200, end", "away after 3 NO_ERROR", "3 :status=200, end")
		p.headers(5, true, get...)
		p.send()
		p.frames.WriteContinuation(5, true, nil)
		p.send()
		p.want("away after 3 PROTOCOL_ERROR")
		if len(p.begun) != 2 {
			t.Errorf("%d requests", len(p.begun))
		}
	})
}

// A client whose requests keep being reset exhausts its flood budget and is disconnected, whether
// the client or the server sends the resets.
func TestProvokedResetsExhaustFloodBudget(t *testing.T) {
	for name, write := range map[string]func(p *testClient, id uint32){
		"more data than said": func(p *testClient, id uint32) {
			p.headers(id, false, append(get, "content-length: 1")...)
			p.frames.WriteData(id, false, []byte("two"))
		},
		"trailers without an end": func(p *testClient, id uint32) {
			p.headers(id, false, get...)
			p.headers(id, false, "a: b")
		},
		"room for nothing": func(p *testClient, id uint32) {
			p.headers(id, true, get...)
			p.frames.WriteWindowUpdate(id, 0)
		},
		"data behind the end": func(p *testClient, id uint32) {
			p.headers(id, true, get...)
			p.frames.WriteData(id, false, []byte("more"))
		},
		"room for one byte": func(p *testClient, id uint32) {
			if id == 1 {
				go reply(p.openRequest(1, true), 100_000)
			}
			p.frames.WriteWindowUpdate(1, 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			runInBubble(t, func(t *testing.T) {
				p := connect(t, Config{Streams: 100}, streamWindow(0))
				id := uint32(1)
				for ; p.ended == nil && id < 10*baseFloodBudget; id += 2 {
					write(p, id)
					p.send()
					synctest.Wait()
					if id%200 == 1 {
						p.got()
					}
				}
				if p.ended != ErrFlood {
					t.Errorf("after %d: %v", id/2, p.ended)
				}
			})
		})
	}
}

// While a client does not read the replies to its frames, the server stops reading from it.
func TestUnreadControlRepliesApplyBackpressure(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		p := connect(t, Config{})
		p.floodBudget = 1_000_000 // as if earned by a long download
		p.slow = time.Second
		p.Leave()
		for range 100 {
			for range 1000 {
				p.frames.WritePing(false, [8]byte{})
			}
			p.send()
			p.Conn.mu.Lock()
			if waits := p.queuedBytes(); waits > 4*maxQueuedOutput {
				t.Fatalf("%d bytes wait", waits)
			}
			p.Conn.mu.Unlock()
		}
		p.End()
		n := 0
		p.forEachFrame(func(f http2.Frame) {
			if ping, ok := f.(*http2.PingFrame); ok && ping.IsAck() {
				n++
			}
		})
		if n != 100_000 {
			t.Errorf("%d answers", n)
		}
	})
}

// Requests that are cancelled immediately never reach a handler. If requests are cancelled after
// they have reached a handler, the server stops reading until enough handlers have finished, rather
// than refusing new streams.
func TestCancelledRequestsAreNotDispatched(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		p := connect(t, Config{Streams: 4})
		for id := uint32(1); id < 101; id += 2 {
			p.headers(id, true, get...)
			p.frames.WriteRSTStream(id, http2.ErrCodeCancel)
		}
		p.send()
		if len(p.begun) > 0 || len(p.streams) > 0 {
			t.Errorf("%d have begun, %d are open", len(p.begun), len(p.streams))
		}
		began := time.Now()
		for first := uint32(101); first < 117; first += 8 {
			for id := first; id < first+8; id += 2 {
				s := p.openRequest(id, true)
				go func() {
					time.Sleep(time.Second)
					s.Close(NoError)
				}()
			}
			for id := first; id < first+8; id += 2 {
				p.frames.WriteRSTStream(id, http2.ErrCodeCancel)
			}
			p.send()
		}
		if took := time.Since(began); took != time.Second {
			t.Errorf("the client waits for %s", took)
		}
		for id := uint32(117); id < 125; id += 2 {
			p.openRequest(id, true)
		}
		p.want()
		p.checkAccounting()
	})
}

// The data of a slowly arriving DATA frame is delivered as it arrives, and the following frames are
// parsed correctly.
func TestSlowFrame(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		p := connect(t, Config{})
		s := p.openRequest(1, false, ":method: POST", ":scheme: https", ":authority: localhost", ":path: /", "content-length: 10")
		p.frames.WriteData(1, true, []byte("0123456789"))
		p.frames.WritePing(false, [8]byte([]byte("12345678")))
		all := append([]byte(nil), p.out.Bytes()...)
		take := func(receive func([]byte) (int, error), size, want int) {
			t.Helper()
			n, err := receive(all[:size])
			if n != want || err != nil {
				t.Fatalf("%d of %d were taken, want %d, %v", n, size, want, err)
			}
			all = all[n:]
		}
		read := func(want string, end error) {
			t.Helper()
			b := make([]byte, 100)
			if n, err := s.Read(b, time.Now()); string(b[:n]) != want || err != end {
				t.Fatalf("read %q %v, want %q", b[:n], err, want)
			}
		}
		take(p.Receive, frameHeaderLen+3, 0)
		take(p.ReceiveSlow, frameHeaderLen, 0)
		take(p.ReceiveSlow, frameHeaderLen+3, frameHeaderLen+3)
		read("012", nil)
		take(p.Receive, 1, 1)
		read("3", nil)
		take(p.Receive, len(all)-1, len(all)-1-frameHeaderLen-7)
		read("456789", nil)
		read("", io.EOF)
		take(p.ReceiveSlow, len(all)-1, 0)
		take(p.Receive, len(all), len(all))
		p.want("ping ack 12345678")
		p.checkAccounting()
	})
}

func TestSlowReportsUnfinishedHeaderBlock(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		p := connect(t, Config{})
		if !p.Slow().IsZero() {
			t.Error("slow from the beginning")
		}
		time.Sleep(time.Second)
		began := time.Now()
		p.frames.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, EndStream: true, BlockFragment: p.encode(get...)})
		p.send()
		time.Sleep(time.Second)
		p.frames.WriteContinuation(1, false, nil)
		p.send()
		if !p.Slow().Equal(began) {
			t.Errorf("slow since %s, not %s", p.Slow(), began)
		}
		p.frames.WriteContinuation(1, true, nil)
		p.send()
		if len(p.begun) != 1 || !p.Slow().IsZero() {
			t.Errorf("%d requests, slow since %s", len(p.begun), p.Slow())
		}
	})
}

func TestLastInitialWindowSettingWins(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		p := connect(t, Config{})
		s := p.openRequest(1, true)
		var all []byte
		for i := range 2000 {
			all = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint16(all, settingWindow), uint32(i))
		}
		p.frames.WriteRawFrame(http2.FrameSettings, 0, 0, all)
		p.send()
		if s.window != 1999 || p.initialWindow != 1999 {
			t.Errorf("windows of %d and %d", s.window, p.initialWindow)
		}
	})
}
