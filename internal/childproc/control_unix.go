//go:build unix

package childproc

import (
	"os"
	"syscall"
)

// Detached returns attributes that put a child in its own process group and let it outlive its
// parent.
func Detached() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// Terminate starts the graceful shutdown of a child process.
func Terminate(p *os.Process) error { return p.Signal(syscall.SIGTERM) }

// Suspend pauses a child until Resume is called.
func Suspend(p *os.Process) error { return p.Signal(syscall.SIGSTOP) }

// Resume undoes Suspend.
func Resume(p *os.Process) error { return p.Signal(syscall.SIGCONT) }

// KillGroup kills the processes that remain in a child's group. It can be called after the child has
// exited, because the ID of a group is not reused while the group has members.
func KillGroup(p *os.Process) { _ = syscall.Kill(-p.Pid, syscall.SIGKILL) }
