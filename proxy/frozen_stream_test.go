package proxy

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/worker/failure"
	"github.com/quorate/quorate/test/testenv"
)

// A freezingListener accepts connections that ignore their input while it is frozen.
type freezingListener struct {
	net.Listener
	frozen atomic.Bool
}

func (l *freezingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return freezingConn{c, &l.frozen}, err
}

type freezingConn struct {
	net.Conn
	frozen *atomic.Bool
}

func (c freezingConn) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b)
		if err != nil || !c.frozen.Load() {
			return n, err
		}
	}
}

func TestGRPCStreamToAFrozenWorkerEnds(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	c := startForCalls(t, impatient)
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l, server := &freezingListener{Listener: socket}, &http.Server{Handler: http.HandlerFunc(echoCall), Protocols: onlyHTTP2()}
	go server.Serve(l)
	defer server.Close()
	c.register("w1", &worker{addr: l.Addr().String()})

	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	body, input := io.Pipe()
	context.AfterFunc(ctx, func() { input.Close() })
	go io.WriteString(input, grpcMessage)
	resp, err := c.send(ctx, "application/grpc", "/", body)
	if err != nil {
		t.Fatal(err)
	}
	expectBytes(t, resp.Body, []byte(grpcMessage))
	l.frozen.Store(true)
	c.awaitSuspect("w1", c.Check)
	if got := finish(resp, nil); got != "200  [|14] <nil>" {
		t.Errorf("got %q, want UNAVAILABLE", got)
	}
}

func TestWorkerThatIsSlowOrSendsStatusDoesNotSeemFrozen(t *testing.T) {
	r := startProxy(t, checkOnDemand)
	r.startPausable("w1")
	if err := r.Check(t.Context(), "w1"); err != nil {
		t.Fatal(err)
	}
	w := r.workers.targetOf("w1")
	want := func(state string, frozen bool) {
		if w.seemsFrozen() != frozen {
			t.Errorf("%s: got %t", state, !frozen)
		}
	}
	want("healthy", false)
	w.node.SilentSince.Store(new(time.Now()))
	want("slow", false)
	w.node.Doubt("no response", false)
	w.node.Failure.Fail(failure.Alive, time.Now(), 0)
	want("sends STATUS", false)
	w.node.Failure.Fail(failure.Silent, time.Now(), 0)
	want("silent", true)
}
