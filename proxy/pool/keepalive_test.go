package pool

import (
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

// newTrustedPool returns a pool with one idle connection that has carried two requests, which
// proves that the worker supports keep-alive.
func newTrustedPool(t *testing.T) (*Pool, *worker) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), MaxIdle: -1})
	c := open(t, p)
	for range 2 {
		echoByte(t, c, "1")
		p.Put(c, -1)
		if p.Get(Criteria{Once: false}) != c {
			t.Fatal("another connection")
		}
	}
	p.Put(c, -1)
	return p, w
}

// wantOnceConn checks that a non-retryable request gets the connection c.
func wantOnceConn(t *testing.T, p *Pool, c *Conn, why string) {
	t.Helper()
	got := p.Get(Criteria{Once: true})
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

// A non-retryable request gets no pooled connection until the worker has been seen to keep one
// open. Retryable requests can provide that evidence.
func TestNonRetryableRequestNeedsProvenKeepAlive(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), MaxIdle: -1})
	c := open(t, p)
	echoByte(t, c, "1")
	p.Put(c, -1)
	wantOnceConn(t, p, nil, "after one answer")
	if got := p.Get(Criteria{}); got != c || !got.Doubtful {
		t.Fatalf("a request that may be repeated got %p, want %p, which is doubtful", got, c)
	}
	echoByte(t, c, "2")
	p.Put(c, -1)
	wantOnceConn(t, p, c, "after two answers")
}

func TestIdleOpenConnectionProvesKeepAlive(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), MaxIdle: -1})
	first := open(t, p)
	echoByte(t, first, "1")
	p.Put(first, -1)
	p.advanceClock(closeDelay)
	second, err := p.Open(Criteria{Once: true}, nil, nil)
	if err != nil || second == first {
		t.Fatalf("got %p, %v, want a new connection", second, err)
	}
	echoByte(t, second, "2")
	p.Put(second, -1)
	wantOnceConn(t, p, second, "the other one was still open")
}

// This worker closes each connection after its third response. Once the pool has seen that happen,
// it gives non-retryable requests only connections that have carried fewer responses.
func TestResponseLimitIsLearned(t *testing.T) {
	p, _ := newTrustedPool(t)
	c := p.Get(Criteria{Once: true})
	c.Exchanges = 3
	p.Drop(c, false)
	p.Closed(c, true)
	c = open(t, p)
	p.Put(c, -1)
	c.Exchanges = 2
	wantOnceConn(t, p, c, "two answers")
	c.Exchanges = 3
	wantOnceConn(t, p, nil, "three answers")
	if p.Get(Criteria{}) != nil {
		t.Error("a request that may be repeated tries it at once")
	}
	p.advanceClock(closeDelay)
	if p.Get(Criteria{}) != c {
		t.Error("a request that may be repeated does not try it again")
	}
}

func TestDistrustBacksOffExponentially(t *testing.T) {
	h := newKeepAliveModel()
	now := time.Duration(0)
	for _, lasts := range []time.Duration{closeDelay, 2 * closeDelay, 4 * closeDelay, 8 * closeDelay} {
		h.recordClose(&Conn{Exchanges: 1}, now)
		h.recordClose(&Conn{Exchanges: 7}, now) // a second close at the same time, as in a restart, does not extend the backoff
		h.recordOpen(1, now+lasts-1)
		if h.safeResponses != 1 {
			t.Errorf("trusted before %s", lasts)
		}
		h.recordOpen(1, now+lasts)
		if h.safeResponses == 1 {
			t.Errorf("not trusted after %s", lasts)
		}
		now += lasts
	}
	now += maxDistrust
	h.recordClose(&Conn{Exchanges: 1}, now)
	if h.recordOpen(1, now+closeDelay); h.safeResponses == 1 {
		t.Error("never forgotten")
	}
}

