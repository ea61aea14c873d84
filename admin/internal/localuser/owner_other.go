//go:build unix && !linux && !freebsd

package localuser

import (
	"net"
	"os"
)

// seesOtherUsers reports whether socketOwner can find the sockets of other users, such as root.
func seesOtherUsers() bool { return os.Geteuid() == 0 }

// socketOwner returns the user of the connected socket with the given addresses.
func socketOwner(local, remote *net.TCPAddr) (uid int, found bool) { return ownerByLsof(local, remote) }
