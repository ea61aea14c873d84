package childproc

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/windows"
)

// Attributes returns attributes that put a child in its own process group, so that Ctrl-C reaches
// it only through its parent.
func Attributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: windows.CREATE_NEW_PROCESS_GROUP}
}

// Detached is the same as Attributes on Windows.
func Detached() *syscall.SysProcAttr { return Attributes() }

// Terminate sends Ctrl-Break, which Go programs receive as os.Interrupt, to a child that was started
// with Attributes.
func Terminate(p *os.Process) error {
	return windows.GenerateConsoleCtrlEvent(windows.CTRL_BREAK_EVENT, uint32(p.Pid))
}

// Suspend is not supported on Windows.
func Suspend(*os.Process) error { return errors.ErrUnsupported }

// Resume is not supported on Windows.
func Resume(*os.Process) error { return errors.ErrUnsupported }

// KillGroup does nothing, because Windows cannot kill a process group.
func KillGroup(*os.Process) {}
