package proxy

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

func TestHandshakesLeaveOneCPUFree(t *testing.T) {
	cpus := max(1, runtime.GOMAXPROCS(0)-1)
	cert := testcert.New("127.0.0.1")
	var computing, most atomic.Int64
	proceed := make(chan struct{})
	r, addr, _ := runTLS(t, func(c *Config) {
		c.Listeners[1].TLS = &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			if n := computing.Add(1); n > int64(cpus) {
				most.Store(n)
			}
			defer computing.Add(-1)
			<-proceed
			return &cert.TLS, nil
		}}
	})
	r.register("w1", startWorker(t, respondWithName("w1")))
	var clients sync.WaitGroup
	for range 4 * cpus {
		conn := dial(t, addr)
		clients.Go(func() {
			if err := tls.Client(conn.Conn, &tls.Config{RootCAs: cert.Pool(), ServerName: "127.0.0.1"}).Handshake(); err != nil {
				t.Error(err)
			}
		})
	}
	testenv.Eventually(t, "all slots are taken", func() bool { return computing.Load() >= int64(cpus) })
	for range 20 { // these requests need no slot, and give the other handshakes time to arrive
		r.get("/").want(t, 200, "w1")
	}
	close(proceed)
	clients.Wait()
	if n := most.Load(); n > 0 {
		t.Errorf("%d handshakes computed at once on %d CPUs", n, cpus)
	}
}

// stallingConn stops a TLS client after it has written the given number of bytes, or else when it first reads.
type stallingConn struct {
	net.Conn
	limit int
}

func (c stallingConn) Write(b []byte) (int, error) { return c.Conn.Write(b[:min(len(b), c.limit)]) }
func (stallingConn) Read([]byte) (int, error)      { return 0, io.EOF }
func (stallingConn) Close() error                  { return nil }

func TestStalledHandshakesHoldNoSlot(t *testing.T) {
	r, addr, client := runTLS(t, func(c *Config) { c.Timeouts.Header = time.Hour })
	r.register("w1", startWorker(t, respondWithName("w1")))
	for _, sent := range []int{0, 3, 100, 1 << 20} { // nothing, parts of the ClientHello, and all of it
		for range runtime.GOMAXPROCS(0) + 1 {
			tls.Client(stallingConn{dial(t, addr).Conn, sent}, &tls.Config{ServerName: "127.0.0.1"}).Handshake()
		}
	}
	resp, err := client.Get("https://" + addr + "/")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
}

// talkativeConn always has data, and accepts all writes.
type talkativeConn struct{ net.Conn }

func (talkativeConn) Read(b []byte) (int, error)  { return len(b), nil }
func (talkativeConn) Write(b []byte) (int, error) { return len(b), nil }
func (talkativeConn) SetDeadline(time.Time) error { return nil }

func neverGone() bool { return false }

// occupySlots keeps all slots of a pacer busy for a while.
func occupySlots(t *testing.T, pacer handshakePacer, duration time.Duration) {
	for range handshakeSlots() {
		pacer.computing.Acquire(t.Context())
		time.AfterFunc(duration, pacer.computing.Release)
	}
}

func TestOnlyTheClientsDelayCountsTowardTheHandshakeTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout, clientDelay, wait = 20 * time.Second, 5 * time.Second, 25 * time.Second
		server, client := net.Pipe()
		began, pacer := time.Now(), newHandshakePacer()
		server.SetDeadline(began.Add(timeout))
		c := pacer.pace(t.Context(), server, neverGone, began.Add(timeout))
		defer c.endHandshake()
		go io.Copy(io.Discard, client)
		defer client.Close()
		for range 2 {
			occupySlots(t, pacer, clientDelay+wait)
			time.AfterFunc(clientDelay, func() { client.Write([]byte{1}) })
			if _, err := c.Read(make([]byte, 1)); err != nil {
				t.Fatal(err)
			}
			if _, err := c.Write([]byte{1}); err != nil {
				t.Fatal(err)
			}
		}
		_, err := c.Read(make([]byte, 1))
		if want := timeout + 2*wait; !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) != want {
			t.Errorf("%v after %v, want a timeout after %v", err, time.Since(began), want)
		}
	})
}

func TestHandshakeWithoutATimeoutWaitsIndefinitely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, client := net.Pipe()
		defer client.Close()
		pacer := newHandshakePacer()
		c := pacer.pace(t.Context(), server, neverGone, time.Time{})
		defer c.endHandshake()
		occupySlots(t, pacer, time.Hour)
		go client.Write([]byte{1, 2})
		for range 2 {
			if _, err := c.Read(make([]byte, 1)); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestHandshakeOfADepartedClientIsSkipped(t *testing.T) {
	for _, test := range []struct {
		name            string
		wait            time.Duration
		gone, responded bool
		want            error
	}{
		{name: "gave up", wait: time.Second, gone: true, want: io.EOF},
		{name: "still waiting", wait: time.Second},
		{name: "probe that half-closes at once", wait: time.Millisecond, gone: true},
		{name: "half-closed after its request", wait: time.Second, gone: true, responded: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			pacer := newHandshakePacer()
			c := pacer.pace(t.Context(), talkativeConn{}, func() bool { return test.gone }, time.Time{})
			defer c.endHandshake()
			if test.responded {
				c.Write([]byte("ServerHello"))
			}
			occupySlots(t, pacer, test.wait)
			if _, err := c.Read(make([]byte, 1)); err != test.want {
				t.Errorf("%s: got %v, want %v", test.name, err, test.want)
			}
		})
	}
}

