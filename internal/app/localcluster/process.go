package localcluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/childproc"
)

// Process is a program that was started here. It ends at the latest when this program ends.
type Process struct {
	cmd   *exec.Cmd
	log   string
	ended chan struct{}
}

// Start starts cmd. What it prints is appended to the file log. The process leads a group of
// its own: when it has ended, what it started and left behind in that group is killed.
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
	go func() {
		defer close(p.ended)
		cmd.Wait()
		// The number of a group is not given away while it has members.
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	}()
	return p, nil
}

// PID is the process's number.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Ended is closed when the process has ended.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// Running says whether the process has not ended yet.
func (p *Process) Running() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// State says how the process ended. It is nil before Ended.
func (p *Process) State() *os.ProcessState {
	if p.Running() {
		return nil
	}
	return p.cmd.ProcessState
}

// Signal sends a signal to the process alone.
func (p *Process) Signal(s os.Signal) error { return p.cmd.Process.Signal(s) }

// Kill is kill -9. It returns when the process has ended, at once if it has before.
func (p *Process) Kill() error {
	if err := p.Signal(os.Kill); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("kill process %d: %w", p.PID(), err)
	}
	<-p.ended
	return nil
}

// Freeze stops the process where it is: its connections stay open, and nothing answers.
func (p *Process) Freeze() error { return p.Signal(syscall.SIGSTOP) }

// Thaw lets a frozen process go on.
func (p *Process) Thaw() error { return p.Signal(syscall.SIGCONT) }

// Stop asks the process to end, with SIGTERM, and kills it if it still runs after limit. An
// error says that it had to be killed, or that its exit code is not 0.
func (p *Process) Stop(limit time.Duration) error {
	if err := p.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("stop process %d: %w", p.PID(), err)
	}
	select {
	case <-p.ended:
	case <-time.After(limit):
		return errors.Join(fmt.Errorf("process %d is still running %s after SIGTERM", p.PID(), limit), p.Kill())
	}
	if code := p.State().ExitCode(); code != 0 {
		return fmt.Errorf("process %d: exit code %d after SIGTERM", p.PID(), code)
	}
	return nil
}

// Await is Wait, but gives up when the process ends.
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

// Said is the last lines that the process printed, at most so many.
func (p *Process) Said(lines int) string { return lastLines(p.log, lines) }

func lastLines(file string, n int) string {
	b, err := os.ReadFile(file)
	if err != nil {
		return err.Error()
	}
	lines := bytes.Split(bytes.TrimSpace(b), []byte("\n"))
	return string(bytes.Join(lines[max(0, len(lines)-n):], []byte("\n")))
}

// Wait asks check again and again until it returns nil. When ctx ends before, the error says
// what check found last.
func Wait(ctx context.Context, what string, check func() error) error {
	began := time.Now()
	var last error
	for {
		err := check()
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil { // when ctx has ended, err may say only that
			last = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waited %s for %s: %w", time.Since(began).Round(time.Millisecond), what, last)
		case <-time.After(5 * time.Millisecond):
		}
	}
}
