package mcmp

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/test/testenv"
)

func TestConnectionPersistsUntilCloseOrFramingError(t *testing.T) {
	r := newTestServer(t, nil)
	c := r.dial(t)
	for _, m := range []struct{ method, target, body, want string }{
		{"INFO", "/", "", "200"},
		{"STATUS", "/", "JVMRoute=w1&Load=5", `500 MEM: Can't read node with "w1" JVMRoute`},
		{"ENABLE-APP", "/", "x", "500 SYNTAX: JVMRoute can't be empty"},
		{"GET", "/", "", "405"},
		{"HEAD", "/", "", "405"},
		{"config", "/", "JVMRoute=w1", "200"},
		{"CONFIG", "*", "JVMRoute=w1", "400"},
		{"STOP-APP", "/*", "JVMRoute=w1", "200"},
		{"INFO", "/", "", "200"},
	} {
		a := c.roundTrip(m.method, m.target, m.body)
		if a.String() != m.want || a.close {
			t.Fatalf("%s: %s, close %v, want %s", m.method, a, a.close, m.want)
		}
		if a.status == 405 && a.header.Get("Allow") != allowedMethods {
			t.Errorf("405 with Allow %q", a.header.Get("Allow"))
		}
		if a.header.Get("Date") == "" || (a.header.Get("Content-Length") != fmt.Sprint(len(a.body)) && m.method != "HEAD") {
			t.Errorf("%s: header %v", m.method, a.header)
		}
	}
	// Two pipelined requests, the second with Connection: close.
	c.writeRaw("PING / HTTP/1.1\r\nHost: h\r\n\r\nVERSION / HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n")
	if a := c.readReply("PING"); a.body != fmt.Sprintf("Type=PING-RSP&State=OK&id=%d\n", started.Unix()) {
		t.Errorf("PING: %q", a.body)
	}
	if a := c.readReply("VERSION"); a.body != "release: quorate/1.2.3, protocol: 0.2.1\n" || !a.close || !c.closed() {
		t.Errorf("VERSION: %q, close %v", a.body, a.close)
	}
	c.Close()

	for _, x := range []struct{ raw, want string }{
		{"INFO / HTTP/1.1\nHost: h\r\n\r\n", "400"},
		{statusRequest("Content-Length: 3", "Transfer-Encoding: chunked") + "0\r\n\r\n", "400"},
		{statusRequest("Transfer-Encoding: gzip"), "501"},
		{"INFO / HTTP/3.0\r\nHost: h\r\n\r\n", "505"},
		{statusRequest("Content-Length: 1048577") + "x", "500 MEM: The message is longer than mcmp.max_message_bytes (1048576)"},
		{"INFO / HTTP/1.0\r\n\r\n", "200"},
	} {
		c := r.dial(t)
		c.writeRaw(x.raw)
		if a := c.readReply("INFO"); a.String() != x.want || !a.close {
			t.Errorf("%q: %s, close %v", x.raw, a, a.close)
		}
		c.Close()
	}
	// HTTP/1.0 keep-alive is honoured and confirmed in the response.
	c = r.dial(t)
	defer c.Close()
	for range 2 {
		c.writeRaw("INFO / HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n")
		if a := c.readReply("INFO"); a.status != 200 || a.header.Get("Connection") != "keep-alive" {
			t.Errorf("HTTP/1.0: %v", a.header)
		}
	}
}

// The error reply reaches a worker that is still sending a rejected body. Closing immediately would
// reset its connection.
func TestErrorReachesWorkerDuringUpload(t *testing.T) {
	r := newTestServer(t, nil)
	c := r.dial(t)
	defer c.Close()
	body := strings.Repeat("x", 8<<20)
	sent := make(chan error, 1)
	go func() {
		_, err := io.WriteString(c, fmt.Sprintf("CONFIG / HTTP/1.1\r\nHost: h\r\nContent-Length: %d\r\n\r\n%s", len(body), body))
		c.Conn.(*net.TCPConn).CloseWrite()
		sent <- err
	}()
	if a := c.readReply("CONFIG"); a.kind() != typeMem || !a.close {
		t.Errorf("answer %s", a)
	}
	if err := <-sent; err != nil {
		t.Errorf("the upload was reset: %v", err)
	}
}

// The Java client counts characters instead of bytes, so the connection is closed after a non-ASCII
// body.
func TestNonASCII(t *testing.T) {
	r := newTestServer(t, nil)
	r.roundTrip(t, "CONFIG", "/", "JVMRoute=w%C3%A9&Domain=d")
	c := r.dial(t)
	defer c.Close()
	if a := c.roundTrip("INFO", "/", ""); !strings.Contains(a.body, "Name: wé,") || !a.close || !c.closed() {
		t.Errorf("INFO %q, close %v", a.body, a.close)
	}
}

