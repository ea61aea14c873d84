package http2

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
	"golang.org/x/net/http2"
)

func TestWellBehavedClientsStayWithinFloodBudget(t *testing.T) {
	testenv.SkipIfShort(t)
	for name, c := range map[string]struct {
		times int
		does  func(p *testClient, id uint32)
	}{
		"PING every 10 s, for a day": {10_000, func(p *testClient, _ uint32) {
			time.Sleep(10 * time.Second)
			p.frames.WritePing(false, [8]byte{})
			p.send()
		}},
		// Go clients send a WINDOW_UPDATE after every 4 KiB that they read.
		"room for each 4 KB": {30, func(p *testClient, id uint32) {
			reply(p.openRequest(id, true), 1<<20)
			for range 256 {
				p.frames.WriteWindowUpdate(id, 4<<10)
				p.frames.WriteWindowUpdate(0, 4<<10)
			}
			p.send()
		}},
		"room late, for 64 MB": {1, func(p *testClient, id uint32) {
			for range 64 {
				reply(p.openRequest(id, true), 1<<20)
				id += 2
			}
			for range 64 * 256 {
				p.frames.WriteWindowUpdate(id-2, 4<<10)
				p.frames.WriteWindowUpdate(0, 4<<10)
			}
			p.send()
		}},
		// A user pans a map, so half of the tile requests are cancelled.
		"cancels": {5_000, func(p *testClient, id uint32) {
			s := p.openRequest(id, true)
			if id%4 == 1 {
				p.cancel(id)
			}
			reply(s, 100)
			p.grantWindow(0, 100)
			time.Sleep(50 * time.Millisecond)
		}},
		"a window update for every 128 bytes": {10, func(p *testClient, id uint32) {
			reply(p.openRequest(id, true), 1<<20)
			for range 1 << 20 / 128 {
				p.frames.WriteWindowUpdate(id, 128)
				p.frames.WriteWindowUpdate(0, 128)
			}
			p.send()
		}},
		// A map's tile server is so slow that every request is cancelled, so the client never earns
		// flood budget from a response.
		"cancels all of its 100 streams twice a second": {120, func(p *testClient, id uint32) {
			first := (id-1)*100 + 1
			p.begun = nil
			for id := first; id < first+200; id += 2 {
				p.openRequest(id, true)
				p.grantWindow(id, 12<<20)
				p.frames.WritePriority(id, http2.PriorityParam{Weight: 10})
			}
			time.Sleep(time.Second / 2)
			for _, s := range p.begun {
				p.cancel(s.id)
				s.Close(NoError)
			}
		}},
		// gRPC sends small messages in both directions, and PINGs to measure the round-trip time.
		"chat": {20, func(p *testClient, id uint32) {
			s := p.openRequest(id, false)
			b := make([]byte, 100)
			for range 1000 {
				p.data(id, false, 20)
				s.Read(b, time.Time{})
				s.Send(nil, b[:20], false, 0)
				p.frames.WriteWindowUpdate(id, 20)
				p.frames.WriteWindowUpdate(0, 20)
				p.frames.WritePing(false, [8]byte{})
				p.send()
			}
			reply(s, 0)
		}},
		// Firefox used to create idle streams only to build a priority tree.
		"priorities": {1, func(p *testClient, id uint32) {
			for i := uint32(1); i < 12; i += 2 {
				p.frames.WritePriority(i, http2.PriorityParam{StreamDep: i - 1, Weight: 100})
			}
			p.send()
			reply(p.openRequest(13, true), 100)
		}},
		"many requests before the settings have come": {1, func(p *testClient, _ uint32) {
			for id := uint32(1); id < 1000; id += 2 {
				p.headers(id, true, get...)
			}
			p.send()
			for _, s := range p.begun {
				reply(s, 0)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			runInBubble(t, func(t *testing.T) {
				p := connect(t, Config{Streams: 100}, streamWindow(1<<30))
				p.grantWindow(0, 1<<30)
				for i := range c.times {
					c.does(p, uint32(2*i+1))
					if p.ended != nil {
						t.Fatalf("%d: %v", i, p.ended)
					}
					if i%100 == 0 {
						p.got()
					}
				}
				p.checkAccounting()
			})
		})
	}
}

// A flood of unproductive frames closes the connection, even if the connection has been idle for a
// long time before.
func TestFrameFloodClosesConnection(t *testing.T) {
	get := []byte{0x82, 0x87, 0x84, 0x01, 1, 'a'}
	for name, write := range map[string]func(fr *http2.Framer, id uint32){
		"PING":              func(fr *http2.Framer, _ uint32) { fr.WritePing(false, [8]byte{}) },
		"PING, answers":     func(fr *http2.Framer, _ uint32) { fr.WritePing(true, [8]byte{}) },
		"SETTINGS":          func(fr *http2.Framer, _ uint32) { fr.WriteSettings() },
		"SETTINGS, answers": func(fr *http2.Framer, _ uint32) { fr.WriteSettingsAck() },
		"WINDOW_UPDATE":     func(fr *http2.Framer, _ uint32) { fr.WriteWindowUpdate(0, 1) },
		"PRIORITY":          func(fr *http2.Framer, id uint32) { fr.WritePriority(id, http2.PriorityParam{}) },
		"PRIORITY_UPDATE": func(fr *http2.Framer, id uint32) {
			fr.WriteRawFrame(http2.FrameType(kindPriorityUpdate), 0, 0, binary.BigEndian.AppendUint32(nil, id))
		},
		"GOAWAY":                    func(fr *http2.Framer, _ uint32) { fr.WriteGoAway(0, 0, nil) },
		"an unknown one":            func(fr *http2.Framer, id uint32) { fr.WriteRawFrame(0x77, 0, id, nil) },
		"empty DATA":                func(fr *http2.Framer, _ uint32) { fr.WriteData(1, false, nil) },
		"DATA, nothing but padding": func(fr *http2.Framer, _ uint32) { fr.WriteDataPadded(1, false, nil, make([]byte, 9)) },
		"empty DATA, too late":      func(fr *http2.Framer, _ uint32) { fr.WriteData(3, false, nil) },
		"trailers, too late": func(fr *http2.Framer, _ uint32) {
			fr.WriteHeaders(http2.HeadersFrameParam{StreamID: 3, EndStream: true, EndHeaders: true})
		},
		"requests that are reset": func(fr *http2.Framer, id uint32) {
			fr.WriteHeaders(http2.HeadersFrameParam{StreamID: id + 4, EndStream: true, EndHeaders: true, BlockFragment: get})
			fr.WriteRSTStream(id+4, http2.ErrCodeCancel)
		},
		"CONTINUATION": func(fr *http2.Framer, id uint32) {
			if id == 1 {
				fr.WriteHeaders(http2.HeadersFrameParam{StreamID: 5})
			}
			fr.WriteContinuation(5, false, nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			runInBubble(t, func(t *testing.T) {
				p := connect(t, Config{HeaderBytes: 16 << 10})
				p.openRequest(1, false)
				reply(p.openRequest(3, false), 5)
				time.Sleep(24 * time.Hour)
				p.got()
				n := uint32(0)
				for ; p.ended == nil && n < 5*baseFloodBudget; n++ {
					write(p.frames, 2*n+1)
					p.send()
					for _, s := range p.begun[2:] {
						s.Close(NoError)
					}
					p.begun = p.begun[:2]
				}
				least := uint32(baseFloodBudget)
				if name == "requests that are reset" {
					least = cancelsPerSecond + least/floodCostPerRequest
				}
				// The idle day before the flood can at most double the budget.
				if p.ended != ErrFlood || n < least || n > 2*least+10 {
					t.Errorf("after %d: %v", n, p.ended)
				}
				p.begun[0].Close(NoError)
			})
		})
	}
}

// A rapid reset attack is stopped even if it delays each reset long enough for the request to reach
// a worker.
func TestPacedResetFlood(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		p := connect(t, Config{Streams: 100})
		for id := uint32(1); p.ended == nil; id += 2 {
			if id/2 > 2000 {
				t.Fatal("the connection has survived 2000 cancellations at 1000 a second")
			}
			s := p.openRequest(id, true)
			time.Sleep(time.Millisecond)
			p.cancel(id)
			s.Close(NoError)
		}
		if p.ended != ErrFlood {
			t.Error(p.ended)
		}
	})
}

func TestFloodBudgetIsCappedAfterDownload(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		p := connect(t, Config{}, streamWindow(1<<30))
		p.grantWindow(0, 1<<30)
		for id := uint32(1); id < 801; id += 2 {
			reply(p.openRequest(id, true), 1<<18)
			p.got()
		}
		for i := 0; p.ended == nil; i++ {
			if i > 2*maxFloodBudget {
				t.Fatalf("%d frames", i)
			}
			p.frames.WritePing(false, [8]byte{})
			p.send()
		}
	})
}
