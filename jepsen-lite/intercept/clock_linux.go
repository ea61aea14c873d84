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

	"github.com/quorate/quorate/internal/base/childproc"
)

// A process asks for the time thousands of times a second, and waits for each answer. So the answers come
// from a process that does nothing else. It is this program again, under another name.
const clock = "answer-for-the-clock"

func init() {
	if os.Args[0] == clock {
		if err := tellTime(os.Args[1]); err != nil {
			fmt.Fprintln(os.Stderr, "intercept:", err)
		}
		os.Exit(0)
	}
}

// SetClock writes to a file for Clock by how much the clock is ahead.
func SetClock(file string, ahead time.Duration) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.WriteAt(binary.NativeEndian.AppendUint64(nil, uint64(ahead)), 0) // as a whole, since somebody may read it now
	return err
}

// Clock gives a command that was not started yet a time of day of its own, which SetClock sets. How much
// time passes it still learns from the kernel, as on a machine whose clock is set. Its program must be one
// of WithoutVDSO.
func Clock(cmd *exec.Cmd, file string) error {
	timeOfDay := uint32(unix.CLOCK_REALTIME)
	return wrap(cmd, []Rule{{Number: unix.SYS_CLOCK_GETTIME, First: &timeOfDay}}, func(fd int) {
		listener := os.NewFile(uintptr(fd), "listener")
		defer listener.Close()
		own := exec.Command("/proc/self/exe")
		own.Args, own.ExtraFiles, own.Stderr, own.SysProcAttr = []string{clock, file}, []*os.File{listener}, os.Stderr, childproc.Attributes()
		_ = own.Run() // if it ends too early, the process gets an error instead of the time, and says strange things
	})
}

func tellTime(file string) error {
	set, err := os.Open(file)
	if err != nil {
		return err
	}
	b := make([]byte, 8)
	each(3, func(c *Call) { // the first one of ExtraFiles
		if _, err := set.ReadAt(b, 0); err != nil {
			clear(b)
		}
		now := time.Now().Add(time.Duration(binary.NativeEndian.Uint64(b)))
		spec := unix.NsecToTimespec(now.UnixNano())
		local := []unix.Iovec{{Base: (*byte)(unsafe.Pointer(&spec))}}
		local[0].SetLen(int(unsafe.Sizeof(spec)))
		remote := []unix.RemoteIovec{{Base: uintptr(c.Args[1]), Len: int(unsafe.Sizeof(spec))}}
		_, err := unix.ProcessVMWritev(int(c.Thread), local, remote, 0)
		c.answer(3, Answer{Done: err == nil})
	})
	return nil
}

// WithoutVDSO copies a program of Go, and has the copy ask the kernel for the time. Usually it reads memory
// that the kernel shares with it, vdso(7), and there is no system call to answer.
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
