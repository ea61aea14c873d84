package proxy

import (
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/proxy/pool"
	"github.com/quorate/quorate/proxy/wire"
	"github.com/quorate/quorate/test/testenv"
)

func TestLongestIdleConnectionMakesRoom(t *testing.T) {
	t.Parallel()
	const limit = 3
	r := startProxy(t, func(c *Config) { c.Limits.Connections = limit })
	r.register("w1", startWorker(t, respondWithName("w1")))
	var clients []*rawClient
	for i := range 3 * limit {
		clients = append(clients, dial(t, r.addr))
		clients[i].get().want(t, 200, "w1")
		testenv.Eventually(t, "all to be idle", func() bool { return len(r.longestIdle(99)) == min(i+1, limit) })
		idleSince := time.Now().UnixNano() // the clock of Windows is coarse, and equal times have no order
		testenv.Eventually(t, "the clock to advance", func() bool { return time.Now().UnixNano() > idleSince })
		if i < limit {
			continue
		}
		if _, err := clients[i-limit].Read(make([]byte, 1)); err != io.EOF {
			t.Fatalf("after client %d, reading from the oldest connection returns %v", i, err)
		}
		testenv.Eventually(t, "it to be closed", func() bool { return r.exhaustion.closing.Load() == 0 })
	}
	if refusals, _ := r.Refusals(); refusals.Count > 0 {
		t.Errorf("got %+v", refusals)
	}
}

func TestIdleHTTP2ConnectionMakesRoom(t *testing.T) {
	t.Parallel()
	r := startForCalls(t, func(c *Config) { c.Limits.Connections = 1 })
	r.register("w1", startWorker(t, respondWithName("w1")))
	finish(r.send(t.Context(), "text/plain", "/", nil))
	testenv.Eventually(t, "it to be idle", func() bool { return len(r.longestIdle(1)) == 1 })
	r.get("/").want(t, 200, "w1")
	testenv.Eventually(t, "it to be closed", func() bool { return r.clients.h2.Load() == 0 })
}

func TestBusyConnectionsStayAndRefusalsAreReported(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Limits.Connections = 1 })
	r.register("w1", startWorker(t, respondWithName("w1")))
	busy := dial(t, r.addr)
	busy.get().want(t, 200, "w1")
	busy.send("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\n")
	testenv.Eventually(t, "the upload", func() bool { return r.Stats().Requests == 1 && r.Stats().InFlight == 1 })
	for i := 1; i <= minRefusals; i++ {
		dial(t, r.addr).send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
		testenv.Eventually(t, "the refusal", func() bool {
			refusals, isReported := r.Refusals()
			return refusals.Count == i && isReported == (i == minRefusals) && refusals.Cause == errTooManyConns
		})
	}
	busy.send("x")
	busy.read("POST").want(t, 200, "w1")
	r.exhaustion.lastRefusal = time.Now().Add(-refusalMemory - time.Second)
	if _, isReported := r.Refusals(); isReported {
		t.Error("old refusals are reported")
	}
}

func TestConnectionInActiveUseIsNotClosed(t *testing.T) {
	t.Parallel()
	r := startProxy(t, func(c *Config) { c.Limits.Connections = 1 })
	r.register("w1", startWorker(t, respondWithName("w1")))
	active := dial(t, r.addr)
	active.get().want(t, 200, "w1")
	testenv.Eventually(t, "it to be idle", func() bool { return len(r.longestIdle(1)) == 1 })
	r.longestIdle(1)[0].lastUsed.Add(int64(time.Hour)) // whenever the proxy looks, it has just been used
	if got := r.get("/"); got.StatusCode != 503 {
		t.Errorf("the new client got %d, want 503", got.StatusCode)
	}
	active.get().want(t, 200, "w1")
}

// addLongIdleClient returns a connection that seems to have been idle for an hour.
func (r *rig) addLongIdleClient() *rawClient {
	c := dial(r.t, r.addr)
	c.get()
	testenv.Eventually(r.t, "it to be idle", func() bool { return len(r.longestIdle(1)) == 1 })
	r.longestIdle(1)[0].lastUsed.Add(-int64(time.Hour))
	return c
}

func TestDialWithoutDescriptorsClosesIdleConnections(t *testing.T) {
	r, x := routedExchange(t, 1)
	r.addLongIdleClient()
	a, err := &x.attempt, &pool.DialError{Err: syscall.EMFILE}
	for _, step := range []struct {
		name string
		age  time.Duration
		want bool
	}{{"an old request", time.Hour, false}, {"a new request", -time.Hour, true}, {"no idle connection is left", -time.Hour, false}} {
		x.timing.start = time.Now().Add(-step.age)
		if got := a.shouldRedial(&a.decision, a.upstream(), err); got != step.want {
			t.Errorf("%s: dials again: %t", step.name, got)
		}
	}
	a.dialFailed(a.target, a.upstream(), err)
	if got, _ := r.Refusals(); got.Count != 1 || got.Cause != errFilesScarce {
		t.Errorf("the refusals are %+v", got)
	}
}

