package agent

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"time"

	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/internal/textfmt"
)

// A process is the running command, with the processes that it starts. Its methods do nothing if it is nil.
type process struct {
	groupControl
	exited chan struct{} // closed when the command itself has exited
	status int           // valid once exited is closed
}

// A groupControl acts on all processes of a command. Each platform's group implements it.
type groupControl interface {
	terminateAll()
	killAll()
	hasMembers() bool
	cpuUse() (used time.Duration, cpus float64, err error)
}

// groupTimeout is how long the other processes of a command can outlive it.
const groupTimeout = 30 * time.Second

// startProcess starts a command in its own process group, so that Ctrl-C reaches only the agent.
func startProcess(c *Config) (*process, error) {
	port := strconv.Itoa(c.Port)
	if c.Host == "" { // otherwise, the port can be one that Docker has published
		if conn, err := net.DialTimeout("tcp", "127.0.0.1:"+port, time.Second); err == nil {
			conn.Close()
			return nil, fmt.Errorf("another process listens on port %s: stop it, or change --port", port)
		}
	}
	cmd := exec.Command(c.Command[0], c.Command[1:]...)
	cmd.Env = append(os.Environ(), "QUORATE_AGENT_NAME="+c.Name, "QUORATE_AGENT_PORT="+port)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = childproc.Attributes()
	if !textfmt.IsTerminal(os.Stdin) { // a read from the terminal would suspend a background group
		cmd.Stdin = os.Stdin
	}
	g := new(group)
	p := &process{groupControl: g, exited: make(chan struct{})}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // Linux signals the command when the thread that started it ends
		defer runtime.UnlockOSThread()
		err := g.start(cmd)
		if started <- err; err == nil {
			p.status = g.waitLeader()
			close(p.exited)
		}
	}()
	return p, <-started
}

// terminate starts the graceful shutdown of all processes.
func (p *process) terminate() {
	if p != nil {
		p.terminateAll()
	}
}

func (p *process) kill() {
	if p != nil {
		p.killAll()
	}
}

// wait returns the command's exit status. A start script can exit before its server, so wait gives
// the other processes some time, and then kills them.
func (p *process) wait() int {
	if p == nil {
		return 0
	}
	<-p.exited
	for began := time.Now(); p.hasMembers(); time.Sleep(pollInterval) {
		if time.Since(began) > groupTimeout {
			p.killAll()
			break
		}
	}
	return p.status
}
