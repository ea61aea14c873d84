package localuser

import (
	"net"
	"sync"

	"golang.org/x/sys/unix"
)

var isListUnderstood = sync.OnceValue(func() bool { return !missesOwnSocket(socketOwner) })

// isSupported reports whether this process can find root's sockets. If it cannot, requiring a proof
// would lock the operator out.
func isSupported() bool {
	for _, name := range []string{"security.bsd.see_other_uids", "security.bsd.see_other_gids"} {
		if isAllowed, err := unix.SysctlUint32(name); err == nil && isAllowed == 0 && unix.Geteuid() != 0 {
			return false
		}
	}
	return isListUnderstood()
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
