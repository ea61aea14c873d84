package h2pool

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	xhttp2 "golang.org/x/net/http2"

	"github.com/quorate/quorate/proxy/http2"
	"github.com/quorate/quorate/proxy/pool"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// A fixture is a Pool for a worker that announces its settings, and then only discards what it receives.
type fixture struct {
	*Pool
	t        *testing.T
	accepted chan net.Conn
}

func start(t *testing.T, settings ...xhttp2.Setting) *fixture {
	return startWith(t, nil, func(c net.Conn) { xhttp2.NewFramer(c, nil).WriteSettings(settings...) })
}

// startSilent is like start, but leaves the worker's preface to the test.
func startSilent(t *testing.T) *fixture { return startWith(t, nil, func(net.Conn) {}) }

// startWith is like start, for a worker that calls greet for each connection. clientTLS can be nil.
func startWith(t *testing.T, clientTLS *tls.Config, greet func(net.Conn)) *fixture {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	dialer := pool.New(pool.Config{Address: l.Addr().String(), TLS: clientTLS, MaxIdle: 8, ConnectTimeout: time.Minute})
	cfg := Config{MaxStreams: 3, MaxIdle: 8, PrefaceTimeout: time.Minute, IdleTimeout: time.Hour, HostTimeout: time.Minute, Log: slog.New(slog.DiscardHandler)}
	f := &fixture{Pool: New(dialer, cfg), t: t, accepted: make(chan net.Conn, 100)}
	var worker sync.WaitGroup
	worker.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			defer c.Close()
			greet(c)
			f.accepted <- c
			worker.Go(func() { io.Copy(io.Discard, c) })
		}
	})
	t.Cleanup(func() {
		f.Close()
		dialer.Close()
		l.Close()
		worker.Wait()
	})
	return f
}

func (f *fixture) reserve(want Criteria) *Conn {
	f.t.Helper()
	c, _, err := f.Reserve(want, func() bool { return false })
	if err != nil {
		f.t.Fatal(err)
	}
	return c
}

func (f *fixture) awaitConns(n int) {
	f.t.Helper()
	testenv.Eventually(f.t, "connections have closed", func() bool {
		f.mu.Lock()
		defer f.mu.Unlock()
		return len(f.conns) == n
	})
}

var exclusive, shared = Criteria{}, Criteria{Shared: true}

func TestExclusiveConnectionCarriesOneRequestAtATime(t *testing.T) {
	f := start(t)
	a, b, c := f.reserve(exclusive), f.reserve(shared), f.reserve(exclusive)
	if a == b || b == c || a == c {
		t.Fatal("an exclusive request shares a connection")
	}
	b.Release()
	if f.reserve(Criteria{New: true}) == b || f.reserve(Criteria{ServerName: "other"}) == b {
		t.Fatal("the idle connection does not meet the criteria")
	}
	if f.reserve(exclusive) != b || f.reserve(shared) == b {
		t.Error("the formerly shared connection must go to the exclusive request alone")
	}
}

func TestConnectionServesOnlyTheAddressThatItHasReached(t *testing.T) {
	f := start(t)
	reached := Criteria{Shared: true, Address: netip.MustParseAddr("127.0.0.1")}
	other := Criteria{Shared: true, Address: netip.MustParseAddr("127.0.0.2")}
	c := f.reserve(other) // the worker has only one address, which stands in
	if f.reserve(reached) != c || f.reserve(other) == c {
		t.Error("a request has got a connection to the wrong address")
	}
}

func TestSharedConnectionIsFilledToItsLimit(t *testing.T) {
	for announced, want := range map[uint32]int{100: 3, 2: 2} {
		f := start(t, xhttp2.Setting{ID: xhttp2.SettingMaxConcurrentStreams, Val: announced})
		first, streams := f.reserve(shared), map[*Conn]int{}
		for range 2*want - 1 {
			streams[f.reserve(shared)]++
		}
		if len(streams) != 2 || streams[first] != want-1 {
			t.Errorf("the worker permits %d: further streams are %v", announced, streams)
		}
		first.Release()
		if f.reserve(Criteria{Shared: true, ServerName: "other"}) == first || f.reserve(shared) != first {
			t.Error("the free stream must go to the request with the same server name")
		}
	}
}

func TestFirstRequestLearnsHeaderLimit(t *testing.T) {
	f := start(t, xhttp2.Setting{ID: xhttp2.SettingMaxHeaderListSize, Val: 1000})
	large := f.reserve(Criteria{Shared: true, HeaderListSize: 1001})
	small := f.reserve(Criteria{Shared: true, HeaderListSize: 1000})
	if small == large || f.reserve(shared) != small {
		t.Error("only the request above the limit must have its own connection")
	}
}

