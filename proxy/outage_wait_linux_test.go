package proxy

import (
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// listenWithFullQueue returns a listener that drops connection attempts until it accepts a connection.
func listenWithFullQueue(t *testing.T) net.Listener {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	raw, err := l.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	raw.Control(func(fd uintptr) { err = syscall.Listen(int(fd), 0) })
	if err != nil {
		t.Fatal(err)
	}
	dial(t, l.Addr().String())
	return l
}

func TestReleasedRequestWaitsAgainIfTheListenQueueIsFull(t *testing.T) {
	t.Parallel()
	r := startProxy(t, func(c *Config) { c.DefaultWait, c.Upstream.ConnectTimeout = time.Hour, 100*time.Millisecond })
	l := listenWithFullQueue(t)
	r.register("w1", &worker{addr: l.Addr().String()})
	r.get("/").want(t, 503, "") // no worker has been away, so this is an ordinary overload
	failures := r.HealthOf(r.Table().Node("w1")).ConnectFailures

	r.tell(fsm.OpStop, "w1", "/")
	c := r.sendAndAwaitWaiting("POST /order")
	before := failures()
	r.tell(fsm.OpEnable, "w1", "/")
	testenv.Eventually(t, "three connections to time out", func() bool { return failures() >= before+3 })
	w := startWorkerOn(t, l, respondWithName("w1"))
	c.read("POST").want(t, 200, "w1")
	if got := w.requests(); len(got) != 1 || got[0].body != "hi" {
		t.Errorf("the worker has received %d requests", len(got))
	}
}

func TestReleasedRequestStopsWaitingForAConnection(t *testing.T) {
	t.Parallel()
	r := startProxy(t, func(c *Config) { c.DefaultWait, c.Upstream.ConnectTimeout = time.Second, 100*time.Millisecond })
	r.register("w1", &worker{addr: listenWithFullQueue(t).Addr().String()})
	r.tell(fsm.OpStop, "w1", "/")
	c := r.sendAndAwaitWaiting("POST /order")
	r.tell(fsm.OpEnable, "w1", "/")
	c.read("POST").want(t, 503, "")
}
