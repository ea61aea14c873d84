package proxy

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/testenv"
)

// startWithoutParking starts a proxy whose requests keep their goroutine until the response begins, as
// they do in production for slowResponseTime.
func startWithoutParking(t *testing.T, configure func(*Config)) *rig {
	r := startProxy(t, configure)
	r.clients.slowResponseTime = time.Hour
	return r
}

func TestSlowRequestEndsWithoutBeingParked(t *testing.T) {
	cases := []string{"http response", "http disconnect", "http crash", "ajp response", "ajp disconnect", "ajp crash",
		"silent-ajp response", "silent-ajp disconnect", "silent-ajp crash"}
	inParallel(t, cases, func(t *testing.T, name string) {
		protocol, event, _ := strings.Cut(name, " ")
		r := startWithoutParking(t, nil)
		held := holdRequests(r, protocol)
		c := dial(t, r.addr)
		c.send("POST /order HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4\r\n\r\nbody")
		q := <-held
		<-time.After(maxPollInterval + minPollInterval) // the worker is slow
		switch event {
		case "response":
			q.beginStream()
			q.event("late")
			q.endStream()
			c.read("POST").want(t, 200, "late")
		case "disconnect":
			c.Close()
			waitForSignal(t, q.closed, "the worker's connection is closed")
		case "crash":
			q.Close()
			if a := c.read("POST"); a.StatusCode != 502 {
				t.Errorf("got %s, want 502", a.Status)
			}
		}
		testenv.Eventually(t, "the request has ended", func() bool { return r.Stats().InFlight == 0 })
		if len(held) > 0 {
			t.Error("the POST was sent again")
		}
	})
}

func TestSlowRequestTimesOutWithoutBeingParked(t *testing.T) {
	const limit = 2 * maxPollInterval
	cases := []string{"http response", "http request", "ajp response", "ajp request", "silent-ajp response", "silent-ajp request"}
	inParallel(t, cases, func(t *testing.T, name string) {
		protocol, timeout, _ := strings.Cut(name, " ")
		r := startWithoutParking(t, func(c *Config) {
			if timeout == "response" {
				c.Upstream.ResponseTimeout = limit
			} else {
				c.Upstream.MaxRequestTime = limit
			}
		})
		holdRequests(r, protocol)
		began := time.Now()
		r.get("/poll").want(t, 504, msgTimeout)
		if took := time.Since(began); took < limit {
			t.Errorf("timed out after %s, want %s", took, limit)
		}
	})
}

func TestSlowAJPPacketRestartsTheResponseTimeout(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	const delay = maxPollInterval + minPollInterval
	const limit = delay + 2*time.Second
	r := startWithoutParking(t, func(c *Config) { c.Upstream.ResponseTimeout = limit })
	held := holdRequests(r, "silent-ajp")
	c := dial(t, r.addr)
	c.send(longPoll)
	q := <-held
	<-time.After(delay) // the worker is slow
	sent := time.Now()
	io.WriteString(q, ajptest.Head(100))
	c.read("GET").want(t, 504, msgTimeout)
	if silence := time.Since(sent); silence < limit {
		t.Errorf("timed out %s after the last packet, want %s", silence, limit)
	}
}

func TestSlowRequestIsParkedAfterItsWaitWithoutBuffers(t *testing.T) {
	inParallel(t, []string{"http", "silent-ajp"}, func(t *testing.T, protocol string) {
		r := startProxy(t, nil)
		r.clients.slowResponseTime = 2 * maxPollInterval
		held := holdRequests(r, protocol)
		c := dial(t, r.addr)
		c.send("POST /order HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4\r\n\r\nbody")
		q := <-held
		r.awaitParked(1)
		q.beginStream()
		q.event("late")
		q.endStream()
		c.read("POST").want(t, 200, "late")
	})
}
