package wire

import (
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Go's sockets are in blocking mode on Windows, so the functions in this file poll before they read.

var wsaPoll = windows.NewLazySystemDLL("ws2_32.dll").NewProc("WSAPoll")

// The events of WSAPoll.
const (
	pollError    = 0x0001
	pollHangUp   = 0x0002
	pollReadable = 0x0100
)

// pendingEvents returns the events that are pending on fd, without waiting.
func pendingEvents(fd uintptr) int16 {
	p := struct {
		socket          uintptr
		events, revents int16
	}{socket: fd, events: pollReadable}
	if n, _, _ := syscall.SyscallN(wsaPoll.Addr(), uintptr(unsafe.Pointer(&p)), 1, 0); int32(n) < 0 {
		return pollError
	}
	return p.revents
}

// runRead calls onRead, and again after each event until it returns true or the read deadline passes.
// On Windows, the poller does not check the deadline before the first call.
func (c *Conn) runRead() error {
	c.mu.Lock()
	expired := c.interrupted || c.woken
	if !expired && !c.readUntil.IsZero() {
		expired = !time.Now().Before(c.readUntil)
	}
	c.mu.Unlock()
	if expired {
		return os.ErrDeadlineExceeded
	}
	return c.raw.Read(c.state.onRead)
}

// read receives data that has already arrived, or returns EAGAIN.
func read(fd uintptr, b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	if hasNothingToRead(fd) {
		return 0, syscall.EAGAIN
	}
	var n, flags uint32
	buffer := syscall.WSABuf{Len: uint32(len(b)), Buf: &b[0]}
	if err := syscall.WSARecv(syscall.Handle(fd), &buffer, 1, &n, &flags, nil, nil); err != nil {
		return 0, err
	}
	return int(n), nil
}

// isReadable reports whether a read or an accept would return without blocking.
func isReadable(fd uintptr) bool { return pendingEvents(fd)&pollReadable != 0 }

// hasNothingToRead reports whether neither data nor EOF is pending on fd.
func hasNothingToRead(fd uintptr) bool { return pendingEvents(fd) == 0 }

// discardReceived discards some of the received bytes, and returns their number.
func discardReceived(fd uintptr) (int, error) { return read(fd, make([]byte, 32<<10)) }

// wasReset reports whether the peer has sent RST.
func wasReset(fd uintptr) bool { return pendingEvents(fd)&pollError != 0 }

// hungUp reports whether the peer has sent FIN or RST.
func hungUp(fd uintptr) bool { return pendingEvents(fd)&(pollHangUp|pollError) != 0 }
