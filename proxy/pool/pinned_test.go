package pool

import (
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

// newPinnedConn returns a pinned connection that is parked in the pool.
func newPinnedConn(t *testing.T, p *Pool, keepAlive int) *Conn {
	t.Helper()
	c := open(t, p)
	echoByte(t, c, "1")
	c.Private = true
	p.Put(c, keepAlive)
	return c
}

func TestOnlyResumeReturnsPinnedConnection(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), MaxIdle: 0, IdleTimeout: time.Minute})
	c := newPinnedConn(t, p, -1)
	if p.Get(Criteria{}) != nil {
		t.Fatal("Get returns it")
	}
	if other := open(t, p); other == c {
		t.Fatal("Open returns it")
	} else {
		p.Drop(other, false)
	}
	p.advanceClock(59 * time.Second)
	p.Sweep(time.Now())
	if !p.Resume(c) || c.Rested < 59*time.Second || c.Exchanges != 1 {
		t.Fatalf("gone, or rested for %s after %d requests", c.Rested, c.Exchanges)
	}
	echoByte(t, c, "2")
	if p.Resume(c) {
		t.Fatal("resumed twice")
	}
	p.Put(c, 20) // now the worker advertises a Keep-Alive timeout
	p.advanceClock(18 * time.Second)
	if p.Resume(c) {
		t.Error("resumed after its time")
	}
	wantStats(t, p, Stats{})
}

func TestSweepClosesStalePinnedConnections(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), IdleTimeout: time.Minute})
	newPinnedConn(t, p, -1)
	p.advanceClock(time.Minute)
	p.Sweep(time.Now())
	wantStats(t, p, Stats{})
	newPinnedConn(t, p, -1)
	w.end()
	testenv.Eventually(t, "it is closed", func() bool {
		p.Sweep(time.Now())
		return p.Stats() == Stats{}
	})
}

func TestOldestPinnedConnectionIsEvicted(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), MaxConnections: 2})
	first := newPinnedConn(t, p, -1)
	p.advanceClock(time.Second)
	second := newPinnedConn(t, p, -1)
	c := open(t, p)
	if p.Resume(first) || !p.Resume(second) {
		t.Error("the wrong one was closed")
	}
	waits := openAsync(t, p, nil, nil)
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
	c := newPinnedConn(t, p, -1)
	p.Close()
	if p.Resume(c) {
		t.Error("resumed")
	}
	wantStats(t, p, Stats{})
	p.Wait()
}
