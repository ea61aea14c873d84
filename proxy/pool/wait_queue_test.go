package pool

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

// During a slow dial, a released connection serves the waiter. The dial continues and serves the
// next caller.
func TestFreedConnectionIsFirst(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	g := newGatedResolver()
	p := newPool(t, Config{Address: "worker:" + w.port(), Lookup: g.lookup, MaxIdle: -1})
	first := openAsync(t, p, nil, nil)
	g.answers <- lookupResult{list: loopback}
	a, err := receive(t, first)
	if err != nil {
		t.Fatal(err)
	}
	p.resolver.list = nil // clear the cached addresses, so that the next dial blocks in the lookup
	second := openAsync(t, p, nil, nil)
	wantStats(t, p, Stats{Open: 2, Dials: 1, Waiting: 1})
	p.Put(a, -1)
	c, err := receive(t, second)
	if err != nil || c != a || !c.Reused {
		t.Fatalf("got %v, %v instead of the connection that came back", c, err)
	}
	wantStats(t, p, Stats{Open: 2, Dials: 1})
	g.answers <- lookupResult{list: loopback}
	wantStats(t, p, Stats{Open: 2, Idle: 1})
	b := p.Get(Criteria{})
	if !b.Reused || b.Exchanges != 0 {
		t.Errorf("Reused %t, Exchanges %d of a connection that idled unused, want true, 0", b.Reused, b.Exchanges)
	}
	echoByte(t, b, "1")
}

func TestOwnDialIsFirst(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), MaxIdle: -1})
	a := open(t, p)
	b := open(t, p)
	if a == b || b.Reused {
		t.Fatal("not a new connection")
	}
}

// If a caller stops waiting, its dial continues and serves the next caller, which does not start a
// dial of its own.
func TestDialLeftBehindServesTheNext(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	g := newGatedResolver()
	p := newPool(t, Config{Address: "worker:" + w.port(), Lookup: g.lookup, MaxIdle: -1})
	cancel := make(chan struct{})
	first := openAsync(t, p, cancel, nil)
	close(cancel)
	if _, err := receive(t, first); err != ErrGone || !errors.Is(err, context.Canceled) {
		t.Fatalf("who leaves gets %v", err)
	}
	second := openAsync(t, p, nil, nil)
	wantStats(t, p, Stats{Open: 1, Dials: 1, Waiting: 1})
	g.answers <- lookupResult{list: loopback}
	if _, err := receive(t, second); err != nil {
		t.Fatal(err)
	}
}

// A caller does not get the error of a dial that started before it arrived. It gets a dial of its
// own.
func TestEarlierDialFailureIsNotReported(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	g := newGatedResolver()
	p := newPool(t, Config{Address: "worker:" + w.port(), Lookup: g.lookup, MaxIdle: -1})
	cancel := make(chan struct{})
	first := openAsync(t, p, cancel, nil)
	close(cancel)
	receive(t, first)
	second := openAsync(t, p, nil, nil)
	g.answers <- lookupResult{err: errNoName}
	g.answers <- lookupResult{list: loopback}
	if _, err := receive(t, second); err != nil {
		t.Fatal(err)
	}
}

// If two dials are running for one waiter, the first dial's failure is not reported, because the
// second can still succeed.
func TestFailureMattersOnlyToTheLastDial(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	g := newGatedResolver()
	p := newPool(t, Config{Address: "worker:" + w.port(), Lookup: g.lookup, MaxIdle: -1})
	cancel := make(chan struct{})
	second := openAsync(t, p, nil, nil)
	third := openAsync(t, p, cancel, nil)
	close(cancel)
	receive(t, third)
	wantStats(t, p, Stats{Open: 2, Dials: 2, Waiting: 1})
	g.answers <- lookupResult{err: errNoName}
	wantStats(t, p, Stats{Open: 1, Dials: 1, Waiting: 1})
	g.answers <- lookupResult{err: errNoName}
	if _, err := receive(t, second); !errors.Is(err, errNoName) {
		t.Fatalf("got %v", err)
	}
	wantStats(t, p, Stats{})
}

func TestInOrderOfArrival(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), MaxIdle: -1, MaxConnections: 1, ConnectTimeout: time.Minute})
	c := open(t, p)
	var waiting []<-chan opened
	cancel := make(chan struct{})
	for range 5 {
		waiting = append(waiting, openAsync(t, p, nil, nil))
	}
	leaving := openAsync(t, p, cancel, nil)
	for range 5 {
		waiting = append(waiting, openAsync(t, p, nil, nil))
	}
	close(cancel)
	receive(t, leaving)
	for i, next := range waiting {
		if i%2 == 0 {
			p.Put(c, -1)
		} else {
			p.Drop(c, true) // closing the connection frees its slot, so the next waiter can dial
		}
		got, err := receive(t, next)
		if err != nil {
			t.Fatal(err)
		}
		wantStats(t, p, Stats{Open: 1, Waiting: len(waiting) - 1 - i})
		if (got == c) != (i%2 == 0) {
			t.Errorf("waiter %d: the same connection is %t", i, got == c)
		}
		c = got
	}
}

