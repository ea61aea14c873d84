//go:build check || soak

package interop

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/base/childproc"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
	"github.com/quorate/quorate/internal/testutil/loadgen"
)

// serverJVMOptions favor a quick start over peak performance.
const serverJVMOptions = "-Xms64m -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Djava.net.preferIPv4Stack=true"

// appServer is an application server that runs from its own distribution and serves /shop.
type appServer interface {
	route() string
	deploy()
	undeploy()
	kill()
	stop() error
}

// serverProcess is the JVM of an application server, or a start script whose only child is the JVM.
type serverProcess struct {
	t       *testing.T
	name    string // the worker's route
	cmd     *exec.Cmd
	logFile string        // receives the standard output and standard error
	ended   chan struct{} // closed when cmd has exited
}

// startServerProcess runs cmd until the test ends. If the test fails, it prints the end of the output.
func startServerProcess(t *testing.T, name string, cmd *exec.Cmd) *serverProcess {
	t.Helper()
	p := &serverProcess{t: t, name: name, cmd: cmd, logFile: filepath.Join(t.TempDir(), "output"), ended: make(chan struct{})}
	out, err := os.Create(p.logFile)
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
		close(p.ended)
	}()
	t.Cleanup(func() {
		p.kill()
		if text, err := os.ReadFile(p.logFile); err == nil && t.Failed() {
			t.Logf("%s:\n%s", name, e2ekit.Tail(text, 60))
		}
	})
	return p
}

func (p *serverProcess) route() string { return p.name }

func (p *serverProcess) hasExited() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// mustRun fails the test if the server has exited.
func (p *serverProcess) mustRun() {
	p.t.Helper()
	if p.hasExited() {
		p.t.Fatalf("%s exited: %s", p.name, p.cmd.ProcessState)
	}
}

// kill sends SIGKILL to the script and the JVM.
func (p *serverProcess) kill() {
	if !p.hasExited() {
		syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL)
		<-p.ended
	}
}

// stop sends SIGTERM to the JVM and waits for it to exit.
func (p *serverProcess) stop() error {
	java := p.cmd.Process.Pid
	if filepath.Base(p.cmd.Path) != "java" {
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
	case <-p.ended:
	case <-time.After(2 * e2ekit.Timeout):
		return errors.New("still running")
	}
	// The JVM's exit code reports SIGTERM even after a graceful shutdown.
	if s := p.cmd.ProcessState; !s.Success() && s.ExitCode() != 128+int(syscall.SIGTERM) {
		return errors.New(s.String())
	}
	return nil
}

// serverFaults lists the situations in which a server refuses requests although its last MCMP message
// asks for them. No load balancer can avoid these failures, so they are counted separately.
type serverFaults struct {
	enablesEarly    bool // on deployment, it sends ENABLE-APP first, and responds with 404 until that is complete
	disablesLate    bool // on shutdown, it responds with errors before it has sent DISABLE-APP and STOP-APP
	omitsStop       bool // it stops an application after DISABLE-APP, without sending STOP-APP
	refusesSessions bool // on shutdown, it responds to its own sessions with 503; see wildflyScenario
}

// serverScenario provides steps that take an appServer out of service while clients with and without
// sessions send 100 requests per second. Another worker must be available for /shop.
type serverScenario struct {
	e2ekit.Report
	c             *e2ekit.Cluster
	traffic, mcmp []string
	faults        serverFaults
}

// startBrowsers starts clients and waits until w owns some of their sessions.
func (k *serverScenario) startBrowsers(w appServer) *loadgen.Load {
	k.T.Helper()
	users := e2ekit.StartBrowsers(k.T, k.traffic, 12, 100, shopVisits)
	users.WaitSession(w.route())
	return users
}

