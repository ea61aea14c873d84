package proxy

import (
	"io"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/test/testenv"
)

func TestDrainAddress(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := startProxy(t, nil)
	r.register("w1", startWorker(t, respondWithName("w1")))
	ip := netip.MustParseAddrPort(r.addr).Addr()
	idle, active := dial(t, r.addr), dial(t, r.addr)
	idle.get().want(t, 200, "w1")

	r.DrainAddress(netip.MustParseAddr("192.0.2.10"), time.Now())
	if active.get().Close {
		t.Error("draining another address disables keep-alive")
	}
	r.DrainAddress(ip, time.Now())
	if !active.get().Close || !dial(t, r.addr).get().Close {
		t.Error("keep-alive is still enabled")
	}
	closed := make(chan error, 1)
	go func() { _, err := idle.r.ReadByte(); closed <- err }()
	testenv.Eventually(t, "the idle connection to close", func() bool {
		r.DrainAddress(ip, time.Now())
		return len(closed) > 0
	})
	if err := <-closed; err != io.EOF {
		t.Errorf("idle connection: %v", err)
	}

	r.EndAddressDrain(ip, false)
	later := dial(t, r.addr)
	if later.get().Close {
		t.Error("keep-alive is still disabled")
	}
	r.EndAddressDrain(ip, true)
	if _, err := later.r.ReadByte(); !oserr.Is(err, syscall.ECONNRESET) {
		t.Errorf("remaining connection: %v, want a reset", err)
	}
}

func TestGoAwayWaitsOnlyForTheFirstRequest(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	for name, drain := range map[string]func(*rig){
		"listener": func(r *rig) { r.clients.listeners[0].sendGoAway() },
		"address": func(r *rig) {
			ip := netip.MustParseAddrPort(r.addr).Addr()
			r.DrainAddress(ip, time.Now())
			r.EndAddressDrain(ip, false) // a further request must not cause the GOAWAY
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := runH2(t, nil)
			r.register("w1", startWorker(t, respondWithName("w1")))
			unused, used := dialH2(t, r.addr, nil), dialH2(t, r.addr, nil)
			used.Mu.Lock()
			used.IgnorePings = true // keeps the connection open for another request
			used.Mu.Unlock()
			used.Request(1, true, "GET", "/")
			used.WaitResponse(1)
			testenv.Eventually(t, "both connections use HTTP/2", func() bool { return r.clients.h2.Load() == 2 })

			began := time.Now()
			drain(r)
			used.Request(3, true, "GET", "/")
			used.WaitResponse(3)
			used.Mu.Lock()
			if used.GoAway == nil {
				t.Error("the used connection got its next response before GOAWAY")
			}
			used.Mu.Unlock()
			unused.WaitGoAway()
			if took := time.Since(began); took < firstRequestGrace {
				t.Errorf("the unused connection got GOAWAY after only %v", took)
			}
		})
	}
}

func TestDrainAddressIgnoresTheAddressInAProxyHeader(t *testing.T) {
	t.Parallel()
	r, _ := runProxied(t, "127.0.0.0/8", nil)
	closes := func() bool {
		c := dial(t, r.addr)
		c.send("PROXY TCP4 192.0.2.7 192.0.2.1 4660 80\r\n")
		response := c.get()
		if response.StatusCode != 200 {
			t.Fatalf("status %d", response.StatusCode)
		}
		return response.Close
	}
	if r.DrainAddress(netip.MustParseAddr("192.0.2.1"), time.Now()); closes() {
		t.Error("draining the address in the header disables keep-alive")
	}
	if r.DrainAddress(netip.MustParseAddrPort(r.addr).Addr(), time.Now()); !closes() {
		t.Error("draining the address of the socket leaves keep-alive enabled")
	}
}

func TestDrainAddressClosesStreams(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	for kind := range streamKinds {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			r := startStreams(t, kind, nil)
			_, body := openStream(t, r, kind)
			r.DrainAddress(netip.MustParseAddrPort(r.addr).Addr(), time.Now())
			if kind == "WebSocket" {
				expectBytes(t, body, goingAwayFrame)
			} else if rest, err := io.ReadAll(body); err != nil || len(rest) > 0 {
				t.Errorf("rest %q, error %v", rest, err)
			}
		})
	}
}
