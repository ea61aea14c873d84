package hostenv

import "syscall"

const ipv6FreeBind = 78 // IPV6_FREEBIND; package syscall lacks it

// freeBind lets a socket bind to an address that is not yet assigned to this host.
func freeBind(network, _ string, c syscall.RawConn) error {
	level, option := syscall.IPPROTO_IP, syscall.IP_FREEBIND
	if network == "tcp6" {
		level, option = syscall.IPPROTO_IPV6, ipv6FreeBind
	}
	var err error
	if failed := c.Control(func(fd uintptr) { err = syscall.SetsockoptInt(int(fd), level, option, 1) }); failed != nil {
		return failed
	}
	return err
}
