package proxy

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/testenv"
)

// wantLogged waits for a request's line in the access log, and checks that it has all the parts.
func wantLogged(t *testing.T, lines interface{ String() string }, parts ...string) {
	t.Helper()
	testenv.Eventually(t, "the request is logged", func() bool { return strings.HasSuffix(lines.String(), "\n") })
	for _, part := range parts {
		if !strings.Contains(lines.String(), part) {
			t.Errorf("the access log lacks %s: %s", part, lines)
		}
	}
}

func TestHalfClosedClientWaitsForASlowResponse(t *testing.T) {
	inParallel(t, []string{"http", "ajp"}, func(t *testing.T, protocol string) {
		r := startProxy(t, func(c *Config) { c.Timeouts.HalfClosed = time.Hour })
		held := holdRequests(r, protocol)
		c := dial(t, r.addr)
		began := time.Now()
		c.send(longPoll)
		c.Conn.(*net.TCPConn).CloseWrite()
		q := <-held
		resumed := func() int64 { _, n := r.parking.Stats(); return n }
		testenv.Eventually(t, "the parked request has checked its client twice", func() bool { return resumed() >= 2 })
		if took := time.Since(began); took < maxPollInterval {
			t.Errorf("the request was resumed twice within %s, so it is spinning", took)
		}
		q.send(okHead+"ok", ajptest.Head(200)+ajptest.Body("ok")+ajptest.End)
		c.read("GET").want(t, 200, "ok")
	})
}

func TestHalfClosedClientIsDroppedAfterTheTimeoutOrAReset(t *testing.T) {
	timeouts := map[string]time.Duration{"unset": 0, "timeout": time.Second, "reset": time.Hour}
	inParallel(t, []string{"unset", "timeout", "reset"}, func(t *testing.T, name string) {
		access, lines := startAccessLog(t)
		r := startProxy(t, func(c *Config) { c.Timeouts.HalfClosed, c.AccessLog = timeouts[name], access })
		held := holdRequests(r, "http")
		c := dial(t, r.addr)
		c.send(longPoll)
		q := <-held
		r.awaitParked(1)
		if tcp := c.Conn.(*net.TCPConn); name == "reset" {
			tcp.SetLinger(0)
			tcp.Close()
		} else {
			tcp.CloseWrite()
		}
		waitForSignal(t, q.closed, "the worker's connection is closed")
		wantLogged(t, lines, `"status":499,`, `"closed_by":"client"`)
		testenv.Eventually(t, "the request counts as abandoned", func() bool { return r.ApplicationResponses()[appid.ID{Path: "/"}].Abandoned == 1 })
	})
}

// The worker keeps sending for longer than the timeout, and then neither sends nor closes.
func TestHalfClosedTunnelEndsWhenIdle(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	const timeout, messages = 2 * time.Second, 35
	access, lines := startAccessLog(t)
	done := make(chan bool)
	defer close(done)
	r, _ := startTunnels(t, func(c *Config) { c.Upstream.Upgrade.HalfClosedTimeout, c.AccessLog = timeout, access }, func(c net.Conn, q *receivedRequest) {
		io.WriteString(c, switched)
		io.Copy(io.Discard, q.r)
		for range messages {
			io.WriteString(c, "x")
			time.Sleep(timeout / 20)
		}
		<-done
	})
	c := openTunnel(t, r, "")
	c.Conn.(*net.TCPConn).CloseWrite()
	if b, err := io.ReadAll(c.r); len(b) != messages || isTimeout(err) {
		t.Errorf("received %d of %d bytes: %v", len(b), messages, err)
	}
	wantLogged(t, lines, `"closed_by":"quorate"`, "half_closed_timeout")
}
