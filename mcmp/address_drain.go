package mcmp

import (
	"net"
	"net/netip"
	"time"
)

// CloseIdle closes the connections to a local address that are waiting for another message, before
// the address moves to another host. Workers reconnect with their next message.
func (s *Server) CloseIdle(ip netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if !c.waiting || c.first {
			continue
		}
		if local, ok := c.LocalAddr().(*net.TCPAddr); ok && local.AddrPort().Addr().Unmap() == ip {
			c.SetReadDeadline(time.Unix(1, 0))
		}
	}
}
