package wire

import (
	"context"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Dial connects to an address, until the deadline of ctx. It makes fewer than half of the system calls of package
// net, and none that wakes the runtime's monitor thread; see lazyConn. It returns the same errors. The connection
// sends no keepalive probes.
//
// If the caller writes at once, the last packet of the handshake can wait for that data.
func Dial(ctx context.Context, to netip.AddrPort, writesAtOnce bool) (Socket, error) {
	if to.Addr().Zone() != "" {
		return dialPortably(ctx, to)
	}
	c, err := openSocket(ctx, to, writesAtOnce)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
	}
	return c, nil
}

func openSocket(ctx context.Context, to netip.AddrPort, writesAtOnce bool) (*lazyConn, error) {
	var address socketAddress
	family := address.encode(to)
	fd, _, errno := unix.RawSyscall(unix.SYS_SOCKET, family, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if errno != 0 {
		return nil, os.NewSyscallError("socket", errno)
	}
	_ = setOption(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1) // the connection also works without these options
	if writesAtOnce {
		_ = setOption(fd, unix.IPPROTO_TCP, unix.TCP_QUICKACK, 0)
	}
	c := &lazyConn{fd: fd, remote: to}
	c.writeUntil, _ = ctx.Deadline()

	// The first call starts the handshake. Each further one reports its state.
	errno = address.connect(fd)
	var err error
	if errno == unix.EINPROGRESS {
		err = (*lazyRawConn)(c).Write(func(fd uintptr) bool {
			errno = address.connect(fd)
			return errno != unix.EALREADY
		})
	}
	if err == nil && errno != 0 && errno != unix.EISCONN {
		err = os.NewSyscallError("connect", errno)
	}
	if err == nil {
		err = c.SetWriteDeadline(time.Time{})
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	c.local = address.ofSocket(fd)
	if c.local == to { // nothing listens on a local port, and the kernel has chosen it as the source
		c.Close()
		return nil, os.NewSyscallError("connect", unix.ECONNREFUSED)
	}
	return c, nil
}

func (a *socketAddress) connect(fd uintptr) syscall.Errno {
	_, _, errno := unix.RawSyscall(unix.SYS_CONNECT, fd, uintptr(unsafe.Pointer(&a.raw)), uintptr(a.size))
	return errno
}

// setOption calls setsockopt(2) without notifying the scheduler; see socketIO.
func setOption(fd, level, option uintptr, value int32) error {
	_, _, errno := unix.RawSyscall6(unix.SYS_SETSOCKOPT, fd, level, option, uintptr(unsafe.Pointer(&value)), unsafe.Sizeof(value), 0)
	if errno != 0 {
		return errno
	}
	return nil
}
