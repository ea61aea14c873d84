package clientca

import (
	"crypto/tls"
	"io"
	"maps"
	"sync"
	"time"
)

// Conns holds the open connections of one listener that have a verified client certificate, and
// closes those that a change of the CAs or CRLs excludes. A connection is identified by its
// io.Closer, whose Close must not block.
//
// SetTrust must be called first, and only by one goroutine at a time. The other methods are safe for
// concurrent use. Add and Remove do nothing on a nil *Conns.
type Conns struct {
	mu    sync.Mutex
	trust *Trust
	open  map[io.Closer]*certificates // only SetTrust uses the values
}

// Add starts watching a connection after its handshake, unless the client has no verified certificate.
// The trust can change during a handshake, so Add checks the client again. After an error, the caller
// must close the connection without serving it.
func (s *Conns) Add(conn io.Closer, state *tls.ConnectionState) error {
	if s == nil || len(state.VerifiedChains) == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open[conn] != nil {
		return nil
	}
	c := &certificates{sent: state.PeerCertificates, chains: state.VerifiedChains}
	if err := s.trust.recheck(c, time.Now()); err != nil {
		return err
	}
	if s.open == nil {
		s.open = map[io.Closer]*certificates{}
	}
	s.open[conn] = c
	return nil
}

// Remove stops watching a connection, and reports whether it was being watched.
func (s *Conns) Remove(conn io.Closer) bool {
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	_, found := s.open[conn]
	delete(s.open, conn)
	return found
}

// Contains reports whether a connection has been added, and has been neither removed nor excluded.
func (s *Conns) Contains(conn io.Closer) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.open[conn] != nil
}

// SetTrust closes the connections that t excludes, and returns the reason for each: ErrRevoked or
// ErrUntrusted, with details. Call it before any handshake uses t, or Add would reject the clients
// of a new CA.
func (s *Conns) SetTrust(t *Trust) (closed []error) {
	var open map[io.Closer]*certificates
	s.mu.Lock()
	if !t.Equal(s.trust) {
		open = maps.Clone(s.open) // the checks can verify signatures, for which handshakes must not wait
	}
	s.trust = t
	s.mu.Unlock()

	now := time.Now()
	for conn, c := range open {
		if err := t.recheck(c, now); err != nil && s.Remove(conn) {
			conn.Close()
			closed = append(closed, err)
		}
	}
	return closed
}
