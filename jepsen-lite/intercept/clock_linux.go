package intercept

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/childproc"
)

// clockServerName is the argv[0] with which this binary re-executes itself to serve clock_gettime.
// The target process reads the clock thousands of times per second and blocks on each call, so a
// dedicated process handles these calls.
const clockServerName = "answer-for-the-clock"

func init() {
	if os.Args[0] == clockServerName {
		if err := serveClock(os.Args[1]); err != nil {
			fmt.Fprintln(os.Stderr, "intercept:", err)
		}
		os.Exit(0)
	}
}

// SetClock sets the offset of a process's wall clock, by writing it to the file that was passed to
// Clock.
func SetClock(file string, ahead time.Duration) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.WriteAt(binary.NativeEndian.AppendUint64(nil, uint64(ahead)), 0) // a single write, because the file may be read concurrently
	return err
}

// Clock gives the command its own wall clock, whose offset SetClock controls. The monotonic clock
// still comes from the kernel, as on a host whose clock is stepped. The command must not have been
// started, and its binary must have been prepared with WithoutVDSO.
func Clock(cmd *exec.Cmd, file string) error {
	timeOfDay := uint32(unix.CLOCK_REALTIME)
	return wrap(cmd, []Rule{{Number: unix.SYS_CLOCK_GETTIME, First: &timeOfDay}}, func(fd int) {
		listener := os.NewFile(uintptr(fd), "listener")
		defer listener.Close()
		own := exec.Command("/proc/self/exe")
		own.Args, own.ExtraFiles, own.Stderr, own.SysProcAttr = []string{clockServerName, file}, []*os.File{listener}, os.Stderr, childproc.Attributes()
		_ = own.Run() // if the server exits early, the target's clock calls fail
	})
}

func serveClock(file string) error {
	set, err := os.Open(file)
	if err != nil {
		return err
	}
	b := make([]byte, 8)
	forEachCall(3, func(c *Call) { // descriptor 3 is ExtraFiles[0]
		if _, err := set.ReadAt(b, 0); err != nil {
			clear(b)
		}
		now := time.Now().Add(time.Duration(binary.NativeEndian.Uint64(b)))
		spec := unix.NsecToTimespec(now.UnixNano())
		local := []unix.Iovec{{Base: (*byte)(unsafe.Pointer(&spec))}}
		local[0].SetLen(int(unsafe.Sizeof(spec)))
		remote := []unix.RemoteIovec{{Base: uintptr(c.Args[1]), Len: int(unsafe.Sizeof(spec))}}
		_, err := unix.ProcessVMWritev(int(c.Thread), local, remote, 0)
		c.respond(3, Answer{Done: err == nil})
	})
	return nil
}

// WithoutVDSO copies a Go binary and patches the copy to read the clock with a system call. Go
// normally reads it through the vdso(7), which cannot be intercepted.
func WithoutVDSO(program, to string) error {
	text, err := os.ReadFile(program)
	if err != nil {
		return err
	}
	found := false
	for _, name := range []string{"__vdso_clock_gettime", "__kernel_clock_gettime"} {
		found = found || bytes.Contains(text, []byte(name))
		text = bytes.ReplaceAll(text, []byte(name), []byte("no"+name[2:]))
	}
	if !found {
		return fmt.Errorf("cannot intercept the clock: %s reads it in an unsupported way", program)
	}
	return os.WriteFile(to, text, 0o755)
}
