//go:build unix && !linux

package localuser

import "net"

const isSupported = false

func socketOwner(local, remote *net.TCPAddr) (uid int, found bool) { return 0, false }
