package bystander

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// A gate is a point in a script at which the application waits for the test.
type gate struct {
	step     string // the script step that waits here
	arrivals atomic.Int32
	reached  chan struct{} // closed on the first arrival
	opened   <-chan struct{}
	open     func()
}

// A gateServer serves the applications' wait steps, on connections that bypass quorate.
type gateServer struct {
	port   int
	lastID atomic.Int64
	gates  sync.Map // *gate by name
}

func startGateServer(t testing.TB) *gateServer {
	listener, err := net.Listen("tcp", e2ekit.FreeAddress(t))
	if err != nil {
		t.Fatal(err)
	}
	s := &gateServer{port: listener.Addr().(*net.TCPAddr).Port}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(t.Context(), func() { conn.Close() })
			running.Go(func() { s.serve(conn) })
		}
	})
	t.Cleanup(func() {
		listener.Close()
		running.Wait()
	})
	return s
}

func (s *gateServer) serve(conn net.Conn) {
	defer conn.Close()
	for names := bufio.NewScanner(conn); names.Scan(); {
		value, ok := s.gates.Load(names.Text())
		if !ok {
			return
		}
		g := value.(*gate)
		if g.arrivals.Add(1) == 1 {
			close(g.reached)
		}
		<-g.opened
		conn.Write([]byte{'\n'}) // after a failure, the next read fails too
	}
}

// newGate returns a closed gate, which opens at the latest when ctx ends.
func (s *gateServer) newGate(ctx context.Context) *gate {
	name := strconv.FormatInt(s.lastID.Add(1), 10)
	ctx, open := context.WithCancel(ctx)
	g := &gate{step: fmt.Sprintf("wait %d %s", s.port, name), reached: make(chan struct{}), opened: ctx.Done(), open: open}
	s.gates.Store(name, g)
	return g
}