func TestListenerDoesNotRespondToAClientThatLeftTheQueue(t *testing.T) {
	t.Parallel()
	r, addr, _ := runTLS(t, func(c *Config) { c.Timeouts.Header = time.Hour })
	pacer := r.clients.handshakes
	var clients []net.Conn
	for range handshakeSlots() {
		pacer.computing.Acquire(t.Context())
		clients = append(clients, dial(t, addr).Conn)
	}
	for _, conn := range clients {
		tls.Client(stallingConn{conn, 1 << 20}, &tls.Config{ServerName: "127.0.0.1"}).Handshake()
		conn.(*net.TCPConn).CloseWrite()
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	testenv.Eventually(t, "all clients are in the queue", func() bool {
		if pacer.starting.Acquire(canceled) != nil {
			return true
		}
		pacer.starting.Release()
		return false
	})
	for range handshakeSlots() {
		time.AfterFunc(longHandshakeWait, pacer.computing.Release)
	}
	for _, conn := range clients {
		if n, err := conn.Read(make([]byte, 1)); n > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("read %d bytes and %v, want a closed connection", n, err)
		}
	}
}

func TestBegunHandshakeOvertakesNewOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cpus, pacer := handshakeSlots(), newHandshakePacer()
		granted := make(chan *pacedConn)
		read := func(c *pacedConn) {
			if _, err := c.Read(make([]byte, 1)); err == nil {
				granted <- c
			} else if !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Error(err)
			}
		}
		deadline := time.Now().Add(time.Minute)
		for range 10 * cpus {
			go read(pacer.pace(t.Context(), talkativeConn{}, neverGone, deadline))
		}
		synctest.Wait()
		begun := pacer.pace(t.Context(), talkativeConn{}, neverGone, deadline)
		begun.Write([]byte("ServerHello"))
		go read(begun)
		synctest.Wait()
		for i := range 10*cpus + 1 {
			c := <-granted
			if c == begun && i > 2*cpus {
				t.Errorf("it waited for %d handshakes on %d CPUs", i, cpus)
			}
			c.endHandshake()
			synctest.Wait()
		}
	})
}

func TestWaitForASlotEndsAMinuteAfterTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pacer := newHandshakePacer()
		for range handshakeSlots() {
			pacer.pace(t.Context(), talkativeConn{}, neverGone, time.Time{}).Read(make([]byte, 1))
		}
		deadline := time.Now().Add(time.Minute)
		late := pacer.pace(t.Context(), talkativeConn{}, neverGone, deadline)
		want := deadline.Add(time.Minute)
		if _, err := late.Read(make([]byte, 1)); err != os.ErrDeadlineExceeded || !time.Now().Equal(want) {
			t.Errorf("%v at %v, want a timeout at %v", err, time.Now(), want)
		}
		late.endHandshake()
		if _, err := late.Read(make([]byte, 1)); err != nil {
			t.Errorf("after the handshake: %v", err)
		}
	})
}

func TestHandshakeThatCannotStartTakesNoSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pacer := newHandshakePacer()
		for range handshakeSlots() {
			pacer.starting.Acquire(t.Context())
		}
		c := pacer.pace(t.Context(), nil, neverGone, time.Now().Add(time.Second))
		defer c.endHandshake()
		if err := c.acquireSlot(); err == nil || c.holdsSlot {
			t.Errorf("got %v, holds a slot: %t", err, c.holdsSlot)
		}
	})
}

func TestFailedReadTakesNoSlot(t *testing.T) {
	pacer := newHandshakePacer()
	c := pacer.pace(t.Context(), stallingConn{}, neverGone, time.Time{})
	if _, err := c.Read(make([]byte, 1)); err != io.EOF || c.holdsSlot {
		t.Errorf("got %v, holds a slot: %t", err, c.holdsSlot)
	}
}

func TestHandshakeFreesItsSlotToWriteAndItsTimerAtTheEnd(t *testing.T) {
	pacer := newHandshakePacer()
	c := pacer.pace(t.Context(), talkativeConn{}, neverGone, time.Now().Add(time.Hour))
	c.Read(make([]byte, 1))
	if c.Write([]byte("ServerHello")); c.holdsSlot {
		t.Error("the write holds a slot")
	}
	ctx := c.ctx
	if c.endHandshake(); ctx.Err() == nil {
		t.Error("the timer outlasts the handshake")
	}
}
