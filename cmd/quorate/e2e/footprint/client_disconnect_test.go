//go:build e2e || check || soak

package footprint

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
)

// When a client disconnects, the replica closes the connection to the worker, and the request no
// longer counts as in flight.
func TestClientDisconnectEndsWorkerRequest(t *testing.T) {
	t.Parallel()
	measureClientDisconnects(t, 8)
}

// testClientDisconnect checks that the disconnections also take effect within a limit.
func testClientDisconnect(t *testing.T, each int, limit time.Duration) {
	for kind, took := range measureClientDisconnects(t, each) {
		if took > limit {
			t.Errorf("%s: the requests ended after %s, want at most %s", kind, took, limit)
		}
	}
}

// measureClientDisconnects disconnects some clients of each kind. By the name of the kind, it
// returns how long their requests took to end, both at the worker and in the replica's count.
func measureClientDisconnects(t *testing.T, each int) map[string]time.Duration {
	took := map[string]time.Duration{}
	var apps []string
	kinds := []struct {
		name    string
		visit   []byte // POST body; nil for a GET
		what    string // selects how the RawWorker responds
		secure  bool
		reset   bool
		reading bool // disconnect after reading part of the response
		streams bool // use HTTP/2 streams of a single connection
	}{
		{name: "GET, no answer yet", what: "hold"},
		{name: "GET, reset", what: "hold", reset: true},
		{name: "GET by TLS", what: "hold", secure: true},
		{name: "POST", what: "hold", visit: []byte("a=b")},
		{name: "half an answer", what: "half", reading: true},
		{name: "half an answer that was not read, reset", what: "half", reset: true},
		{name: "half an answer by TLS", what: "half", secure: true, reading: true},
		{name: "streams of HTTP/2", what: "hold", streams: true},
		{name: "half an answer to streams of HTTP/2", what: "half", streams: true, reading: true},
	}
	for i := range kinds {
		apps = append(apps, fmt.Sprintf("/app%d", i))
	}
	c, secure, how := e2ekit.StartStandalone(t)
	o := c.StartRawWorker("w1", apps...)
	for i, k := range kinds {
		addr, with := c.Replicas[0].Traffic, (*tls.Config)(nil)
		if k.secure {
			addr, with = secure, how
		}
		var leave func()
		if k.streams {
			leave = startOnStreams(t, each, "https://"+secure+apps[i]+"/"+k.what+"/30s", how, k.reading)
		} else {
			visit := e2ekit.Request("GET", apps[i]+"/"+k.what+"/30s", nil)
			if k.visit != nil {
				visit = e2ekit.Request("POST", apps[i]+"/"+k.what+"/30s", k.visit, fmt.Sprintf("Content-Length: %d", len(k.visit)))
			}
			leave = startOnConnections(t, e2ekit.DialMany(t, each, addr, with), visit, k.reading, k.reset)
		}
		e2ekit.WaitFor(t, e2ekit.Timeout, "the worker to work", func() error {
			if n := o.Held.Load(); n != int64(each) {
				return fmt.Errorf("it has %d requests", n)
			}
			return nil
		})
		if n := c.StopApp("w1", apps[i]); n != each {
			t.Errorf("%s: STOP-APP counts %d requests, want %d", k.name, n, each)
		}
		began := time.Now()
		leave()
		var last time.Time
		for range each {
			select {
			case last = <-o.Disconnected:
			case <-time.After(e2ekit.Timeout):
				t.Fatalf("%s: the worker still works %s after its client has gone", k.name, e2ekit.Timeout)
			}
		}
		e2ekit.WaitFor(t, e2ekit.Timeout, "STOP-APP to count none", func() error {
			if n := c.StopApp("w1", apps[i]); n != 0 {
				return errors.New("it counts " + fmt.Sprint(n))
			}
			return nil
		})
		counted, ended := time.Since(began), last.Sub(began)
		t.Logf("figure: client gone during an answer of 30 s, %s: the last of %d connections of the worker ended after %s, STOP-APP counts none after %s",
			k.name, each, ended.Round(time.Millisecond), counted.Round(time.Millisecond))
		took[k.name] = max(ended, counted)
	}
	return took
}

// startOnConnections sends a request on each connection and returns a function that closes them
// all.
func startOnConnections(t *testing.T, all e2ekit.RawClients, visit []byte, reading, reset bool) func() {
	for _, p := range all {
		if _, err := p.Conn.Write(visit); err != nil {
			t.Fatal(err)
		}
		if reading {
			resp, err := http.ReadResponse(p.Reader, nil)
			if err == nil {
				_, err = io.ReadFull(resp.Body, make([]byte, 3))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	return func() {
		for _, p := range all {
			if tcp, ok := p.Conn.(*net.TCPConn); ok && reset {
				tcp.SetLinger(0)
			}
			p.Conn.Close()
		}
	}
}

// startOnStreams sends requests as streams of one HTTP/2 connection and returns a function that
// resets them all.
func startOnStreams(t *testing.T, each int, url string, how *tls.Config, reading bool) func() {
	tr := &http.Transport{TLSClientConfig: how.Clone(), Protocols: new(http.Protocols), DisableCompression: true}
	tr.Protocols.SetHTTP2(true)
	t.Cleanup(tr.CloseIdleConnections)
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	var asked, read sync.WaitGroup
	for range each {
		read.Add(1)
		asked.Go(func() {
			first := sync.OnceFunc(read.Done)
			defer first()
			req, err := http.NewRequestWithContext(ctx, "GET", url, nil)
			if err != nil {
				t.Error(err)
				return
			}
			if !reading {
				first()
			}
			resp, err := tr.RoundTrip(req)
			if err == nil {
				defer resp.Body.Close()
				if resp.ProtoMajor != 2 {
					t.Errorf("answered by %s", resp.Proto)
				}
				_, err = io.ReadFull(resp.Body, make([]byte, 3))
				first()
			}
			if err == nil {
				_, err = io.Copy(io.Discard, resp.Body)
			}
			if !errors.Is(err, context.Canceled) {
				t.Errorf("ended by %v, not by its client", err)
			}
		})
	}
	read.Wait()
	return func() {
		cancel()
		asked.Wait()
	}
}
