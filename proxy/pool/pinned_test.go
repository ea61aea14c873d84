package pool

import (
	"testing"
	"time"
)

// logIn returns a private connection at rest.
func logIn(t *testing.T, p *Pool, keepAlive int) *Conn {
	t.Helper()
	c := open(t, p)
	ask(t, c, "1")
	c.Private = true
	p.Put(c, keepAlive)
	return c
}

// Only Resume returns a private connection, as long as the worker keeps it.
func TestPrivate(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), MaxIdle: 0, IdleTimeout: time.Minute})
	c := logIn(t, p, -1)
	if p.Get() != nil {
		t.Fatal("Get returns it")
	}
	if other := open(t, p); other == c {
		t.Fatal("Open returns it")
	} else {
		p.Drop(other, false)
	}
	p.later(59 * time.Second)
	p.Sweep(time.Now())
	if !p.Resume(c) || c.Rested < 59*time.Second || c.Exchanges != 1 {
		t.Fatalf("gone, or rested for %s after %d requests", c.Rested, c.Exchanges)
	}
	ask(t, c, "2")
	if p.Resume(c) {
		t.Fatal("resumed twice")
	}
	p.Put(c, 20) // now the worker says how long it keeps it
	p.later(18 * time.Second)
	if p.Resume(c) {
		t.Error("resumed after its time")
	}
	wantStats(t, p, Stats{})
}

// One that the worker has closed, or that is too old, does not stay.
func TestPrivateSwept(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), IdleTimeout: time.Minute})
	logIn(t, p, -1)
	p.later(time.Minute)
	p.Sweep(time.Now())
	wantStats(t, p, Stats{})
	logIn(t, p, -1)
	w.end()
	eventually(t, "it is closed", func() bool {
		p.Sweep(time.Now())
		return p.Stats() == Stats{}
	})
}

// Who waits for a connection gets the place of the one that has rested longest.
func TestPrivateMakesRoom(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), MaxConnections: 2})
	first := logIn(t, p, -1)
	p.later(time.Second)
	second := logIn(t, p, -1)
	c := open(t, p)
	if p.Resume(first) || !p.Resume(second) {
		t.Error("the wrong one was closed")
	}
	waits := opening(t, p, nil, nil)
	p.Put(second, -1)
	if _, err := receive(t, waits); err != nil {
		t.Error(err)
	}
	if p.Resume(second) {
		t.Error("nobody got its place")
	}
	p.Drop(c, false)
}

func TestPrivateEndsWithThePool(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := New(Config{Address: w.address()})
	c := logIn(t, p, -1)
	p.Close()
	if p.Resume(c) {
		t.Error("resumed")
	}
	wantStats(t, p, Stats{})
	p.Wait()
}