// A worker can have an idle timeout that it does not advertise. A non-retryable request therefore
// gets only connections that have been idle for clearly less than the longest idle time observed.
func TestSilentIdleTimeout(t *testing.T) {
	p, w := newTrustedPool(t)
	idle := p.idle[0]
	for range 5 {
		p.advanceClock(time.Second)
		p.Sweep(time.Now())
	}
	wantOnceConn(t, p, nil, "five seconds")
	c := open(t, p) // a retryable request still gets the idle connection
	if c != idle {
		t.Fatal("another connection")
	}
	p.Put(c, -1)
	p.advanceClock(4 * time.Second)
	wantOnceConn(t, p, c, "four seconds, five were seen")
	p.advanceClock(2 * time.Second)
	p.Sweep(time.Now())
	w.end()
	testenv.Eventually(t, "closed", func() bool { p.Sweep(time.Now()); return p.Stats().Open == 0 })
	if p.keepAlive.safeIdle > 3*time.Second {
		t.Errorf("a connection was closed after two seconds, and %s are trusted", p.keepAlive.safeIdle)
	}
}

func TestAdvertisedIdleTimeoutIsTrusted(t *testing.T) {
	p, _ := newTrustedPool(t)
	c := p.Get(Criteria{})
	p.Put(c, 20)
	p.advanceClock(17 * time.Second)
	wantOnceConn(t, p, c, "three seconds before its end")
}

func TestFullPoolEvictsForNonRetryableRequest(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address(), MaxIdle: -1, MaxConnections: 1})
	c := open(t, p)
	echoByte(t, c, "1")
	p.Put(c, -1)
	for range 3 {
		next, err := p.Open(Criteria{Once: true}, nil, nil)
		if err != nil || next == c {
			t.Fatalf("got %p, %v, want a new connection", next, err)
		}
		echoByte(t, next, "2")
		p.Put(next, -1)
		c = next
	}
	wantStats(t, p, Stats{Open: 1, Idle: 1})
}

func TestReturnedConnectionSkipsIneligibleWaiter(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	g := newGatedResolver()
	p := newPool(t, Config{Address: "worker:" + w.port(), Lookup: g.lookup, MaxIdle: -1})
	all := make(chan *Conn, 1)
	go func() { c, _ := p.Open(Criteria{}, nil, nil); all <- c }()
	<-g.asked
	g.answers <- lookupResult{list: loopback}
	used := <-all
	echoByte(t, used, "1")

	p.mu.Lock()
	p.resolver.list = nil // clear the cached addresses, so that further dials block in the lookup
	p.mu.Unlock()
	once := make(chan opened, 1)
	go func() { c, err := p.Open(Criteria{Once: true}, nil, nil); once <- opened{c, err} }()
	testenv.Eventually(t, "it waits", func() bool { return p.Stats().Waiting == 1 })
	any := openAsync(t, p, nil, nil)
	p.Put(used, -1)
	if c, err := receive(t, any); c != used {
		t.Errorf("got %p, %v, want the one that came back", c, err)
	}
	for range 2 {
		<-g.asked
		g.answers <- lookupResult{list: loopback}
	}
	if c, err := receive(t, once); err != nil || c == used {
		t.Errorf("got %p, %v, want a new connection", c, err)
	}
}

func TestConnectionStaysOpenOnlyWithinWhatIsProven(t *testing.T) {
	model := keepAliveModel{safeResponses: 3, safeIdle: 5 * time.Second}
	longest := model.safeIdle - closeDelay
	for _, c := range []struct {
		exchanges    int
		isAdvertised bool
		rested       time.Duration
		want         bool
	}{
		{exchanges: 2, rested: longest, want: true},
		{exchanges: 2, rested: longest + 1},
		{exchanges: 2, rested: longest + 1, isAdvertised: true, want: true},
		{exchanges: 3, isAdvertised: true},
	} {
		conn := &Conn{Exchanges: c.exchanges, timeoutAdvertised: c.isAdvertised}
		if got := model.staysOpen(conn, c.rested); got != c.want {
			t.Errorf("%+v: %t", c, got)
		}
	}
}
