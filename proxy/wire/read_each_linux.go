package wire

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// tryReadAll is like tryRead, and also reports whether the socket is known to be empty afterwards. A
// short read does not prove that, because a FIN can follow the data. TCP_INQ counts a FIN as a byte.
func (c *Conn) tryReadAll(fd uintptr, b []byte) (n int, emptied bool, err error) {
	if c.tls != nil {
		n, err = c.tryRead(fd, b)
		return n, false, err
	}
	if !c.state.inqRequested {
		c.state.inqRequested = true
		_ = setOption(fd, unix.IPPROTO_TCP, unix.TCP_INQ, 1) // if this fails, no control message arrives
	}
	var control struct {
		unix.Cmsghdr
		unread int32
	}
	data := unix.Iovec{Base: &b[0]}
	data.SetLen(min(len(b), maxRawSyscallSize))
	message := unix.Msghdr{Iov: &data, Iovlen: 1, Control: (*byte)(unsafe.Pointer(&control))}
	message.SetControllen(int(unsafe.Sizeof(control)))
	received, _, e := syscall.RawSyscall(unix.SYS_RECVMSG, fd, uintptr(unsafe.Pointer(&message)), 0)
	switch {
	case e == unix.EAGAIN:
		return 0, false, syscall.EAGAIN
	case e == unix.EINTR || (e == 0 && received == 0):
		n, err = c.tryRead(fd, b)
		return n, false, err
	case e != 0:
		return 0, false, c.wrapError("read from", e)
	}
	c.bytesRead.Add(uint64(received))
	return int(received), control.Type == unix.TCP_CM_INQ && control.unread == 0, nil
}

// TryWrite writes as much of b as is possible without blocking, which is nothing with TLS. Call Write
// for the remainder; it also reports any error.
func (c *Conn) TryWrite(b []byte) int {
	if c.tls != nil {
		return 0
	}
	e := &c.state
	if e.onTryWrite == nil {
		e.onTryWrite = func(fd uintptr) {
			n, err := write(fd, e.left)
			e.left = e.left[n:]
			if err == syscall.ECONNRESET { // the kernel reports it only once, so keep it for Write
				e.writeErr = c.wrapError("write to", err)
			}
		}
	}
	e.left = b
	_ = c.raw.Control(e.onTryWrite)
	n := len(b) - len(e.left)
	e.left = nil
	c.written.Add(uint64(n))
	return n
}
