//go:build linux

package main

import (
	"net"
	"net/http"
	"os"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/testenv"
)

// countingListener counts the connections that it accepts.
type countingListener struct {
	net.Listener
	accepted *atomic.Int64
}

func (l countingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	l.accepted.Add(1)
	return c, err
}

// The floor relays every load correctly, with one worker connection per concurrent client.
func TestFloorRelaysLoadsAndReusesWorkerConnections(t *testing.T) {
	testenv.SkipIfShort(t)
	var accepted atomic.Int64
	worker := listen(t, func(l net.Listener) {
		serveWorker(countingListener{l, &accepted}, newWorkerServer("w1", 0, new(streamSet)))
	})
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	port, err := localcluster.FreePort(0)
	if err != nil {
		t.Fatal(err)
	}
	// Linux kills the child when the thread that started it exits, and each load ends its own thread.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	relay := &proxyProcess{setup: setup{Port: port}}
	relay.process, err = startProcess(t.TempDir(), nil, []string{"GOMAXPROCS=1"}, []string{self, floor, relay.address(), worker})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { relay.process.Kill() })
	if err := relay.awaitListener(t.Context(), port); err != nil {
		t.Fatal(err)
	}
	for name, j := range map[string]Job{
		"1 KB":      {Method: http.MethodGet, Path: pathKB},
		"100 KB":    {Method: http.MethodGet, Path: path100KB},
		"upload":    {Method: http.MethodPost, Path: pathSink, Body: postBody},
		"connect":   {Method: http.MethodGet, Path: pathKB, NewConn: true},
		"websocket": {Method: http.MethodGet, Path: pathEcho},
	} {
		j.Kind, j.Address, j.PID, j.Clients, j.DrainTimeout = "http", relay.address(), relay.process.PID(), 4, streamTimeout
		var r Result
		var dials int64
		// On a busy host, a short measurement can end before enough responses have arrived.
		for j.Measure = 50 * time.Millisecond; r.Requests < 20 && j.Measure < 20*time.Second; j.Measure *= 4 {
			before := accepted.Load()
			r = runLoad(t, &j)
			dials = accepted.Load() - before
		}
		// On a busy host, the count can include late connections of the previous run and of the check for
		// the listener. Without reuse it would be at least 20.
		if r.Err != "" || r.Requests < 20 || r.CPU <= 0 || dials > int64(2*j.Clients)+1 {
			t.Errorf("%s: %d worker connections, %+v", name, dials, r)
		}
	}
}
