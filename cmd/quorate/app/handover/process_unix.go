//go:build unix

package handover

import (
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"
)

// Notify relays the requests for a restart (SIGUSR2), until signal.Stop is called.
func Notify(requests chan<- os.Signal) { signal.Notify(requests, syscall.SIGUSR2) }

func socketPair() (first, second *os.File, err error) {
	syscall.ForkLock.RLock() // macOS has no SOCK_CLOEXEC
	defer syscall.ForkLock.RUnlock()
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil, os.NewSyscallError("socketpair", err)
	}
	unix.CloseOnExec(pair[0])
	unix.CloseOnExec(pair[1])
	return os.NewFile(uintptr(pair[0]), "link"), os.NewFile(uintptr(pair[1]), "link"), nil
}

// duplicate returns another descriptor of a socket. If it came from the socket's File method,
// os/exec would make the socket blocking, also for this process.
func duplicate(socket syscall.Conn) (*os.File, error) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil, err
	}
	var second int
	var failure error
	if err := raw.Control(func(first uintptr) { second, failure = unix.FcntlInt(first, unix.F_DUPFD_CLOEXEC, 0) }); err != nil {
		return nil, err
	}
	if failure != nil {
		return nil, os.NewSyscallError("fcntl", failure)
	}
	return os.NewFile(uintptr(second), "socket"), nil
}
