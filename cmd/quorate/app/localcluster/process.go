package localcluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/internal/syncutil"
)

// Process is a child process. It does not outlive its parent.
type Process struct {
	cmd   *exec.Cmd
	log   string
	ended chan struct{}

	replacing sync.Mutex // held during Replace
	killed    atomic.Bool
	lostFirst atomic.Bool                // KillReplaced has killed the process of cmd, whose exit code therefore means nothing
	current   atomic.Pointer[os.Process] // that of cmd, or its latest successor
}

// Start starts cmd in a new process group and appends its output to the given log file. When the
// process exits, any remaining members of the group are killed.
func Start(cmd *exec.Cmd, log string) (*Process, error) {
	out, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer out.Close()
	cmd.Stdout, cmd.Stderr = out, out
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = childproc.Attributes()
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &Process{cmd: cmd, log: log, ended: make(chan struct{})}
	p.current.Store(cmd.Process)
	go func() {
		defer close(p.ended)
		cmd.Wait()
		for p.hasSuccessor() {
			time.Sleep(10 * time.Millisecond)
		}
		childproc.KillGroup(cmd.Process)
	}()
	return p, nil
}

// PID returns the process ID.
func (p *Process) PID() int { return p.current.Load().Pid }

// Replace calls restart, which must return the ID of a process that this one has started in its place. The
// methods of p then refer to that one, except that State stays that of the first process.
func (p *Process) Replace(restart func() (pid int, err error)) error {
	p.replacing.Lock()
	defer p.replacing.Unlock()
	pid, err := restart()
	if err != nil {
		return err
	}
	successor, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	p.current.Store(successor)
	return nil
}

// hasSuccessor reports whether a process of Replace is running. It is no child, so it must be polled.
func (p *Process) hasSuccessor() bool {
	p.replacing.Lock()
	defer p.replacing.Unlock()
	current := p.current.Load()
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", current.Pid))
	isZombie := bytes.Contains(stat, []byte(") Z ")) // a container's first process may not reap it
	return current != p.cmd.Process && !isZombie && current.Signal(syscall.Signal(0)) == nil
}

// Ended returns a channel that is closed when the process has exited.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// Running reports whether the process has not exited yet.
func (p *Process) Running() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// State returns the exit status, or nil while the process is running.
func (p *Process) State() *os.ProcessState {
	if p.Running() {
		return nil
	}
	return p.cmd.ProcessState
}

// Succeeded reports whether the process has exited with 0. A process of Replace has unless it was killed.
func (p *Process) Succeeded() bool { return p.exitCode() == 0 && !p.killed.Load() }

func (p *Process) exitCode() int {
	if p.lostFirst.Load() && !p.Running() {
		return 0
	}
	return p.State().ExitCode()
}

// KillReplaced sends SIGKILL to the process that Replace has replaced, which must still be running.
func (p *Process) KillReplaced(pid int) error {
	if pid == p.cmd.Process.Pid {
		p.lostFirst.Store(true)
	}
	replaced, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	return replaced.Kill()
}

// Signal sends a signal to the process, but not to its group.
func (p *Process) Signal(s os.Signal) error { return p.current.Load().Signal(s) }

// Kill sends SIGKILL and waits for the process to exit. It succeeds if the process has already
// exited.
func (p *Process) Kill() error {
	p.killed.Store(p.killed.Load() || p.Running())
	if err := p.Signal(os.Kill); err != nil && !p.hasExited(err) {
		return fmt.Errorf("kill process %d: %w", p.PID(), err)
	}
	p.cmd.Process.Kill() // it can still be serving after Replace
	<-p.ended
	return nil
}

// hasExited reports whether a signal failed with err because the process had already exited. Windows
// has no distinct error for that, so hasExited also waits briefly for the exit.
func (p *Process) hasExited(err error) bool {
	if errors.Is(err, os.ErrProcessDone) {
		return true
	}
	select {
	case <-p.ended:
		return true
	case <-time.After(time.Second):
		return false
	}
}

// Freeze suspends the process with SIGSTOP. Its connections stay open, but it does not respond.
func (p *Process) Freeze() error { return childproc.Suspend(p.current.Load()) }

// Thaw resumes a frozen process.
func (p *Process) Thaw() error { return childproc.Resume(p.current.Load()) }

// Stop sends SIGTERM, and kills the process if it is still running after limit. It returns an error
// if the process had to be killed or its exit code is not 0.
func (p *Process) Stop(limit time.Duration) error {
	if err := childproc.Terminate(p.current.Load()); err != nil && !p.hasExited(err) {
		return fmt.Errorf("stop process %d: %w", p.PID(), err)
	}
	select {
	case <-p.ended:
	case <-time.After(limit):
		return errors.Join(fmt.Errorf("process %d is still running %s after SIGTERM", p.PID(), limit), p.Kill())
	}
	if code := p.exitCode(); code != 0 {
		return fmt.Errorf("process %d: exit code %d after SIGTERM", p.PID(), code)
	}
	return nil
}

// Await is like Wait, but fails as soon as the process exits.
func (p *Process) Await(ctx context.Context, what string, check func() error) error {
	var ended error
	err := Wait(ctx, what, func() error {
		if !p.Running() {
			ended = fmt.Errorf("waited for %s, but process %d exited: %s", what, p.PID(), p.Said(1))
			return nil
		}
		return check()
	})
	return errors.Join(ended, err)
}

// Said returns up to the given number of lines from the end of the process's output.
func (p *Process) Said(lines int) string { return lastLines(p.log, lines) }

func lastLines(file string, n int) string {
	b, err := os.ReadFile(file)
	if err != nil {
		return err.Error()
	}
	lines := bytes.Split(bytes.TrimSpace(b), []byte("\n"))
	return string(bytes.Join(lines[max(0, len(lines)-n):], []byte("\n")))
}

// Wait polls the check function until it returns nil. If ctx is done first, the returned error
// wraps the function's last error.
func Wait(ctx context.Context, what string, check func() error) error {
	began := time.Now()
	var last error
	for {
		err := check()
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil { // prefer an earlier error to one that merely reports the end of ctx
			last = err
		}
		if syncutil.Sleep(ctx, 5*time.Millisecond) != nil {
			return fmt.Errorf("waited %s for %s: %w", time.Since(began).Round(time.Millisecond), what, last)
		}
	}
}
