package intercept

import (
	"debug/elf"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// System call numbers.
const (
	Write     int32 = unix.SYS_WRITE
	Pwrite    int32 = unix.SYS_PWRITE64
	Fsync     int32 = unix.SYS_FSYNC
	Fdatasync int32 = unix.SYS_FDATASYNC
	Fallocate int32 = unix.SYS_FALLOCATE
)

// Available returns nil if this host supports interception, and the reason otherwise.
func Available() error {
	action := uint32(unix.SECCOMP_RET_USER_NOTIF)
	if _, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_GET_ACTION_AVAIL, 0, uintptr(unsafe.Pointer(&action))); errno != 0 {
		return fmt.Errorf("seccomp: %w", errno)
	}
	return nil
}

// launcherName is the argv[0] with which this binary re-executes itself to install the filter and
// execute the target.
const launcherName = "intercept-system-calls"

// Wrap modifies cmd so that the answer function handles the system calls selected by the rules, in
// the process and all its descendants. Each call is handled in its own goroutine, so the function
// can block. The command must not have been started.
func Wrap(cmd *exec.Cmd, rules []Rule, answer func(*Call) Answer) error {
	return wrap(cmd, rules, func(fd int) {
		defer unix.Close(fd)
		forEachCall(fd, func(c *Call) { go func() { c.respond(fd, answer(c)) }() })
	})
}

// wrap makes cmd start through the launcher, and passes the seccomp notification descriptor to the
// serve function.
func wrap(cmd *exec.Cmd, rules []Rule, serve func(fd int)) error {
	if err := checkArchitecture(cmd.Path); err != nil {
		return err
	}
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	mine, theirs := os.NewFile(uintptr(pair[0]), "listener"), os.NewFile(uintptr(pair[1]), "listener")
	defer mine.Close()
	conn, err := net.FileConn(mine)
	if err != nil {
		theirs.Close()
		return err
	}
	text, err := json.Marshal(rules)
	if err != nil {
		return err
	}
	cmd.Args = append([]string{launcherName, string(text), cmd.Path}, cmd.Args...)
	cmd.Path = "/proc/self/exe"
	cmd.ExtraFiles = []*os.File{theirs}
	// This function cannot know when the process has started, so it leaves the child's end of the
	// socket pair (theirs) open. The file's finalizer closes it once cmd is unreachable.
	go func() {
		defer conn.Close()
		if fd, err := receiveFD(conn.(*net.UnixConn)); err == nil {
			serve(fd)
		}
	}()
	return nil
}

// checkArchitecture rejects a program of another architecture, such as an amd64 binary when this
// one is built for 386. Its system calls have other numbers, so the rules would select the wrong ones.
func checkArchitecture(program string) error {
	own, target := machineOf("/proc/self/exe"), machineOf(program)
	if own != target && own != elf.EM_NONE && target != elf.EM_NONE {
		return fmt.Errorf("cannot intercept the system calls of %s: it is built for %s, and this binary for %s", program, target, own)
	}
	return nil
}

// machineOf returns the architecture of a program, or EM_NONE if it is not a readable ELF file.
func machineOf(program string) elf.Machine {
	f, err := elf.Open(program)
	if err != nil {
		return elf.EM_NONE
	}
	defer f.Close()
	return f.Machine
}

// receiveFD waits for the launcher to send the notification descriptor.
func receiveFD(conn *net.UnixConn) (int, error) {
	if err := conn.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		return 0, err
	}
	control := make([]byte, unix.CmsgSpace(4))
	_, n, _, _, err := conn.ReadMsgUnix(make([]byte, 1), control)
	if err != nil {
		return 0, err
	}
	messages, err := unix.ParseSocketControlMessage(control[:n])
	if err != nil || len(messages) == 0 {
		return 0, errors.Join(errors.New("no file descriptor was received"), err)
	}
	fds, err := unix.ParseUnixRights(&messages[0])
	if err != nil {
		return 0, err
	}
	return fds[0], nil
}

// response is struct seccomp_notif_resp.
type response struct {
	id    uint64
	value int64
	errno int32
	flags uint32
}

// forEachCall runs the callback for each intercepted call until the process exits.
func forEachCall(fd int, do func(*Call)) {
	for {
		wait := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
		if _, err := unix.Poll(wait, -1); err != nil && err != unix.EINTR {
			return
		}
		if wait[0].Revents&unix.POLLIN == 0 {
			if wait[0].Revents != 0 {
				return
			}
			continue
		}
		c := new(Call)
		if ioctl(fd, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(c)) == 0 { // fails if the thread has been killed
			do(c)
		}
	}
}

func (c *Call) respond(fd int, a Answer) {
	r := response{id: c.id, errno: -int32(a.Errno)}
	if a == (Answer{}) {
		r.flags = unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE
	}
	ioctl(fd, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&r)) // fails if the process was killed
}

func ioctl(fd int, request uint, arg unsafe.Pointer) unix.Errno {
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), uintptr(request), uintptr(arg))
	return errno
}
