package admin

import (
	"errors"
	"net"
)

// persistentListener keeps an http.Server running until its listener is closed. The server stops at any Accept error
// that is not marked temporary, but accept(2) also returns the network errors of single connections.
type persistentListener struct{ net.Listener }

func (l persistentListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil && !errors.Is(err, net.ErrClosed) {
		return nil, temporaryError{err}
	}
	return conn, err
}

// temporaryError makes an http.Server retry Accept with a backoff.
type temporaryError struct{ error }

func (temporaryError) Temporary() bool { return true }
func (temporaryError) Timeout() bool   { return false }
