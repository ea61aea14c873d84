package proxy

import (
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/proxy/wire/wiretest"
	"github.com/quorate/quorate/test/testenv"
)

// startCuttable registers a worker that closes each connection. While the result has last been called with
// true, its listener ignores every SYN.
func (r *rig) startCuttable(name string, paused *atomic.Bool) (setCut func(bool)) {
	var plain net.ListenConfig
	plain.SetMultipathTCP(false) // such a socket lacks IP_MINTTL
	l, err := plain.Listen(r.t.Context(), "tcp4", "127.0.0.1:0")
	if err != nil {
		r.t.Fatal(err)
	}
	respond := respondWith("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\n" + name)
	r.register(name, startWorkerOn(r.t, l, func(c net.Conn, q *receivedRequest) bool { return (paused != nil && paused.Load()) || respond(c, q) }))
	return func(isCut bool) {
		minTTL := 0
		if isCut {
			minTTL = 255
		}
		raw, err := l.(*net.TCPListener).SyscallConn()
		if err == nil {
			raw.Control(func(fd uintptr) { err = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, syscall.IP_MINTTL, minTTL) })
		}
		if err != nil {
			r.t.Error(err)
		}
	}
}

func quickConnect(c *Config) {
	checkOnDemand(c)
	c.Upstream.Health.Timeout, c.Upstream.ConnectTimeout = 700*time.Millisecond, 1500*time.Millisecond
}

func TestSessionStaysWhenTheLinkReturns(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	for name, noticed := range map[string][]fsm.JVMRoute{"noticed for one worker": {"w1"}, "noticed for all": {"w1", "w2"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startProxy(t, quickConnect)
			cut1, cut2 := r.startCuttable("w1", nil), r.startCuttable("w2", nil)
			cut1(true)
			cut2(true)
			for _, w := range noticed {
				r.awaitSuspect(w, r.Check)
			}
			cut1(false)
			cut2(false)
			r.get("/", "Cookie: JSESSIONID=x.w2").want(t, 200, "w2")
			r.get("/", sessionOfW1).want(t, 200, "w1")
		})
	}
	t.Run("during a request", func(t *testing.T) {
		t.Parallel()
		r := startProxy(t, quickConnect)
		cut1, cut2 := r.startCuttable("w1", nil), r.startCuttable("w2", nil)
		cut1(true)
		cut2(true)
		c := dial(t, r.addr)
		c.send("GET / HTTP/1.1\r\nHost: localhost\r\n" + sessionOfW1 + "\r\n\r\n")
		testenv.Eventually(t, "the dial to fail", func() bool { return r.workers.targetOf("w1").health.ConnectFailures() > 0 })
		cut1(false)
		cut2(false)
		c.read("GET").want(t, 200, "w1")
	})
}

// A distant worker can be the only one left, so it has its whole connect timeout to accept.
func TestRefusalDoesNotShortenTheWaitForOtherCandidates(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := startProxy(t, func(c *Config) { checkOnDemand(c); c.Upstream.ConnectTimeout = 3 * candidateGrace })
	r.register("w1", closedPort(t))
	cut := r.startCuttable("w2", nil)
	cut(true)
	refusing, silent := r.workers.targetOf("w1").node, r.workers.targetOf("w2").node
	s := dispatch{x: &exchange{p: r.Proxy}}
	if accepting := s.avoidSilentWorkers([]*route.Node{refusing, silent}); len(accepting) != 0 {
		t.Errorf("%d workers have accepted, want none", len(accepting))
	}
	if !silent.Suspect() {
		t.Error("w2 was excluded before its connection attempt had failed")
	}
}

func TestLostHostIsRecheckedOncePerFailure(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := startProxy(t, quickConnect)
	cut, _ := r.startCuttable("w1", nil), r.startCuttable("w2", nil)
	cut(true)
	r.awaitSuspect("w1", r.Check)
	r.get("/", sessionOfW1).want(t, 200, "w2")
	cut(false)
	r.get("/", sessionOfW1).want(t, 200, "w2")

	r.wantChecksToPass("w1")
	cut(true)
	r.awaitSuspect("w1", r.Check)
	cut(false)
	r.get("/", sessionOfW1).want(t, 200, "w1")
}