func TestConnectionWithUnreadBodiesIsAvoided(t *testing.T) {
	f := start(t)
	c := f.reserve(shared)
	stream := c.Open([]byte{0x83}, false)
	defer stream.Release(true)
	if err := stream.Send(nil, make([]byte, 60_000), true, 0); err != nil {
		t.Fatal(err)
	}
	if f.reserve(shared) == c {
		t.Error("the request has to wait for the flow-control window")
	}
}

func TestIdleConnectionWithUnreadBodyIsClosed(t *testing.T) {
	f := start(t)
	c := f.reserve(exclusive)
	stream := c.Open([]byte{0x83}, false)
	if err := stream.Send(nil, make([]byte, 60_000), true, 0); err != nil {
		t.Fatal(err)
	}
	// The worker responds with status 200, but returns no flow-control window.
	xhttp2.NewFramer(<-f.accepted, nil).WriteHeaders(xhttp2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte{0x88}, EndStream: true, EndHeaders: true})
	testenv.Eventually(t, "the response has ended", func() bool {
		_, err := stream.TakeBody(nil)
		return err == io.EOF
	})
	stream.Release(false)
	c.Release()
	if f.reserve(exclusive) == c {
		t.Fatal("the request has to wait for the flow-control window")
	}
	f.awaitConns(1)
}

func TestConnectionErrorPausesSharing(t *testing.T) {
	for _, c := range []struct {
		first  Criteria
		code   xhttp2.ErrCode
		shares bool
	}{{shared, xhttp2.ErrCodeProtocol, false}, {shared, xhttp2.ErrCodeNo, true}, {exclusive, xhttp2.ErrCodeProtocol, true}} {
		f := start(t)
		f.reserve(c.first)
		xhttp2.NewFramer(<-f.accepted, nil).WriteGoAway(0, c.code, nil)
		f.awaitConns(0)
		shares := func() bool {
			a, b := f.reserve(shared), f.reserve(shared)
			a.Release()
			b.Release()
			return a == b
		}
		f.Sweep(time.Now())
		if shares() != c.shares {
			t.Errorf("%+v: sharing is %t", c, !c.shares)
		}
		f.Sweep(time.Now().Add(sharingPause + time.Second))
		if !shares() {
			t.Errorf("%+v: the pause does not end", c)
		}
	}
}

func TestIdleLimitAppliesToEachServerName(t *testing.T) {
	for names, want := range map[int]int{1: 1, 10: 10, 37: 32} {
		f := start(t)
		f.cfg.MaxIdle = 1
		var conns []*Conn
		for i := range 2 * names {
			conns = append(conns, f.reserve(Criteria{ServerName: strconv.Itoa(i%names) + ".example"}))
		}
		for _, c := range conns {
			c.Release()
		}
		for _, want := range []int{2 * names, want} {
			f.Sweep(time.Now())
			f.mu.Lock()
			idle := len(f.idle)
			f.mu.Unlock()
			if idle != want {
				t.Fatalf("with %d names, %d connections are idle, want %d", names, idle, want)
			}
		}
		f.awaitConns(want)
		if last := conns[len(conns)-1]; f.reserve(Criteria{ServerName: last.serverName}) != last {
			t.Errorf("with %d names, the most recent connection was closed", names)
		}
	}
}

func TestIdleConnectionsExpire(t *testing.T) {
	f := start(t)
	busy := f.reserve(exclusive)
	f.reserve(exclusive).Release()
	f.Sweep(time.Now())
	f.Sweep(time.Now().Add(time.Hour))
	f.awaitConns(1)
	if busy.Done() {
		t.Error("the reserved connection was closed")
	}
}

// emptySettings is the shortest preface of a server.
const emptySettings = "\x00\x00\x00\x04\x00\x00\x00\x00\x00"

func (f *fixture) reserveError() error {
	_, _, err := f.Reserve(exclusive, func() bool { return false })
	return err
}

func (f *fixture) wantIdle(n int) {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.idle) != n {
		f.t.Errorf("%d connections are idle, want %d", len(f.idle), n)
	}
}

func TestInvalidPrefaceIsExplained(t *testing.T) {
	for preface, want := range map[string]string{
		"HTTP/1.1 400 Bad Request\r\n\r\n":     "the worker does not speak HTTP/2",
		"\x00\x00\x00\x04\x00\x00\x00\x00\x01": "frame with an invalid stream ID",
	} {
		f := startWith(t, nil, func(c net.Conn) { io.WriteString(c, preface) })
		if err := f.reserveError(); err == nil || err.Error() != "no HTTP/2 preface from the worker: "+want {
			t.Errorf("%q: got %v, want %s", preface, err, want)
		}
		f.wantIdle(0)
	}
}

