//go:build unix && !linux && !freebsd

package localuser

import "net"

// isSupported is false. Since version 27, macOS shows a process only its own sockets, unless it runs as root.
func isSupported() bool { return false }

func socketOwner(local, remote *net.TCPAddr) (uid int, found bool) { return 0, false }
