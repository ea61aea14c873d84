package health

import (
	"context"
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/quorate/quorate/internal/worker/failure"
	"github.com/quorate/quorate/test/testenv"
)

func TestListenerThatClosesLastIsNotTakenForLive(t *testing.T) {
	// On a busy host the listener can miss exitGrace, so one success in several attempts is enough.
	for range 20 {
		l := testenv.Listen(t)
		closed := make(chan struct{})
		go func() {
			defer close(closed)
			c, err := l.Accept()
			if l.Close(); err == nil {
				c.Close()
			}
		}()
		err := connectToLiveProcess(t.Context(), l.Addr().String())
		if <-closed; err != nil && ReasonOf(err) == Refused {
			return
		}
	}
	t.Error("the process was always taken for live")
}

func TestWorkerBehindAPortForwarderIsDownIfItOnlyClosesConnections(t *testing.T) {
	respond := func(response string) func(net.Conn) {
		return func(c net.Conn) {
			c.Read(make([]byte, 1024))
			io.WriteString(c, response)
		}
	}
	for _, c := range []struct {
		name  string
		serve func(net.Conn)
		want  bool
	}{
		{"closes immediately", func(net.Conn) {}, true},
		{"closes after the request", respond(""), true},
		{"is overloaded", respond("HTTP/1.1 503 No\r\n\r\n"), false},
		{"is healthy", respond("HTTP/1.1 200 OK\r\n\r\n"), false},
	} {
		w := register(t, newChecker(t, Settings{Probe: "get", Path: "/up"}), "http", listen(t, c.serve))
		if got := w.ConfirmDown(); got != c.want || w.node.Suspect() != c.want {
			t.Errorf("a worker that %s: down %t, suspect %t", c.name, got, w.node.Suspect())
		}
	}
}

func TestErrorDecidesWhetherAWorkerIsDown(t *testing.T) {
	for _, c := range []struct {
		err  error
		kind failure.Kind
		down bool
	}{
		{syscall.ECONNREFUSED, failure.Dead, true},
		{syscall.ECONNRESET, failure.Dead, true},
		{syscall.EPIPE, failure.Dead, true},
		{syscall.EHOSTUNREACH, failure.NoConnection, true},
		{syscall.ENETUNREACH, failure.NoConnection, true},
		{syscall.EHOSTDOWN, failure.NoConnection, true},
		{context.DeadlineExceeded, failure.NoConnection, false},
		{&AnswerError{"status 503", unhealthy}, failure.Alive, false},
	} {
		w := register(t, newChecker(t, Settings{}), "http", listen(t, staySilent))
		w.Suspect(c.err)
		if got := w.node.Failure.Latest(); !got.Is(c.kind) || w.IsDown() != c.down || w.NeedsRecheck() != (c.kind == failure.NoConnection) {
			t.Errorf("%v: kind %d, down %t, needs a recheck %t", c.err, got.Kind, w.IsDown(), w.NeedsRecheck())
		}
	}
}

func TestConfirmDownCountsAFailedConnection(t *testing.T) {
	c := newChecker(t, Settings{})
	w := register(t, c, "http", refusingAddress(t))
	w.ConfirmDown()
	c.Wait()
	if !w.IsDown() || w.ConnectFailures() != 1 {
		t.Errorf("down %t after %d failed connections", w.IsDown(), w.ConnectFailures())
	}
}

func TestConfirmDownRemembersALiveWorker(t *testing.T) {
	address := listen(t, func(c net.Conn) {
		io.WriteString(c, "HTTP/1.1 200 OK\r\n\r\n")
		staySilent(c)
	})
	w := register(t, newChecker(t, Settings{}), "http", address)
	testenv.Eventually(t, "a live worker to be remembered", func() bool { return !w.ConfirmDown() && !w.confirmedUp.IsZero() })
}

func TestOnlyAPortForwarderClosesNewConnections(t *testing.T) {
	for _, c := range []struct {
		name      string
		serve     func(net.Conn)
		isSuspect bool
		want      bool
	}{
		{"a forwarder", func(net.Conn) {}, true, true},
		{"a forwarder whose worker counts as reachable", func(net.Conn) {}, false, false},
		{"a server that dislikes the probe", func(c net.Conn) { c.Read(make([]byte, 1024)) }, true, false},
	} {
		w := register(t, newChecker(t, Settings{}), "http", listen(t, c.serve))
		if c.isSuspect {
			w.Suspect(io.EOF)
		}
		if got := w.ClosesNewConnections(); got != c.want {
			t.Errorf("%s: %t", c.name, got)
		}
	}
}
