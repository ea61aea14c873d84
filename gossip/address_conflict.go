package gossip

import (
	"net/netip"

	"github.com/hashicorp/memberlist"
)

// A conflictDelegate detects that the peers still know this replica under an old address.
// memberlist never changes the address of a responsive member, so the peers would keep the old
// address as long as this host still has it. Normally the replica's leave message prevents this,
// but the replica may have been killed or the message lost.
type conflictDelegate struct {
	id         string
	port       uint16
	onConflict func()
}

// NotifyConflict implements memberlist.ConflictDelegate. It ignores a duplicate ID on another host.
func (c conflictDelegate) NotifyConflict(_, other *memberlist.Node) {
	if other.Name != c.id || other.Port != c.port {
		return
	}
	if ip, ok := netip.AddrFromSlice(other.Addr); ok && isLocalAddr(ip.Unmap()) {
		c.onConflict()
	}
}
