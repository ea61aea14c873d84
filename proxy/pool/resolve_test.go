package pool

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/oserr"
)

// fakeResolver returns preset lookup results and counts the queries.
type fakeResolver struct {
	mu    sync.Mutex
	list  []netip.Addr
	err   error
	asked int
}

func (n *fakeResolver) lookup(context.Context, string) ([]netip.Addr, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.asked++
	return n.list, n.err
}

func (n *fakeResolver) set(err error, addresses ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.list, n.err = nil, err
	for _, a := range addresses {
		n.list = append(n.list, netip.MustParseAddr(a))
	}
}

func (n *fakeResolver) count() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.asked
}

// sweepAt calls Sweep at the offset d from the pool's creation, and waits for any lookup that it
// starts.
func sweepAt(p *Pool, d time.Duration) {
	p.Sweep(p.epoch.Add(d))
	p.Wait()
}

func remote(c *Conn) string { return c.NetConn().RemoteAddr().String() }

func TestAddressesAreNotLookedUp(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	n := &fakeResolver{}
	p := newPool(t, Config{Address: w.address(), Lookup: n.lookup})
	echoByte(t, open(t, p), "1")
	sweepAt(p, time.Hour)
	if n.count() != 0 {
		t.Errorf("asked %d times", n.count())
	}
	if p := newPool(t, Config{Address: "[::1]:80"}); p.resolver.name != "" {
		t.Errorf("%q is taken for a name", p.resolver.name)
	}
}

// Requests block only on the first lookup. Background lookups are frequent at first, because DNS
// may lag behind a worker that has just started.
func TestNamesAreLookedUpOffThePath(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	n := &fakeResolver{}
	n.set(nil, "::ffff:127.0.0.1")
	p := newPool(t, Config{Address: "worker:" + w.port(), Lookup: n.lookup, MaxIdle: -1, DNSTTL: 30 * time.Second})
	p.Drop(open(t, p), false)
	var asked []int
	for second := 1; second <= 180; second++ {
		before := n.count()
		sweepAt(p, time.Duration(second)*time.Second)
		p.Drop(open(t, p), false)
		if n.count() > before {
			asked = append(asked, second)
		}
	}
	if want := []int{1, 2, 3, 4, 6, 8, 11, 15, 20, 27, 36, 48, 64, 86, 115, 145, 175}; !slices.Equal(asked, want) {
		t.Errorf("asked after %v s, want %v", asked, want)
	}
}

func TestFirstDialLooksUp(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	n := &fakeResolver{}
	p := newPool(t, Config{Address: "worker:" + w.port(), Lookup: n.lookup})
	n.set(errNoName)
	_, err := p.Open(Criteria{}, nil, nil)
	if isDialError(t, err); !errors.Is(err, errNoName) || err.Error() != "dial tcp: lookup worker: no such host" {
		t.Errorf("got %v", err)
	}
	n.set(nil)
	if _, err = p.Open(Criteria{}, nil, nil); err == nil || err.Error() != "dial tcp: lookup worker: no such host" {
		t.Errorf("without an address: %v", err)
	}
	n.set(nil, "127.0.0.1")
	echoByte(t, open(t, p), "1")
}

func TestFailedLookupKeepsAddresses(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	n := &fakeResolver{}
	n.set(nil, "127.0.0.1")
	p := newPool(t, Config{Address: "worker:" + w.port(), Lookup: n.lookup, MaxIdle: -1})
	idle := open(t, p)
	p.Put(idle, -1)
	n.set(errors.New("server misbehaving"))
	sweepAt(p, 300*time.Second)
	if n.count() != 2 {
		t.Fatalf("asked %d times, want 2", n.count())
	}
	echoByte(t, open(t, p), "1")
	sweepAt(p, 304*time.Second)
	sweepAt(p, 305*time.Second) // a failed lookup is retried early
	if n.count() != 3 {
		t.Fatalf("asked %d times, want 3", n.count())
	}
}

