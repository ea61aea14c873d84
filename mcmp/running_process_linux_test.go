package mcmp

import (
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/fsm"
)

func TestOnlyAnAcknowledgmentConfirmsThatAWorkerRuns(t *testing.T) {
	r := newTestServer(t, nil)
	conns := map[string]*workerConn{}
	for i, name := range []string{"running", "exited", "crashed"} {
		r.register(t, name, 8080+i)
		conns[name] = r.dial(t)
		conns[name].roundTrip("STATUS", "/", "Load=50&JVMRoute="+name)
	}
	conns["exited"].Close()
	dropIncomingPackets(t, conns["crashed"].Conn)
	silent := time.Now()
	isConfirmed := func(route fsm.JVMRoute, after time.Duration) bool {
		r.server.ConfirmRunning(route)
		h, _ := r.server.HeardFrom(route)
		return h.RanFor > 0 && time.Since(silent)-h.Ago+h.RanFor > after
	}
	tick := time.Tick(50 * time.Millisecond)
	for !isConfirmed("running", 1500*time.Millisecond) {
		if isConfirmed("exited", 500*time.Millisecond) || isConfirmed("crashed", 500*time.Millisecond) {
			t.Fatal("a dead worker is confirmed")
		}
		if time.Since(silent) > 10*time.Second {
			t.Fatal("the running worker is not confirmed")
		}
		<-tick
	}
	if r.server.hasHungUp(r.State().Node("crashed")) {
		t.Error("the lost probes have ended the connection")
	}
}

func dropIncomingPackets(t *testing.T, c net.Conn) {
	raw, err := c.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	raw.Control(func(fd uintptr) {
		drop := &unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET}}
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, drop)
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestConnectionOfAnotherProcessConfirmsNothing(t *testing.T) {
	n, from := &fsm.Node{Config: fsm.NodeConfig{Host: "192.0.2.1"}}, &conn{socket: new(net.TCPConn)}
	for name, x := range map[string]*sender{
		"agent":     {source: "192.0.2.1", from: from, isAgent: true},
		"TCP proxy": {source: "192.0.2.2", from: from},
		"script":    {source: "192.0.2.1"},
	} {
		if x.processOf(n).socket != nil {
			t.Errorf("%s: its connection is used", name)
		}
	}
}
