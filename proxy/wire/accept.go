package wire

import (
	"errors"
	"net"
	"syscall"
	"time"
)

// MaxDeferral is the longest time for which the kernel withholds a connection whose client has sent nothing.
const MaxDeferral = 1100 * time.Millisecond

// acceptFrom accepts a connection through package net.
func acceptFrom(l net.Listener) (Socket, error) {
	c, err := l.Accept()
	if err != nil {
		return nil, err
	}
	socket, ok := c.(Socket)
	if !ok {
		c.Close()
		return nil, errors.New("the listener does not provide TCP connections")
	}
	return socket, nil
}

func setDeadline(l net.Listener, t time.Time) error {
	d, ok := l.(interface{ SetDeadline(time.Time) error })
	if !ok {
		return errors.New("the listener does not support deadlines")
	}
	return d.SetDeadline(t)
}

// Queued is like Acceptor.Queued, for a listener that has no Acceptor.
func Queued(l *net.TCPListener) bool {
	raw, err := l.SyscallConn()
	return err == nil && hasQueuedConn(raw)
}

func hasQueuedConn(raw syscall.RawConn) (yes bool) {
	err := raw.Control(func(fd uintptr) { yes = isReadable(fd) })
	return err == nil && yes
}