func TestFullPoolReturnsErrFull(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), MaxIdle: -1, MaxConnections: 1, ConnectTimeout: shortConnectTimeout})
	c := open(t, p)
	if _, err := p.Open(Criteria{}, nil, nil); err != ErrFull {
		t.Errorf("got %v, want ErrFull", err)
	}
	wantStats(t, p, Stats{Open: 1})
	p.Put(c, -1)
	if open(t, p) != c {
		t.Error("not the one that came back")
	}
}

func TestClientGone(t *testing.T) {
	testenv.SkipIfShort(t)
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), MaxIdle: -1, MaxConnections: 1, ConnectTimeout: time.Minute})
	c := open(t, p)
	var asked atomic.Int32
	start := time.Now()
	_, err := p.Open(Criteria{}, nil, func() bool { return asked.Add(1) == 2 })
	if err != ErrGone || asked.Load() != 2 {
		t.Errorf("got %v after %d questions", err, asked.Load())
	}
	if took := time.Since(start); took < 2*gonePollInterval {
		t.Errorf("asked twice within %v", took)
	}
	wantStats(t, p, Stats{Open: 1})
	p.Put(c, -1)
	wantStats(t, p, Stats{Open: 1, Idle: 1})
}

func TestNoMoreDialsThanAllowed(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	g := newGatedResolver()
	p := newPool(t, Config{Address: "worker:" + w.port(), Lookup: g.lookup, MaxIdle: -1, MaxDials: 3, ConnectTimeout: time.Minute})
	var waiting []<-chan opened
	for range 7 {
		waiting = append(waiting, openAsync(t, p, nil, nil))
	}
	wantStats(t, p, Stats{Open: 3, Dials: 3, Waiting: 7})
	for range 3 {
		<-g.asked
	}
	if len(g.asked) != 0 {
		t.Errorf("%d dials more than allowed", len(g.asked))
	}
	g.answers <- lookupResult{err: errNoName}
	if _, err := receive(t, waiting[0]); !errors.Is(err, errNoName) {
		t.Errorf("the first got %v", err)
	}
	<-g.asked // another dial replaces the failed one
	wantStats(t, p, Stats{Open: 3, Dials: 3, Waiting: 6})
	for range 3 { // answer the three running dials; later dials use the cached address
		g.answers <- lookupResult{list: loopback}
	}
	for _, next := range waiting[1:] {
		if _, err := receive(t, next); err != nil {
			t.Fatal(err)
		}
	}
	wantStats(t, p, Stats{Open: 6})
}

// No caller waits longer than one dial timeout, even if the dials hang and there are more waiters
// than dials.
func TestNobodyWaitsLongerThanADial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 200 * time.Millisecond
		g := newGatedResolver()
		p := newPool(t, Config{Address: "worker:1", Lookup: g.lookup, MaxDials: 1, ConnectTimeout: timeout})
		start := time.Now()
		var waiting []<-chan opened
		for range 3 {
			waiting = append(waiting, openAsync(t, p, nil, nil))
		}
		for i, next := range waiting {
			_, err := receive(t, next)
			if isDialError(t, err); !isTimeout(err) {
				t.Errorf("waiter %d got %v", i, err)
			}
		}
		took := time.Since(start)
		if took >= 2*timeout {
			t.Errorf("the waiters took %v, which is the time of more than one dial", took)
		}
	})
}

func isTimeout(err error) bool {
	var timeout interface{ Timeout() bool }
	return (errors.As(err, &timeout) && timeout.Timeout()) || errors.Is(err, os.ErrDeadlineExceeded)
}

// A result can be delivered just as the waiter is cancelled or times out.
func TestResultRacesWithCancelOrTimeout(t *testing.T) {
	answered := func(t *testing.T, maxIdle int, err error) (*Pool, *Conn, *waiter) {
		w := newWorker(t, "127.0.0.1:0", nil)
		p := newPool(t, Config{Address: w.address(), MaxIdle: maxIdle})
		c := open(t, p)
		late := newWaiter().(*waiter)
		p.mu.Lock()
		p.queue.push(late)
		if err != nil {
			p.queue.deliver(late, nil, err)
		}
		p.mu.Unlock()
		if err == nil {
			p.Put(c, -1)
		}
		return p, c, late
	}
	t.Run("leaves", func(t *testing.T) {
		p, c, late := answered(t, -1, nil)
		if err := p.abandonWait(late); err != ErrGone {
			t.Errorf("got %v", err)
		}
		if p.Get(Criteria{}) != c {
			t.Error("the connection is lost")
		}
	})
	t.Run("leaves, none may idle", func(t *testing.T) {
		p, _, late := answered(t, 0, nil)
		if err := p.abandonWait(late); err != ErrGone {
			t.Errorf("got %v", err)
		}
		wantStats(t, p, Stats{})
	})
	t.Run("leaves with a failure", func(t *testing.T) {
		p, _, late := answered(t, -1, errNoName)
		if err := p.abandonWait(late); err != ErrGone {
			t.Errorf("got %v", err)
		}
		wantStats(t, p, Stats{Open: 1})
	})
	t.Run("time is over", func(t *testing.T) {
		p, c, late := answered(t, -1, nil)
		if got, err := p.expireWait(late); got != c || err != nil {
			t.Errorf("got %v, %v", got, err)
		}
	})
	t.Run("time is over with a failure", func(t *testing.T) {
		p, _, late := answered(t, -1, errNoName)
		if got, err := p.expireWait(late); got != nil || err != errNoName {
			t.Errorf("got %v, %v", got, err)
		}
	})
}