// tolerateRefusedSessions permits a worker to respond to its own sessions with 503 from now on,
// instead of the worker of an earlier call.
func tolerateRefusedSessions(users *loadgen.Load, route string) {
	users.Tolerate("refused by the session's worker", func(r loadgen.Record) bool {
		return r.Status == http.StatusServiceUnavailable && strings.HasPrefix(r.Body, "<html>") && strings.HasSuffix(r.Session, "."+route)
	})
}

// tolerateErrorPagesIf permits a faulty server's error response to any request that is sent before
// end is called. It does not permit quorate's own errors, whose body starts with the status code.
func tolerateErrorPagesIf(users *loadgen.Load, faulty bool) (end func()) {
	if !faulty {
		return func() {}
	}
	const name = "error page of an enabled application"
	isErrorPage := func(r loadgen.Record) bool {
		return r.Status >= http.StatusBadRequest && !strings.HasPrefix(r.Body, fmt.Sprint(r.Status))
	}
	users.Tolerate(name, isErrorPage)
	return func() {
		ended := time.Now()
		users.Tolerate(name, func(r loadgen.Record) bool { return isErrorPage(r) && r.Sent.Before(ended) })
	}
}

// checkRedeploy undeploys the application and deploys it again.
func (k *serverScenario) checkRedeploy(name string, w appServer) {
	users := k.startBrowsers(w)
	undeployed := tolerateErrorPagesIf(users, k.faults.omitsStop)
	w.undeploy()
	for i, r := range k.c.Replicas {
		e2ekit.WaitFor(k.T, e2ekit.Timeout, r.Name+" to remove /shop from "+w.route(), func() error {
			if a := k.c.WorkerAt(i, w.route()); hasContext(a, "/shop", "") {
				return fmt.Errorf("contexts: %+v", a.Contexts)
			}
			return nil
		})
	}
	undeployed()
	users.WaitRequests(30) // let in-flight requests finish
	before := len(users.Records().ServedBy(w.route()))
	users.WaitRequests(100)
	if n := len(users.Records().ServedBy(w.route())) - before; n != 0 {
		k.T.Errorf("%s served %d requests for /shop after the undeploy", w.route(), n)
	}
	deployed := tolerateErrorPagesIf(users, k.faults.enablesEarly)
	w.deploy()
	users.WaitSession(w.route())
	deployed()
	users.WaitRequests(50)
	k.AddRequests(name+": undeploy and redeploy", users.Stop())
}

// checkKill kills w and waits until the server that restart returns has taken over some sessions.
// Only requests that are in flight around the kill may be lost.
func (k *serverScenario) checkKill(name, how string, w appServer, restart func() appServer) {
	users := k.startBrowsers(w)
	users.ExpectWorkerKill()
	// quorate resets the connection if a worker dies after a part of its response has been forwarded.
	users.Tolerate("reset", func(r loadgen.Record) bool { return errors.Is(r.Err, syscall.ECONNRESET) })
	w.kill()
	users.WaitRequests(50)
	k.AddRequests(name+": kill -9", users.Stop())
	users = e2ekit.StartBrowsers(k.T, k.traffic, 12, 100, shopVisits)
	users.WaitSession(restart().route())
	k.AddRequests(name+": "+how, users.Stop())
}

// checkGracefulStop stops w with SIGTERM.
func (k *serverScenario) checkGracefulStop(name string, w appServer) {
	users := k.startBrowsers(w)
	if k.faults.refusesSessions {
		tolerateRefusedSessions(users, w.route())
	}
	tolerateErrorPagesIf(users, k.faults.disablesLate || k.faults.omitsStop)
	if err := w.stop(); err != nil {
		k.T.Errorf("%s: %v after SIGTERM", w.route(), err)
	}
	users.WaitRequests(100)
	k.AddRequests(name+": graceful stop (SIGTERM)", users.Stop())
	for i, r := range k.c.Replicas {
		if a := k.c.WorkerAt(i, w.route()); a != nil && a.Status != "removed" {
			k.T.Errorf("%s: %s has stopped, but is %s: %s", r.Name, w.route(), a.Status, a.Why)
		}
	}
}
