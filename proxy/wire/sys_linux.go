package wire

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The system calls in this file never block, because the descriptors are non-blocking. Those on the
// request path use package syscall, which has less overhead than package unix.

func read(fd uintptr, b []byte) (int, error) { return socketIO(unix.SYS_RECVFROM, fd, b, 0) }

func write(fd uintptr, b []byte) (int, error) { return socketIO(unix.SYS_SENDTO, fd, b, 0) }

// writeMore is like write, but the kernel holds back a final partial segment until the next write or
// the FIN.
func writeMore(fd uintptr, b []byte) (int, error) {
	return socketIO(unix.SYS_SENDTO, fd, b, unix.MSG_MORE)
}

// maxRawSyscallSize is the largest transfer that is made without notifying the scheduler.
const maxRawSyscallSize = 64 << 10

// socketIO calls recvfrom(2) or sendto(2), which are cheaper on a socket than read(2) and write(2).
//
// Short transfers use a raw system call, which bypasses the Go scheduler. During a regular call
// that lasts 20 µs, such as a write to a local peer, the runtime's monitor thread (sysmon) hands
// the goroutine's processor (P) to another thread. It then keeps waking every 20 µs to find the
// next such call.
func socketIO(call, fd uintptr, b []byte, flags uintptr) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	for {
		var n uintptr
		var e syscall.Errno
		if len(b) <= maxRawSyscallSize {
			n, _, e = syscall.RawSyscall6(call, fd, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), flags, 0, 0)
		} else {
			n, _, e = syscall.Syscall6(call, fd, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), flags, 0, 0)
		}
		if e != unix.EINTR {
			return syscallResult(n, e)
		}
	}
}

func syscallResult(n uintptr, e syscall.Errno) (int, error) {
	switch e {
	case 0:
		return int(n), nil
	case unix.EAGAIN:
		return 0, syscall.EAGAIN // return the constant, because converting the variable e to error could allocate
	}
	return 0, e
}

// hasNothingToRead reports whether neither data nor EOF is pending on fd.
func hasNothingToRead(fd uintptr) bool {
	_, err := receiveTruncated(fd, 1, unix.MSG_PEEK)
	return err == syscall.EAGAIN
}

// discardReceived discards some of the received bytes, and returns their number.
func discardReceived(fd uintptr) (int, error) { return receiveTruncated(fd, maxWriteChunk, 0) }

// receiveTruncated discards received bytes, up to the given maximum. If flags contains MSG_PEEK, it
// only counts them. It needs no buffer, because it passes MSG_TRUNC; see tcp(7).
func receiveTruncated(fd uintptr, most, flags int) (int, error) {
	for {
		n, _, e := syscall.RawSyscall6(unix.SYS_RECVFROM, fd, 0, uintptr(most),
			uintptr(flags)|unix.MSG_TRUNC|unix.MSG_DONTWAIT, 0, 0)
		if e != unix.EINTR {
			return syscallResult(n, e)
		}
	}
}

// hungUp reports whether the peer has sent FIN or RST. Unlike a peek, it also detects a FIN that
// follows unread data.
// Every slow request calls it, so it uses a raw system call; see socketIO.
func hungUp(fd uintptr) bool {
	const events = unix.POLLRDHUP | unix.POLLHUP | unix.POLLERR
	for {
		poll, noWait := unix.PollFd{Fd: int32(fd), Events: events}, unix.Timespec{}
		_, _, e := syscall.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&poll)), 1, uintptr(unsafe.Pointer(&noWait)), 0, 0, 0)
		if e != unix.EINTR {
			return e != 0 || poll.Revents&events != 0
		}
	}
}

// bytesAcked returns tcpi_bytes_acked, or 0 if it is unavailable. A valid result is at least 1, for
// the SYN.
func bytesAcked(fd uintptr) uint64 {
	info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return 0
	}
	return info.Bytes_acked
}
