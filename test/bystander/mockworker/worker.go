// Package mockworker serves the application of package bystander over HTTP/1.1, AJP and HTTP/2. It
// imitates those reactions of real servers that affect a whole connection.
package mockworker

import (
	"bufio"
	"context"
	"net"
	"sync"
	"testing"
)

type worker struct {
	name      string
	ctx       context.Context
	running   sync.WaitGroup
	idleGates chan net.Conn // connections to the test's gate server
}

// Start runs a worker until the test ends, and returns its address, which accepts all protocols.
// A worker can serve only one run of the bystander test.
func Start(t testing.TB, name string, quirks Quirks) (address string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := &worker{name: name, ctx: t.Context(), idleGates: make(chan net.Conn, 64)}
	w.running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			w.running.Go(func() { w.serve(conn, quirks) })
		}
	})
	t.Cleanup(func() {
		listener.Close()
		w.running.Wait()
	})
	return listener.Addr().String()
}

func (w *worker) serve(conn net.Conn, quirks Quirks) {
	defer conn.Close()
	stop := context.AfterFunc(w.ctx, func() { conn.Close() })
	defer stop()
	buffers := bufio.NewReadWriter(bufio.NewReader(conn), bufio.NewWriter(conn))
	start, err := buffers.Peek(4)
	switch {
	case err != nil:
	case string(start) == "PRI ":
		w.serveHTTP2(conn, buffers.Reader, quirks)
	case string(start[:2]) == "\x12\x34":
		w.serveAJP(buffers)
	default:
		w.serveHTTP1(buffers)
	}
}