func TestAddressIsKeptWhileReachable(t *testing.T) {
	one, two := newTwins(t)
	n := &fakeResolver{}
	n.set(nil, "127.0.0.1", "127.0.0.2")
	p := newPool(t, Config{Address: "worker:" + one.port(), Lookup: n.lookup, MaxIdle: -1})
	c := open(t, p)
	if remote(c) != one.address() {
		t.Fatalf("connected to %s", remote(c))
	}
	p.Put(c, 100)
	n.set(nil, "127.0.0.2", "127.0.0.1")
	sweepAt(p, 61*time.Second)
	if n.count() != 2 {
		t.Fatalf("asked %d times, want 2", n.count())
	}
	if p.Get(Criteria{}) != c {
		t.Error("the order of the answers made it close a connection")
	}
	if c := open(t, p); remote(c) != one.address() {
		t.Errorf("connected to %s while the first still answers", remote(c))
	}
	one.listener.Close()
	if c := open(t, p); remote(c) != two.address() {
		t.Errorf("connected to %s", remote(c))
	}
	if p.resolver.list[p.resolver.current].String() != "127.0.0.2" {
		t.Error("the address that answers is not noted")
	}
	two.listener.Close()
	_, err := p.Open(Criteria{}, nil, nil)
	if isDialError(t, err); !oserr.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("got %v", err)
	}
}

// If this host lacks IPv6, the dial reports the error of the worker's IPv4 address, even if the
// resolver lists the IPv6 address first.
func TestErrorOfTheUsableAddress(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	w.listener.Close()
	n := &fakeResolver{}
	n.set(nil, "2001:db8::1", "127.0.0.1")
	p := newPool(t, Config{Address: "worker:" + w.port(), Lookup: n.lookup})
	p.dialer.Control = func(network, _ string, _ syscall.RawConn) error {
		if network == "tcp6" {
			return syscall.EADDRNOTAVAIL
		}
		return nil
	}
	if _, err := p.Open(Criteria{}, nil, nil); !oserr.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("got %v", err)
	}
}

// When a worker's host name resolves to a new address, the pool closes its connections to the old
// address.
func TestAddressChangeClosesConnections(t *testing.T) {
	old, new := newTwins(t)
	n := &fakeResolver{}
	n.set(nil, "127.0.0.1")
	p := newPool(t, Config{Address: "worker:" + old.port(), Lookup: n.lookup, MaxIdle: -1})
	used, idle := open(t, p), open(t, p)
	p.Put(idle, 100)
	n.set(nil, "127.0.0.2")
	sweepAt(p, 61*time.Second)
	wantStats(t, p, Stats{Open: 1})
	echoByte(t, used, "1")
	p.Put(used, 100)
	wantStats(t, p, Stats{})
	if c := open(t, p); remote(c) != new.address() {
		t.Errorf("connected to %s", remote(c))
	}
}

// Two workers restart with swapped addresses. The name of the one that registers is looked up
// immediately, and the other name soon afterwards.
func TestRegisteredElsewhere(t *testing.T) {
	one, two := newTwins(t)
	n := &fakeResolver{}
	n.set(nil, "127.0.0.1")
	first := newPool(t, Config{Address: "first:" + one.port(), Lookup: n.lookup})
	second := newPool(t, Config{Address: "second:" + one.port(), Lookup: n.lookup})
	for _, p := range []*Pool{first, second} {
		p.Drop(open(t, p), false)
		sweepAt(p, 200*time.Second)
	}
	n.set(nil, "127.0.0.2")
	first.Registered()
	first.Wait()
	second.Doubt()
	sweepAt(second, 206*time.Second)
	for _, p := range []*Pool{first, second} {
		if c := open(t, p); remote(c) != two.address() {
			t.Errorf("connected to %s", remote(c))
		}
	}
}

func TestFailedDialTriggersEarlyLookup(t *testing.T) {
	w, other := newTwins(t)
	other.listener.Close()
	n := &fakeResolver{}
	n.set(nil, "127.0.0.2")
	p := newPool(t, Config{Address: "worker:" + w.port(), Lookup: n.lookup})
	if _, err := p.Open(Criteria{}, nil, nil); !oserr.Is(err, syscall.ECONNREFUSED) {
		t.Fatalf("got %v", err)
	}
	n.set(nil, "127.0.0.1")
	sweepAt(p, 6*time.Second)
	echoByte(t, open(t, p), "1")
}

func TestSystemsResolver(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: "localhost:" + w.port()})
	echoByte(t, open(t, p), "1") // must work even if localhost resolves to ::1 first, where nothing listens
}
