//go:build !linux

package wire

import (
	"net"
	"time"
)

// Acceptor accepts client connections through package net.
type Acceptor struct{ net.Listener }

// NewAcceptor returns an Acceptor for l, for use by one goroutine. Closing the Acceptor also closes
// l.
func NewAcceptor(l net.Listener) (*Acceptor, error) { return &Acceptor{l}, nil }

// NewEagerAcceptor equals NewAcceptor on this platform, which does not defer accepts.
func NewEagerAcceptor(l net.Listener) (*Acceptor, error) { return NewAcceptor(l) }

// AcceptTCP waits for the next connection and returns it.
func (a *Acceptor) AcceptTCP() (Socket, error) { return acceptFrom(a.Listener) }

// SetDeadline sets the deadline for AcceptTCP.
func (a *Acceptor) SetDeadline(t time.Time) error { return setDeadline(a.Listener, t) }

// Queued reports, without blocking, whether a connection is waiting in the accept queue.
func (a *Acceptor) Queued() bool {
	tcp, ok := a.Listener.(*net.TCPListener)
	return ok && Queued(tcp)
}

// Shorten does nothing on this platform.
func (a *Acceptor) Shorten() {}

// Abandoned always returns false on this platform, where closing the listener unblocks AcceptTCP.
func (a *Acceptor) Abandoned() bool { return false }

// Hurry does nothing on this platform, which does not defer accepts.
func (a *Acceptor) Hurry() bool { return false }