func TestPausedWorkerWithAFullListenQueueKeepsItsSessions(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r, paused := startProxy(t, quickConnect), new(atomic.Bool)
	setFull, _ := r.startCuttable("w1", paused), r.startCuttable("w2", nil)
	paused.Store(true)
	r.Check(t.Context(), "w1")
	r.workers.health.Wait()
	setFull(true)
	c := dial(t, r.addr)
	c.send("GET / HTTP/1.1\r\nHost: localhost\r\n" + sessionOfW1 + "\r\n\r\n")
	for range 7 { // longer than the request's attempts and a recheck
		if err := r.Check(t.Context(), "w1"); err != nil {
			t.Fatal(err)
		}
	}
	paused.Store(false)
	setFull(false)
	c.read("GET").want(t, 200, "w1")
}

// A firewall forgets the pooled connections to all workers, but lets new ones through.
func TestRequestWithoutSessionSurvivesForgottenConnections(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	for _, names := range [][]string{{"w1"}, {"w1", "w2"}} {
		r := startProxy(t, nil)
		for _, name := range names {
			served := make(chan net.Conn, 2)
			r.register(name, startWorker(t, func(c net.Conn, q *receivedRequest) bool {
				served <- c
				return respondWithName("ok")(c, q)
			}), quickPing)
			r.get("/", "Cookie: JSESSIONID=x."+name).want(t, 200, "ok")
			wiretest.Vanish(t, <-served)
		}
		testenv.Eventually(t, "idle connections", func() bool { return r.Stats().InFlight == 0 })
		r.get("/").want(t, 200, "ok")
	}
}

func TestEarlierPauseDoesNotHideALostHost(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r, paused := startProxy(t, quickConnect), new(atomic.Bool)
	cut := r.startCuttable("w1", paused)
	paused.Store(true)
	r.Check(t.Context(), "w1")
	r.workers.health.Wait()
	paused.Store(false)
	r.wantChecksToPass("w1")

	// The host fails just after it has accepted a check.
	paused.Store(true)
	time.AfterFunc(100*time.Millisecond, func() { cut(true) })
	r.Check(t.Context(), "w1")
	if r.Check(t.Context(), "w1") == nil {
		t.Error("the lost host counts as a paused worker")
	}
}

// The path to w1 drops large packets, so w1 passes its checks but never receives the request.
func TestSessionLeavesAWorkerWhoseNewConnectionsGoSilent(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	const mtu = 900
	dropLarge := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_LEN},
		{Code: unix.BPF_JMP | unix.BPF_JGT, K: mtu, Jf: 1},
		{Code: unix.BPF_RET, K: 0},
		{Code: unix.BPF_RET, K: mtu},
	}
	filtered := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) (err error) {
		program := unix.SockFprog{Len: uint16(len(dropLarge)), Filter: &dropLarge[0]}
		raw.Control(func(fd uintptr) {
			err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &program)
		})
		return err
	}}
	filtered.SetMultipathTCP(false)
	l, err := filtered.Listen(t.Context(), "tcp4", "127.0.0.1:0")
	if err != nil {
		t.Skip("this host allows no socket filter:", err)
	}
	r := startProxy(t, func(c *Config) { quickConnect(c); c.Upstream.Health.Probe = "tcp" })
	r.register("w1", startWorkerOn(t, l, respondWithName("w1")), quickPing)
	r.register("w2", startWorker(t, respondWithName("w2")))
	r.get("/", sessionOfW1, "X-Padding: "+strings.Repeat("a", mtu)).want(t, 200, "w2")
	if tried := r.Counters("w1").Elected; tried != 2 {
		t.Errorf("w1 was tried %d times, want 2", tried)
	}
}
