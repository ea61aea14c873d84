package pool

import (
	"testing"
	"time"
)

// keepsAll returns a pool that has seen its worker answer twice on the connection that is idle now.
func keepsAll(t *testing.T) (*Pool, *worker) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), MaxIdle: -1})
	c := open(t, p)
	for range 2 {
		ask(t, c, "1")
		p.Put(c, -1)
		if p.GetFor(false) != c {
			t.Fatal("another connection")
		}
	}
	p.Put(c, -1)
	return p, w
}

// want compares what a request gets that must not be sent twice.
func want(t *testing.T, p *Pool, c *Conn, why string) {
	t.Helper()
	got := p.GetFor(true)
	if got != c {
		t.Errorf("%s: got %p, want %p", why, got, c)
	}
	if got != nil {
		if got.Doubtful {
			t.Errorf("%s: it is doubtful", why)
		}
		p.Put(got, -1)
	}
}

// A request that must not be sent twice gets no connection until the worker has shown that it keeps
// connections. Any other request may find that out.
func TestFirstTrust(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), MaxIdle: -1})
	c := open(t, p)
	ask(t, c, "1")
	p.Put(c, -1)
	want(t, p, nil, "after one answer")
	if got := p.Get(); got != c || !got.Doubtful {
		t.Fatalf("a request that may be repeated got %p, want %p, which is doubtful", got, c)
	}
	ask(t, c, "2")
	p.Put(c, -1)
	want(t, p, c, "after two answers")
}

// Without other requests the worker shows it by a connection that stays open.
func TestTrustByTime(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), MaxIdle: -1})
	first := open(t, p)
	ask(t, first, "1")
	p.Put(first, -1)
	p.later(moment)
	second, err := p.OpenFor(true, nil, nil)
	if err != nil || second == first {
		t.Fatalf("got %p, %v, want a new connection", second, err)
	}
	ask(t, second, "2")
	p.Put(second, -1)
	want(t, p, second, "the other one was still open")
}

// A worker closes connections behind the third answer. It is trusted until it does so the first time, and
// then up to there.
func TestClosesAfterAnswers(t *testing.T) {
	p, _ := keepsAll(t)
	c := p.GetFor(true)
	c.Exchanges = 3
	p.Drop(c, false)
	p.Closed(c, true)
	c = open(t, p)
	p.Put(c, -1)
	c.Exchanges = 2
	want(t, p, c, "two answers")
	c.Exchanges = 3
	want(t, p, nil, "three answers")
	if p.Get() != nil {
		t.Error("a request that may be repeated tries it at once")
	}
	p.later(moment)
	if p.Get() != c {
		t.Error("a request that may be repeated does not try it again")
	}
}

// The more often a worker closes connections, the longer it is not trusted.
func TestDoubtLasts(t *testing.T) {
	h := newHabits()
	now := time.Duration(0)
	for _, lasts := range []time.Duration{moment, 2 * moment, 4 * moment, 8 * moment} {
		h.ended(&Conn{Exchanges: 1}, now)
		h.ended(&Conn{Exchanges: 7}, now) // at the same time, as at a restart
		h.stayed(1, now+lasts-1)
		if h.answers != 1 {
			t.Errorf("trusted before %s", lasts)
		}
		h.stayed(1, now+lasts)
		if h.answers == 1 {
			t.Errorf("not trusted after %s", lasts)
		}
		now += lasts
	}
	now += memory
	h.ended(&Conn{Exchanges: 1}, now)
	if h.stayed(1, now+moment); h.answers == 1 {
		t.Error("never forgotten")
	}
}

// A worker may close a connection after some idle time without having said so. For a request that must not be
// sent twice no connection comes near the longest time that one was seen open.
func TestSilentIdleTimeout(t *testing.T) {
	p, w := keepsAll(t)
	idle := p.idle[0]
	for range 5 {
		p.later(time.Second)
		p.Sweep(time.Now())
	}
	want(t, p, nil, "five seconds")
	c := open(t, p) // the one that was idle
	if c != idle {
		t.Fatal("another connection")
	}
	p.Put(c, -1)
	p.later(4 * time.Second)
	want(t, p, c, "four seconds, five were seen")
	p.later(2 * time.Second)
	p.Sweep(time.Now())
	w.end()
	eventually(t, "closed", func() bool { p.Sweep(time.Now()); return p.Stats().Open == 0 })
	if p.habits.idle > 3*time.Second {
		t.Errorf("a connection was closed after two seconds, and %s are trusted", p.habits.idle)
	}
}

// What the worker says about idle connections is believed.
func TestToldIdleTimeout(t *testing.T) {
	p, _ := keepsAll(t)
	c := p.Get()
	p.Put(c, 20)
	p.later(17 * time.Second)
	want(t, p, c, "three seconds before its end")
}

// If all connections are open, one that nobody may have makes room.
func TestRoomForOnce(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), MaxIdle: -1, MaxConnections: 1})
	c := open(t, p)
	ask(t, c, "1")
	p.Put(c, -1)
	for range 3 {
		next, err := p.OpenFor(true, nil, nil)
		if err != nil || next == c {
			t.Fatalf("got %p, %v, want a new connection", next, err)
		}
		ask(t, next, "2")
		p.Put(next, -1)
		c = next
	}
	wantStats(t, p, Stats{Open: 1, Idle: 1})
}

// A connection that comes back goes to the first one who waits and may have it.
func TestWaitingForOnce(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	g := newGate()
	p := newPool(t, Config{Address: "worker:" + w.port(), Lookup: g.lookup, MaxIdle: -1})
	all := make(chan *Conn, 1)
	go func() { c, _ := p.Open(nil, nil); all <- c }()
	<-g.asked
	g.answers <- answer{list: loopback}
	used := <-all
	ask(t, used, "1")

	p.mu.Lock()
	p.where.list = nil // further dials wait for the gate
	p.mu.Unlock()
	once := make(chan opened, 1)
	go func() { c, err := p.OpenFor(true, nil, nil); once <- opened{c, err} }()
	eventually(t, "it waits", func() bool { return p.Stats().Waiting == 1 })
	any := opening(t, p, nil, nil)
	p.Put(used, -1)
	if c, err := receive(t, any); c != used {
		t.Errorf("got %p, %v, want the one that came back", c, err)
	}
	for range 2 {
		<-g.asked
		g.answers <- answer{list: loopback}
	}
	if c, err := receive(t, once); err != nil || c == used {
		t.Errorf("got %p, %v, want a new connection", c, err)
	}
}