func TestIdleConnectionIsClosed(t *testing.T) {
	r := newTestServer(t, func(_ *testServer, c *Config) { c.IdleTimeout = 50 * time.Millisecond })
	c := r.dial(t)
	defer c.Close()
	if !c.closed() {
		t.Error("an idle connection stays open")
	}
}

func TestNetworksAndTokensRestrictAccess(t *testing.T) {
	nets := newTestServer(t, func(_ *testServer, c *Config) {
		c.Listeners[0].Allowed = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("::1/128")}
	})
	c := nets.dial(t)
	defer c.Close()
	if a := c.roundTrip("CONFIG", "/", "JVMRoute=w1"); a.status != 403 || a.kind() != "" || !a.close || !c.closed() {
		t.Errorf("from a network that is not allowed: %s", a)
	}

	tokens := newTestServer(t, func(_ *testServer, c *Config) { c.Tokens = []string{"s3cret", "other"} })
	for target, want := range map[string]int{
		"/": 403, "/*": 403, "/wrong/": 403, "/s3cre/*": 403, "/s3cretx": 403, "//s3cret/": 403, "/x/s3cret/": 403,
		"/s3cret": 200, "/s3cret/": 200, "/s3cret/*": 200, "/other/*": 200, "http://127.0.0.1:6666/s3cret/": 200,
	} {
		if a := tokens.roundTrip(t, "INFO", target, ""); a.status != want || a.kind() != "" {
			t.Errorf("%s: %s, want %d", target, a, want)
		}
	}
	if n := tokens.State().Nodes(); len(n) != 0 {
		t.Errorf("registered: %v", n)
	}
	if n := tokens.logs.count("message refused"); n != 1 {
		t.Errorf("%d lines for many refusals of one source within a minute, want 1", n)
	}
}

// The tokens of a running server can be replaced, but not with an empty list.
func TestSetTokens(t *testing.T) {
	r := newTestServer(t, func(_ *testServer, c *Config) { c.Tokens = []string{"old", "both"} })
	if err := r.server.SetTokens(nil); err == nil {
		t.Error("tokens ended while running")
	}
	if err := r.server.SetTokens([]string{"both", "new"}); err != nil {
		t.Fatal(err)
	}
	for target, want := range map[string]int{"/old/": 403, "/both/": 200, "/new/": 200, "/": 403} {
		if a := r.roundTrip(t, "INFO", target, ""); a.status != want {
			t.Errorf("%s: %s, want %d", target, a, want)
		}
	}
	if err := newTestServer(t, nil).server.SetTokens([]string{"new"}); err == nil {
		t.Error("tokens begun while running")
	}
}

func TestUnprotectedListenerIsRefused(t *testing.T) {
	r := newTestServer(t, nil)
	l := nonLoopbackListener{}
	for _, x := range []struct {
		tokens  []string
		allowed []netip.Prefix
		ok      bool
	}{
		{nil, nil, false},
		{[]string{"t"}, nil, true},
		{nil, []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}, true},
	} {
		c := r.server.cfg
		c.Tokens, c.Listeners = x.tokens, []Listener{{Listener: l, Allowed: x.allowed}}
		if _, err := New(c); (err == nil) != x.ok {
			t.Errorf("%+v: %v", x, err)
		}
	}
	if _, err := New(Config{}); err == nil {
		t.Error("no funcs, no error")
	}
}

func TestConfigWithoutARequiredFunctionIsRefused(t *testing.T) {
	complete := newStubReplica(t).cfg
	if _, err := New(complete); err != nil {
		t.Fatal(err)
	}
	for field, remove := range map[string]func(*Config){
		"Propose":      func(c *Config) { c.Propose = nil },
		"State":        func(c *Config) { c.State = nil },
		"Read":         func(c *Config) { c.Read = nil },
		"Check":        func(c *Config) { c.Check = nil },
		"CheckAddress": func(c *Config) { c.CheckAddress = nil },
		"Gone":         func(c *Config) { c.Gone = nil },
		"InFlight":     func(c *Config) { c.InFlight = nil },
		"Counters":     func(c *Config) { c.Counters = nil },
		"Override":     func(c *Config) { c.Override = nil },
		"Agreed":       func(c *Config) { c.Agreed = nil },
	} {
		c := complete
		remove(&c)
		if _, err := New(c); err == nil {
			t.Errorf("a Config without %s is accepted", field)
		}
	}
}

// nonLoopbackListener reports a non-loopback address.
type nonLoopbackListener struct{ net.Listener }

func (nonLoopbackListener) Addr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 6666}
}

