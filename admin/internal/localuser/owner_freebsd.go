package localuser

import (
	"net"

	"golang.org/x/sys/unix"
)

// seesOtherUsers reports whether socketOwner can find the sockets of other users, such as root.
func seesOtherUsers() bool {
	for _, name := range []string{"security.bsd.see_other_uids", "security.bsd.see_other_gids"} {
		if isAllowed, err := unix.SysctlUint32(name); err == nil && isAllowed == 0 {
			return unix.Geteuid() == 0
		}
	}
	return true
}

// socketOwner returns the user of the connected socket with the given addresses. It reads the list of all
// sockets, because only root can query a single one with net.inet.tcp.getcred.
func socketOwner(local, remote *net.TCPAddr) (uid int, found bool) {
	for {
		list, err := unix.SysctlRaw("net.inet.tcp.pcblist")
		if err != unix.ENOMEM { // which means that the list has grown since its size was queried
			return ownerInPCBList(list, local, remote)
		}
	}
}
