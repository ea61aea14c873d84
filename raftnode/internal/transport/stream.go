package transport

import (
	"context"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

// streamLayer adapts a Port to raft.StreamLayer. Its addresses are replica IDs, which the Port
// resolves on every dial, so a replica's address can change without a change to the Raft
// configuration. See docs/decisions/0003-addresses-are-ids.md.
type streamLayer struct {
	*connQueue // its address is this replica's ID
	port       *Port
}

var _ raft.StreamLayer = (*streamLayer)(nil)

func newStreamLayer(l *Port) *streamLayer {
	return &streamLayer{connQueue: newConnQueue(idAddr(l.id)), port: l}
}

// Raft returns the stream layer for raft.NetworkTransport. Closing it does not affect Call.
func (l *Port) Raft() raft.StreamLayer { return l.stream }

// Close implements net.Listener. It also closes Raft's connections, because raft.NetworkTransport
// does not close those that it has accepted.
func (s *streamLayer) Close() error {
	s.connQueue.Close()
	s.port.peers.endRaft()
	return nil
}

// Dial implements raft.StreamLayer. The address argument is a replica ID.
func (s *streamLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	if s.port.peers.isSilent() {
		return nil, errSilent
	}
	ctx, cancel := context.WithTimeout(s.port.ctx, timeout)
	defer cancel()
	conn, err := s.port.dialID(ctx, string(address), protoRaft)
	if err != nil {
		return nil, err // return a literal nil, because a nil *tls.Conn would be a non-nil net.Conn
	}
	return conn, nil
}

// An idAddr is a replica ID that implements net.Addr.
type idAddr string

func (a idAddr) Network() string { return "quorate" }
func (a idAddr) String() string  { return string(a) }
