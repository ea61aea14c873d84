// Package localuser finds out whether a connection comes from a user of this host who lacks the rights of the
// service. Those who have them can read or replace its files anyway. On Unix, they are root, the process's user, and
// its group. On Windows, they are SYSTEM, the process's account, and elevated administrators.
package localuser

import (
	"net"

	"github.com/quorate/quorate/internal/hostport"
)

// IsUnprivileged reports whether c comes from this host, and not provably from a user with the rights of the
// service.
func IsUnprivileged(c net.Conn) bool {
	peer, isTCP := c.RemoteAddr().(*net.TCPAddr)
	own, _ := c.LocalAddr().(*net.TCPAddr)
	if !isTCP || own == nil || !hostport.IsOwn(peer.AddrPort().Addr().Unmap()) {
		return false
	}
	return !hasPrivilegedOwner(peer, own)
}
