package proxy

import (
	"context"
	"net"
	"os"
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

// keepSocket holds the listener's socket open, as systemd does.
func keepSocket(t *testing.T, c *Config) (kept *os.File) {
	t.Helper()
	testenv.SkipOnWindows(t, "socket activation")
	l := &c.Listeners[0]
	kept, err := l.Listener.(*net.TCPListener).File()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { kept.Close() })
	l.Kept = true
	return kept
}

// New clients are served while an old request is still running. A client that connects after the
// drain waits for the next process.
func TestDrainHandsOverKeptSocket(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	var kept *os.File
	r := runH2(t, func(c *Config) { kept = keepSocket(t, c) })
	release := make(chan bool)
	r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		if q.target() == "/slow" {
			<-release
		}
		return respondWithName("w1")(c, q)
	}))
	old, idle, streams := dial(t, r.addr), dial(t, r.addr), dialH2(t, r.addr, nil)
	idle.get().want(t, 200, "w1")
	streams.Request(1, true, "GET", "/")
	streams.WaitResponse(1)
	old.send("GET /slow HTTP/1.1\r\nHost: localhost\r\n\r\n")
	testenv.Eventually(t, "the slow request is in flight", func() bool { return r.Stats().InFlight == 1 })

	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	drained := make(chan error, 1)
	go func() { drained <- r.Drain(ctx) }()
	streams.Wait("GOAWAY", func() bool { return streams.GoAway != nil })
	if _, err := idle.r.ReadByte(); err == nil || isTimeout(err) {
		t.Errorf("a connection that idles: %v", err)
	}
	for range 3 {
		late := dial(t, r.addr)
		a := late.get()
		a.want(t, 200, "w1")
		if !a.Close {
			t.Error("a new client is not told that this was all")
		}
	}
	fresh := dialH2(t, r.addr, nil)
	fresh.Request(1, true, "GET", "/")
	if a := fresh.WaitResponse(1); a.Body != "w1" {
		t.Errorf("a new client of HTTP/2: %+v", a)
	}
	select {
	case err := <-drained:
		t.Fatalf("Drain returned %v with a request in flight", err)
	default:
	}
	close(release)
	old.read("GET").want(t, 200, "w1")
	if err := <-drained; err != nil {
		t.Error(err)
	}

	waits := dial(t, r.addr)
	next, err := net.FileListener(kept)
	if err != nil {
		t.Fatal(err)
	}
	defer next.Close()
	c, err := next.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if c.RemoteAddr().String() != waits.LocalAddr().String() {
		t.Errorf("the next process got %s, not who waited", c.RemoteAddr())
	}
}

// Config.Alive is not called while a lock is held indefinitely, so that the watchdog detects a
// deadlock.
func TestWatchdogStopsOnStuckLock(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	signs := make(chan bool, 100)
	startProxy(t, func(c *Config) { c.Alive = func() { signs <- true } })
	waitForSignal(t, signs, "a sign of life by itself")

	var held atomic.Bool
	p, err := New(Config{Alive: func() {
		if held.Load() {
			t.Error("a sign of life while the table is locked")
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	p.mu.Lock()
	held.Store(true)
	begun, done := make(chan bool), make(chan bool)
	go func() { close(begun); p.signalAlive(); close(done) }()
	<-begun
	for range 1000 {
		runtime.Gosched()
	}
	held.Store(false)
	p.mu.Unlock()
	<-done
}
