package admin

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
)

// failingListener returns a network error from its first Accept.
type failingListener struct {
	net.Listener
	failed atomic.Bool
}

func (l *failingListener) Accept() (net.Conn, error) {
	if !l.failed.Swap(true) {
		return nil, &net.OpError{Op: "accept", Err: syscall.EHOSTUNREACH}
	}
	return l.Listener.Accept()
}

func TestServerSurvivesAcceptError(t *testing.T) {
	s := openServer(t, nil)
	s.listener = persistentListener{&failingListener{Listener: s.listener.(persistentListener).Listener}}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	defer func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}()
	if status, body := requestWithToken(t, "GET", "http://"+s.Addr().String()+"/health/ready", ""); status != 200 {
		t.Errorf("%d %s", status, body)
	}
}