// Messages from a source that exceeds its rate limit are delayed. A message gets a GENERAL error
// only if the delay would exceed the reply budget.
func TestRateLimitDelaysThenRejects(t *testing.T) {
	r := newTestServer(t, func(_ *testServer, c *Config) { c.Rate, c.Burst = 20, 2 })
	c := r.dial(t)
	defer c.Close()
	begin := time.Now()
	for range 5 { // a burst of 2, then 3 at 20 per second
		if a := c.roundTrip("VERSION", "/", ""); a.status != 200 {
			t.Fatal(a)
		}
	}
	if d := time.Since(begin); d < 140*time.Millisecond {
		t.Errorf("5 messages took %v: nobody waited", d)
	}

	slow := newTestServer(t, func(_ *testServer, c *Config) { c.Rate, c.Burst, c.ReplyBudget = 0.1, 1, time.Second })
	slow.roundTrip(t, "VERSION", "/", "")
	if a := slow.roundTrip(t, "INFO", "/", ""); a.String() != "500 GENERAL: Too many messages from 127.0.0.1" {
		t.Error(a)
	}
}

// During shutdown, a message in progress gets its reply with Connection: close, idle connections
// are closed, and new connections are refused.
func TestShutdownFinishesPendingReplies(t *testing.T) {
	var r *testServer
	entered, release := make(chan bool), make(chan bool)
	s, addr := newStoppableServer(t, func(rr *testServer, c *Config) {
		r = rr
		r.check = nil
		c.CheckAddress = func(context.Context, string, string, int) error {
			entered <- true
			<-release
			return nil
		}
	})
	r.addr = addr
	idle, busy := r.dial(t), r.dial(t)
	defer idle.Close()
	defer busy.Close()
	idle.roundTrip("VERSION", "/", "")
	done := make(chan testReply, 1)
	busy.writeRaw("PING / HTTP/1.1\r\nHost: h\r\nContent-Length: 26\r\n\r\nHost=h&Port=80&Scheme=ajp&")
	go func() { done <- busy.readReply("PING") }()
	<-entered
	s.cancel()
	if !idle.closed() {
		t.Error("an idle connection stays open at stop")
	}
	select {
	case err := <-s.done:
		t.Fatalf("Run returned (%v) while a message was being answered", err)
	default:
	}
	close(release)
	if a := <-done; a.status != 200 || !a.close {
		t.Errorf("the last answer: %s, close %v", a, a.close)
	}
	if err := <-s.done; err != nil {
		t.Error(err)
	}
	if c, err := net.Dial("tcp", addr); err == nil {
		c.Close()
		t.Error("somebody still listens")
	}
}

type stopping struct {
	cancel context.CancelFunc
	done   chan error
}

// newStoppableServer starts a server that the test shuts down itself.
func newStoppableServer(t *testing.T, change func(*testServer, *Config)) (stopping, string) {
	t.Helper()
	l := listen(t)
	r := newTestServer(t, func(r *testServer, c *Config) { change(r, c) })
	c := r.server.cfg
	c.Listeners = []Listener{{Listener: l}}
	s, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	return stopping{cancel, done}, l.Addr().String()
}

// A connection above the limit is closed immediately.
func TestTooManyConnections(t *testing.T) {
	r := newTestServer(t, func(_ *testServer, c *Config) { c.MaxConnections = 2 })
	a, b := r.dial(t), r.dial(t)
	defer a.Close()
	a.roundTrip("VERSION", "/", "")
	b.roundTrip("VERSION", "/", "")
	c := r.dial(t)
	defer c.Close()
	if _, err := c.r.ReadByte(); err == nil {
		t.Error("the third of two connections is served")
	}
	b.Close()
	testenv.Eventually(t, "a place is free again", func() bool {
		d := r.dial(t)
		defer d.Close()
		io.WriteString(d, "VERSION / HTTP/1.1\r\nHost: h\r\n\r\n")
		answer, err := readTestReply(d.r, "VERSION")
		return err == nil && answer.status == 200
	})
}

func TestMetricsCountEachMessage(t *testing.T) {
	r := newTestServer(t, nil)
	r.roundTrip(t, "info", "/", "")
	r.roundTrip(t, "STATUS", "/", "JVMRoute=w1&Load=5")
	r.roundTrip(t, "STATUS", "/", "JVMRoute=w1&Load=x")
	r.roundTrip(t, "FOO", "/", "")
	reg := prometheus.NewPedanticRegistry()
	for _, c := range r.server.Collectors() {
		reg.MustRegister(c)
	}
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range families {
		for _, m := range f.GetMetric() {
			labels := ""
			for _, l := range m.GetLabel() {
				labels += " " + l.GetValue()
			}
			got = append(got, fmt.Sprintf("%s%s %d", f.GetName(), labels, int(m.GetCounter().GetValue())+int(m.GetHistogram().GetSampleCount())))
		}
	}
	want := []string{
		"quorate_mcmp_message_duration_seconds INFO 1",
		"quorate_mcmp_message_duration_seconds STATUS 2",
		"quorate_mcmp_messages_total INFO ok 1",
		"quorate_mcmp_messages_total STATUS mem 1",
		"quorate_mcmp_messages_total STATUS syntax 1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
