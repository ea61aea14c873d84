// Package localuser finds out whether a connection comes from a user of this host who lacks the rights of the
// service. Those who have them can read or replace its files anyway: root, the process's user, and its group.
package localuser

import (
	"net"
	"os"
	"os/user"
	"slices"
	"strconv"

	"github.com/quorate/quorate/internal/hostport"
)

// IsUnprivileged reports whether c comes from this host, and not provably from a user with the rights of the
// service. It is always false on the platforms other than Linux.
func IsUnprivileged(c net.Conn) bool {
	peer, isTCP := c.RemoteAddr().(*net.TCPAddr)
	own, _ := c.LocalAddr().(*net.TCPAddr)
	if !isSupported || !isTCP || own == nil || !hostport.IsOwn(peer.AddrPort().Addr().Unmap()) {
		return false
	}
	uid, found := socketOwner(peer, own)
	isPrivileged := uid == 0 || uid == os.Geteuid() || isInGroup(uid, os.Getegid())
	return !found || !isPrivileged
}

func isInGroup(uid, gid int) bool {
	account, err := user.LookupId(strconv.Itoa(uid))
	if err != nil {
		return false
	}
	groups, _ := account.GroupIds() // a user whose groups are unknown has none
	return slices.Contains(groups, strconv.Itoa(gid))
}

// GroupName returns the name of the service's group, or its number if it has none.
func GroupName() string {
	id := strconv.Itoa(os.Getegid())
	if group, err := user.LookupGroupId(id); err == nil {
		return group.Name
	}
	return id
}
