package testenv

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

func TestPortOfAClosedListenerStaysReserved(t *testing.T) {
	l := Listen(t)
	l.Close()
	if _, err := net.Dial("tcp", l.Addr().String()); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("connect: %v", err)
	}
	fromThatPort := net.Dialer{LocalAddr: l.Addr()} // it does not set SO_REUSEADDR
	if _, err := fromThatPort.Dial("tcp", l.Addr().String()); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("another socket: %v", err)
	}
	again, err := net.Listen("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	again.Close()
}