func TestReservedDescriptorServesOneRequestInPlaceOfAnIdleConnection(t *testing.T) {
	testenv.SkipUnlessLinux(t, "limits on open files")
	r := startProxy(t, nil)
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	connectWhileScarce := func() *rawClient {
		c := dial(t, l.Addr().String())
		socket, err := l.AcceptTCP()
		if err != nil {
			t.Fatal(err)
		}
		defer testenv.LimitOpenFiles(t, 3)()
		r.clients.listeners[0].files = wire.Files{} // forgets the previous limit
		r.clients.listeners[0].admitConn(socket)
		return c
	}
	idle := r.addLongIdleClient()
	borrower, refused := connectWhileScarce(), connectWhileScarce()
	if r.exhaustion.borrowers[0].Load() == nil || !borrower.get().Close {
		t.Error("the first client must borrow a descriptor for one request")
	}
	for name, c := range map[string]*rawClient{"idle": idle, "refused": refused} {
		if _, err := c.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the %s client reads %v", name, err)
		}
	}
	if got, _ := r.Refusals(); got.Count != 1 || got.Cause != errFilesScarce {
		t.Errorf("the refusals are %+v", got)
	}
	borrower.Close()
	testenv.Eventually(t, "the descriptor to be returned", func() bool { return r.exhaustion.borrowers[0].Load() == nil })
}

func TestFutileWaitForAnIdleConnectionIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, active, unused, closing := new(Proxy), new(clientConn), new(clientConn), new(clientConn)
		p.clients.listeners = []*listener{{clients: map[*clientConn]struct{}{active: {}, unused: {}, closing: {}}}}
		unused.idle.Store(true)
		closing.idle.Store(true)
		closing.lastUsed.Store(1)
		closing.reclaimed.Store(true)
		if n := len(p.longestIdle(3)); n != 0 {
			t.Fatalf("%d connections can be reclaimed", n)
		}
		search := func(when string, deadline time.Time, want time.Duration) {
			active.lastUsed.Store(time.Now().UnixNano())
			if found, wait := p.tryReclaim(deadline); found || wait != want {
				t.Errorf("%s: found %t, wait %s, want %s", when, found, wait, want)
			}
		}
		deadline := time.Now().Add(time.Hour)
		search("a waiting client finds nothing", deadline, 0)
		active.idle.Store(true)
		search("another one keeps waiting", deadline, minIdle)
		time.Sleep(reclaimPause)
		search("a new client during the pause", time.Time{}, 0)
		time.Sleep(waitPause)
		search("a new client after the pause", time.Time{}, minIdle)
	})
}

func TestRefusalsAreCountedAnewAfterABreak(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := new(Proxy)
		p.recordRefusal(errTooManyConns)
		time.Sleep(refusalMemory + 1)
		want := counters.Refusals{Since: time.Now(), Count: 2, Cause: errFilesScarce}
		p.recordRefusal(errTooManyConns)
		time.Sleep(refusalMemory)
		p.recordRefusal(errFilesScarce)
		if got, _ := p.Refusals(); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestSearchesForIdleConnectionsArePaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, c := new(Proxy), new(clientConn)
		p.clients.listeners = []*listener{{clients: map[*clientConn]struct{}{c: {}}}}
		p.reclaimIdle()
		c.idle.Store(true)
		c.lastUsed.Store(time.Now().UnixNano())
		for i, want := range []time.Duration{0, minIdle - reclaimPause} {
			if found, wait := p.tryReclaim(time.Time{}); found || wait != want {
				t.Errorf("search %d: found %t, wait %s, want %s", i, found, wait, want)
			}
			time.Sleep(reclaimPause)
		}
	})
}

func TestReclaimedConnectionIsMarkedAndCounted(t *testing.T) {
	r := startProxy(t, nil)
	r.addLongIdleClient()
	c := r.longestIdle(1)[0]
	if !r.reclaimIdle() || !c.reclaimed.Load() {
		t.Error("the connection is not reclaimed")
	}
	if got := gatherSeries(t, r.Proxy)["quorate_client_connections_reclaimed_total{}"]; got != 1 {
		t.Errorf("the metric is %v", got)
	}
}