func TestSilentWorkerTimesOut(t *testing.T) {
	f := startSilent(t)
	f.cfg.PrefaceTimeout = time.Nanosecond
	if err := f.reserveError(); err != ErrLatePreface {
		t.Errorf("got %v", err)
	}
}

func TestDialErrorIsReturnedUnchanged(t *testing.T) {
	f := start(t)
	f.dialer.Close()
	if err := f.reserveError(); err != pool.ErrClosed {
		t.Errorf("got %v", err)
	}
}

func TestTLSWorkerMustNegotiateHTTP2(t *testing.T) {
	cert := testcert.New("worker.example")
	for protocol, want := range map[string]error{"h2": nil, "http/1.1": http2.ErrUnsupported} {
		client := &tls.Config{RootCAs: cert.Pool(), ServerName: "worker.example", NextProtos: []string{"h2", "http/1.1"}}
		server := &tls.Config{Certificates: []tls.Certificate{cert.TLS}, NextProtos: []string{protocol}}
		f := startWith(t, client, func(c net.Conn) { io.WriteString(tls.Server(c, server), emptySettings) })
		if err := f.reserveError(); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", protocol, err, want)
		}
	}
}

func TestAbandonedDialServesTheNextRequest(t *testing.T) {
	f := startWith(t, nil, func(c net.Conn) { io.WriteString(c, emptySettings[:5]) })
	if c, dialled, err := f.Reserve(exclusive, func() bool { return true }); c != nil || !dialled || err != pool.ErrGone {
		t.Fatalf("with half a preface: dialled %t, %v", dialled, err)
	}
	f.wantIdle(1)
	c, _ := f.choose(exclusive)
	f.awaitConns(1)
	io.WriteString(<-f.accepted, emptySettings[5:])
	if <-c.ready; c.err != nil || c.Done() {
		t.Errorf("the connection is unusable: %v", c.err)
	}
}

func TestReservationsBeyondTheAnnouncedLimitAreWithdrawn(t *testing.T) {
	f := startSilent(t)
	first, _ := f.choose(shared)
	if second, ready := f.choose(shared); second != first || ready {
		t.Fatal("the requests do not wait for the same dial")
	}
	xhttp2.NewFramer(<-f.accepted, nil).WriteSettings(xhttp2.Setting{ID: xhttp2.SettingMaxConcurrentStreams, Val: 1})
	<-first.ready
	if a, b := f.confirm(first, shared), f.confirm(first, shared); a || !b {
		t.Errorf("confirmed: %t and %t, want only the second", a, b)
	}
}

func TestSharedConnectionIsAvoidedOnRequestOrAtALowerLimit(t *testing.T) {
	f := start(t)
	c := f.reserve(shared)
	if f.reserve(Criteria{Shared: true, New: true}) == c {
		t.Error("the connection is not new")
	}
	xhttp2.NewFramer(<-f.accepted, nil).WriteSettings(xhttp2.Setting{ID: xhttp2.SettingMaxConcurrentStreams, Val: 1})
	testenv.Eventually(t, "the new limit", func() bool { return c.ServerState().MaxStreams == 1 })
	if f.reserve(shared) == c {
		t.Error("the worker's limit is exceeded")
	}
}

func TestCloseAlsoEndsConnectionsThatAreNotReady(t *testing.T) {
	f := startSilent(t)
	f.choose(exclusive)
	f.Close()
	io.WriteString(<-f.accepted, emptySettings)
	f.awaitConns(0)
	if err := f.reserveError(); err != pool.ErrClosed {
		t.Errorf("got %v", err)
	}
}

func TestPrefaceWithGoAwayEndsTheConnection(t *testing.T) {
	frames := bytes.NewBufferString(emptySettings)
	xhttp2.NewFramer(frames, nil).WriteGoAway(0, xhttp2.ErrCodeNo, nil)
	f := startWith(t, nil, func(c net.Conn) { c.Write(frames.Bytes()) })
	f.choose(exclusive)
	f.awaitConns(0)
}

func TestSharingPauseIsLoggedOnce(t *testing.T) {
	var log bytes.Buffer
	f := start(t)
	f.cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	for range 2 {
		f.reserve(Criteria{Shared: true, New: true})
	}
	for range 2 {
		xhttp2.NewFramer(<-f.accepted, nil).WriteGoAway(0, xhttp2.ErrCodeProtocol, nil)
	}
	f.awaitConns(0)
	if strings.Count(log.String(), "error_code=1 for=5m0s") != 1 {
		t.Errorf("logged %q", &log)
	}
}

func TestNegativeIdleLimitKeepsAllConnections(t *testing.T) {
	f := start(t)
	f.cfg.MaxIdle = -1
	f.reserve(exclusive).Release()
	f.Sweep(time.Now())
	f.Sweep(time.Now())
	f.wantIdle(1)
}
