package pool

import (
	"crypto/tls"
	"net"
	"net/netip"
	"testing"
)

// countRequests takes and returns n connections in sequence, and counts them by address.
func countRequests(t *testing.T, p *Pool, n int) map[string]int {
	t.Helper()
	counts := map[string]int{}
	for range n {
		c := open(t, p)
		counts[c.remote.String()]++
		p.Put(c, -1)
		p.Wait()
	}
	return counts
}

func spreadPool(t *testing.T, port string, conf *tls.Config, addresses ...string) (*Pool, *fakeResolver) {
	n := &fakeResolver{}
	n.set(nil, addresses...)
	return newPool(t, Config{Address: "worker:" + port, Lookup: n.lookup, MaxIdle: -1, Spread: true, TLS: conf}), n
}

func TestSpreadFollowsDNS(t *testing.T) {
	one, _ := newTwins(t)
	p, dns := spreadPool(t, one.port(), nil, "127.0.0.1")
	countRequests(t, p, 1)
	dns.set(nil, "127.0.0.2", "127.0.0.1")
	p.refreshAddresses()
	if got := countRequests(t, p, 100); got["127.0.0.1"] < 49 || got["127.0.0.2"] < 49 || p.Stats().Open != 2 {
		t.Errorf("requests %v on %d connections, want an even split on 2", got, p.Stats().Open)
	}
	if n := testing.AllocsPerRun(100, func() { p.Put(p.Get(Criteria{}), -1) }); n != 0 {
		t.Errorf("%v allocations per request", n)
	}

	a, b := open(t, p), open(t, p)
	dns.set(nil, "127.0.0.2")
	p.refreshAddresses()
	p.Put(a, -1)
	p.Put(b, -1)
	wantStats(t, p, Stats{Open: 1, Idle: 1})
	if got := countRequests(t, p, 10); got["127.0.0.2"] != 10 {
		t.Errorf("requests %v after 127.0.0.1 was removed", got)
	}
}

func TestSpreadSkipsDeadAddress(t *testing.T) {
	one, two := newTwins(t)
	one.listener.Close()
	p, _ := spreadPool(t, two.port(), nil, "127.0.0.1", "127.0.0.2")
	if got := countRequests(t, p, 20); got["127.0.0.2"] != 20 || p.Stats().Open != 1 {
		t.Errorf("requests %v on %d connections, want all on one connection to 127.0.0.2", got, p.Stats().Open)
	}
	newWorker(t, one.address(), nil)
	p.advanceClock(skipTime)
	if got := countRequests(t, p, 20); got["127.0.0.1"] < 9 {
		t.Errorf("requests %v after 127.0.0.1 returned", got)
	}
}

func TestSpreadSkipsFailedHandshake(t *testing.T) {
	one, two := newTwins(t)
	one.listener.Close()
	two.listener.Close()
	untrusted, _ := certificate("other")
	server, client := certificate("worker")
	newWorker(t, one.address(), untrusted)
	newWorker(t, net.JoinHostPort("127.0.0.2", one.port()), server)
	p, _ := spreadPool(t, one.port(), client, "127.0.0.1", "127.0.0.2")
	if got := open(t, p); got.remote != netip.MustParseAddr("127.0.0.2") {
		t.Errorf("connected to %s", got.remote)
	} else {
		p.Drop(got, false)
	}
}

// addressOf returns the address of the connection that a request of the client gets.
func addressOf(t *testing.T, p *Pool, client netip.Addr) netip.Addr {
	t.Helper()
	c, err := p.Open(Criteria{Address: p.AddressFor(client)}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Put(c, -1)
	return c.Address()
}

func TestClientHasTheSameAddressInEveryPool(t *testing.T) {
	one, _ := newTwins(t)
	p, _ := spreadPool(t, one.port(), nil, "127.0.0.1", "127.0.0.2")
	other, _ := spreadPool(t, one.port(), nil, "127.0.0.2", "127.0.0.1")
	p.refreshAddresses()
	other.refreshAddresses()
	clients := map[netip.Addr]int{}
	for i := range byte(100) {
		client := netip.AddrFrom4([4]byte{192, 0, 2, i})
		first := addressOf(t, p, client)
		clients[first]++
		if addressOf(t, p, client) != first || addressOf(t, other, client) != first {
			t.Fatalf("%s has left %s", client, first)
		}
	}
	if n := clients[netip.MustParseAddr("127.0.0.1")]; n < 35 || n > 65 || p.Stats().Open != 2 {
		t.Errorf("clients %v on %d connections, want an even split on 2", clients, p.Stats().Open)
	}
}

func TestClientUsesAnotherAddressOnlyWhileItsOwnIsDown(t *testing.T) {
	one, two := newTwins(t)
	one.listener.Close()
	p, _ := spreadPool(t, two.port(), nil, "127.0.0.1", "127.0.0.2")
	p.refreshAddresses()
	own, client := netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("192.0.2.0")
	for p.AddressFor(client) != own {
		client = client.Next()
	}
	for range 5 {
		addressOf(t, p, client)
	}
	wantStats(t, p, Stats{Open: 1, Idle: 1})
	newWorker(t, one.address(), nil)
	p.advanceClock(skipTime)
	if got := addressOf(t, p, client); got != own {
		t.Errorf("the client has stayed at %s", got)
	}
}
