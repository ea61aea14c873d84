//go:build check || soak

package appserver

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/test/e2ekit"
)

// JVMOptions favor a quick start over peak performance.
const JVMOptions = "-Xms64m -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Djava.net.preferIPv4Stack=true"

// Server is an application server that runs from its own distribution and serves /shop.
type Server interface {
	Route() string
	Deploy()
	Undeploy()
	Kill()
	Stop() error
}

// Process is the JVM of an application server, or a start script whose only child is the JVM.
type Process struct {
	T       *testing.T
	Name    string // the worker's route
	Cmd     *exec.Cmd
	LogFile string        // receives the standard output and standard error
	Ended   chan struct{} // closed when cmd has exited
}

// StartProcess runs cmd until the test ends. If the test fails, it prints the end of the output.
func StartProcess(t *testing.T, name string, cmd *exec.Cmd) *Process {
	t.Helper()
	p := &Process{T: t, Name: name, Cmd: cmd, LogFile: filepath.Join(t.TempDir(), "output"), Ended: make(chan struct{})}
	out, err := os.Create(p.LogFile)
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = childproc.Attributes() // one process group for the script and its JVM
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		cmd.Wait()
		close(p.Ended)
	}()
	t.Cleanup(func() {
		p.Kill()
		if text, err := os.ReadFile(p.LogFile); err == nil && t.Failed() {
			t.Logf("%s:\n%s", name, e2ekit.Tail(text, 60))
		}
	})
	return p
}

// Route returns the worker's route.
func (p *Process) Route() string { return p.Name }

// HasExited reports whether the process has ended.
func (p *Process) HasExited() bool {
	select {
	case <-p.Ended:
		return true
	default:
		return false
	}
}

// MustRun fails the test if the server has exited.
func (p *Process) MustRun() {
	p.T.Helper()
	if p.HasExited() {
		p.T.Fatalf("%s exited: %s", p.Name, p.Cmd.ProcessState)
	}
}

// Kill sends SIGKILL to the script and the JVM.
func (p *Process) Kill() {
	if !p.HasExited() {
		syscall.Kill(-p.Cmd.Process.Pid, syscall.SIGKILL)
		<-p.Ended
	}
}

// Stop sends SIGTERM to the JVM and waits for it to exit.
func (p *Process) Stop() error {
	java := p.Cmd.Process.Pid
	if filepath.Base(p.Cmd.Path) != "java" {
		children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", java))
		if err != nil {
			return err
		}
		if _, err := fmt.Sscan(string(children), &java); err != nil {
			return fmt.Errorf("children of the start script: %q: %w", children, err)
		}
	}
	if err := syscall.Kill(java, syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-p.Ended:
	case <-time.After(2 * e2ekit.Timeout):
		return errors.New("still running")
	}
	// The JVM's exit code reports SIGTERM even after a graceful shutdown.
	if s := p.Cmd.ProcessState; !s.Success() && s.ExitCode() != 128+int(syscall.SIGTERM) {
		return errors.New(s.String())
	}
	return nil
}
