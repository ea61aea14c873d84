//go:build e2e && unix

package e2e

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/net/websocket"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// startEchoWorker registers a worker whose /chat has a WebSocket that repeats each message.
func startEchoWorker(c *e2ekit.Cluster, name string) {
	pages := http.NewServeMux()
	pages.Handle("/chat/socket", websocket.Handler(func(conn *websocket.Conn) { io.Copy(conn, conn) }))
	pages.HandleFunc("/", func(http.ResponseWriter, *http.Request) {})
	server := httptest.NewServer(pages)
	c.T.Cleanup(server.Close)
	c.RegisterWorker(name, server.Listener.Addr().(*net.TCPAddr).Port, "/chat")
	c.AwaitWorkersUp(name)
}

func openEchoSocket(c *e2ekit.Cluster, r *localcluster.Replica) *websocket.Conn {
	conn, err := websocket.Dial("ws://"+strings.Replace(r.Traffic, "127.0.0.1", "localhost", 1)+"/chat/socket", "", "http://localhost")
	c.Must(err)
	c.T.Cleanup(func() { conn.Close() })
	return conn
}

func echo(conn *websocket.Conn) error {
	message := "x"
	if err := websocket.Message.Send(conn, message); err != nil {
		return err
	}
	return websocket.Message.Receive(conn, &message)
}

// startUnrepeatableLoad sends requests that neither quorate nor a client would retry, on new and on
// keep-alive connections.
func startUnrepeatableLoad(t *testing.T, targets ...string) (loads []*loadgen.Load) {
	post := loadgen.Browse(loadgen.Request{Method: http.MethodPost, Path: "/chat/"})
	for _, fresh := range []bool{false, true} {
		loads = append(loads, loadgen.Start(t, loadgen.Config{Targets: targets, Clients: 6, Rate: 150, Fresh: fresh, Visit: post}))
	}
	return loads
}

func awaitRequests(loads []*loadgen.Load) {
	for _, load := range loads {
		load.WaitRequests(30)
	}
}

func awaitExit(t *testing.T, pid int) {
	t.Helper()
	e2ekit.WaitFor(t, e2ekit.Timeout, fmt.Sprint("the exit of process ", pid), func() error {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if syscall.Kill(pid, 0) == nil && !strings.Contains(string(stat), ") Z ") {
			return fmt.Errorf("it runs: %s", stat)
		}
		return nil
	})
}

// preparedSuccessor starts a script that acts as a successor, until the old process has stopped Raft.
const preparedSuccessor = `#!/bin/bash
read -r _ <&3; echo '{"prepared": true}' >&3; read -r _ <&3
`

// installScript writes a program. It cannot run while it is open for writing, so this process, whose children
// briefly inherit its files, does not open it.
func installScript(c *e2ekit.Cluster, program, text string) {
	c.WriteFile(program+".text", text)
	c.Must(exec.Command("install", program+".text", program).Run())
}

func TestRestartInPlaceDropsNothing(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	startEchoWorker(c, "w1")
	traffic, _ := c.Addresses()
	loads := startUnrepeatableLoad(t, traffic...)
	var sockets []*websocket.Conn
	var replaced []int
	for range 2 {
		for _, r := range c.Replicas {
			sockets = append(sockets, openEchoSocket(c, r))
			replaced = append(replaced, r.PID())
			c.Must(r.RestartInPlace())
			awaitRequests(loads)
		}
	}
	for _, load := range loads {
		load.Stop()
	}
	c.AwaitHealthy(0, 1, 2)
	for i, conn := range sockets {
		if err := echo(conn); err != nil {
			t.Errorf("WebSocket %d: %v", i, err)
		}
	}

	// The second processes have no tunnels left, and the first ones do not need them.
	for i, conn := range sockets[3:] {
		conn.Close()
		awaitExit(t, replaced[3+i])
	}
	e2ekit.AwaitCLI(t, c, "status", 0, fmt.Sprintf("The old process %d of lb1 stays for 1 request or tunnel.", replaced[0]))
	c.WantOutput("hold w1", 0)
	e2ekit.AwaitCLI(t, c, "drain w1 --idle 0s --timeout 1s", 1, "3 requests in flight")
	for _, conn := range sockets[:3] {
		c.Must(echo(conn))
		conn.Close()
	}
	c.WantOutput("drain w1 --idle 0s", 0, "drained")
	for _, pid := range replaced {
		awaitExit(t, pid)
	}
	c.WantOutput("events --since 1h", 0, "restart in place")
}

func TestStopAfterARestartEndsAllProcesses(t *testing.T) {
	t.Parallel()
	c, _, _ := e2ekit.StartStandalone(t)
	r := c.Replicas[0]
	startEchoWorker(c, "w1")
	first := r.PID()
	conn := openEchoSocket(c, r)
	c.Must(r.RestartInPlace())
	openEchoSocket(c, r)
	c.Must(r.RestartInPlace())

	// The first process writes the tunnel's line, so it must follow a rotation.
	c.Must(os.Rename(r.AccessLog, r.AccessLog+".1"))
	c.WantOutput("reload --logs", 0)
	e2ekit.WaitFor(t, e2ekit.Timeout, "all processes to reopen their logs", func() error {
		if n := len(c.LogLines(0, "logs reopened")); n < 3 {
			return fmt.Errorf("%d have", n)
		}
		return nil
	})
	c.StopReplica(0)
	awaitExit(t, first)
	if echo(conn) == nil {
		t.Error("the WebSocket is open")
	}
	if log, err := os.ReadFile(r.AccessLog); !strings.Contains(string(log), "/chat/socket") {
		t.Errorf("the access log has %q: %v", log, err)
	}
}

func TestReplacedProcessStaysForABoundedTime(t *testing.T) {
	t.Parallel()
	c, _, _ := e2ekit.StartStandalone(t, "replica.restart_drain_timeout=1s")
	r := c.Replicas[0]
	startEchoWorker(c, "w1")
	first := r.PID()
	openEchoSocket(c, r)
	c.Must(r.Process().Replace(func() (pid int, err error) {
		c.SignalReplica(syscall.SIGUSR2)
		e2ekit.WaitFor(t, e2ekit.Timeout, "the restart", func() error {
			lines := c.LogLines(0, "restarted")
			if len(lines) == 0 {
				return fmt.Errorf("the log ends with %s", r.Said(1))
			}
			pid = int(lines[0]["pid"].(float64))
			return nil
		})
		return pid, nil
	}))
	awaitExit(t, first)
	c.Must(echo(openEchoSocket(c, r)))
}

func TestFailedRestartKeepsTheReplica(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 3})
	c.ExpectedError = "restart failed"
	r := c.Replicas[0]
	program := filepath.Join(t.TempDir(), "quorate")
	c.Must(os.Symlink(c.Program, program))
	r.Command = func(cmd *exec.Cmd) { cmd.Args[0] = program }
	c.StartAll()
	startEchoWorker(c, "w1")
	pid := r.PID()
	conn := openEchoSocket(c, r)
	loads := startUnrepeatableLoad(t, r.Traffic)
	occupied, err := net.Listen("tcp", "127.0.0.1:0")
	c.Must(err)
	defer occupied.Close()

	valid, err := os.ReadFile(r.File)
	c.Must(err)

	for _, failure := range []struct{ program, section, cause string }{
		{program: "\x00not a program", cause: "cannot run the program"},
		{program: "#!/bin/sh\nexit 7", cause: "has ended (exit status 7)"},
		{program: preparedSuccessor + "kill -SEGV $$", cause: "has ended (signal: segmentation fault"},
		{section: "unknown_key: 1", cause: "unknown_key"},
		{section: "metrics: {address: '" + occupied.Addr().String() + "'}", cause: "address already in use"},
	} {
		c.Must(os.Remove(program))
		if failure.program != "" {
			installScript(c, program, failure.program)
		} else {
			c.Must(os.Symlink(c.Program, program))
			c.WriteFile(r.File, string(valid)+failure.section)
		}
		c.WantOutput("restart", 1, failure.cause, "keeps running")
		e2ekit.AwaitCLI(t, c, "status", 0, "3/3 voters", "has failed to restart")
		awaitRequests(loads)
	}

	c.WriteFile(r.File, strings.Replace(string(valid), r.Dir, r.Dir+"-new", 1))
	c.WantOutput("restart", 1, "does not have this replica's data")
	c.WriteFile(r.File, string(valid))

	// With this secret, neither process could return to the cluster.
	secret, err := os.ReadFile(c.Secret)
	c.Must(err)
	c.WriteFile(c.Secret, e2ekit.Run(t, "secret"))
	c.WantOutput("restart", 1, "cluster.secret_file", "keeps running")
	c.WriteFile(c.Secret, string(secret))

	// The replica still votes: there would be no quorum without it.
	c.KillReplica(1)
	e2ekit.AwaitCLI(t, c, "workers weight w1 50%", 0)
	c.Must(syscall.Kill(pid, 0))
	c.WriteFile(r.File, string(valid))
	c.Must(r.RestartInPlace())
	awaitRequests(loads)
	for _, load := range loads {
		load.Stop()
	}
	c.Must(echo(conn))
	conn.Close()
	awaitExit(t, pid)
}

func TestStopDuringARestartIsGraceful(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	r := c.Replicas[0]
	dir := t.TempDir()
	program, started := filepath.Join(dir, "quorate"), filepath.Join(dir, "started")
	r.Command = func(cmd *exec.Cmd) { cmd.Args[0] = program }
	c.StartAll()
	startEchoWorker(c, "w1")
	installScript(c, program, preparedSuccessor+"touch "+started+"; exec sleep 600")
	c.SignalReplica(syscall.SIGUSR2)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the handover", func() error {
		_, err := os.Stat(started)
		return err
	})
	c.Must(echo(openEchoSocket(c, r)))
	c.StopReplica(0)
	if len(c.LogLines(0, "stopped")) != 1 {
		t.Errorf("the log ends with %s", r.Said(1))
	}
}

func TestReplacedProcessObeysALaterHold(t *testing.T) {
	t.Parallel()
	c, _, _ := e2ekit.StartStandalone(t)
	r := c.Replicas[0]
	startEchoWorker(c, "w1")

	// The old process keeps a connection on which a request has begun.
	conn, err := net.Dial("tcp", r.Traffic)
	c.Must(err)
	defer conn.Close()
	fmt.Fprint(conn, "GET /chat/ HTTP/1.1\r\nHost: localhost\r\n")
	c.Must(echo(openEchoSocket(c, r))) // it was accepted later
	c.Must(r.RestartInPlace())
	c.WantOutput("hold w1", 0)
	c.WantOutput("drain w1 --idle 0s --timeout 1s", 1, "1 request in flight")
	fmt.Fprint(conn, "\r\n")
	if response, err := http.ReadResponse(bufio.NewReader(conn), nil); err != nil || response.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("got %+v and %v", response, err)
	}
}

func TestRestartWaitsForAWorkerThatIsExpectedBack(t *testing.T) {
	t.Parallel()
	c, _, _ := e2ekit.StartStandalone(t)
	r := c.Replicas[0]
	startEchoWorker(c, "w1")
	_, _, err := e2ekit.Get(r.Traffic, "/chat/", "") // only an application with users is expected back
	c.Must(err)
	e2ekit.MustSendMCMP(t, r.MCMP, "REMOVE-APP", "/*", "JVMRoute=w1")
	restarted := make(chan error, 1)
	go func() { restarted <- r.RestartInPlace() }()
	e2ekit.WaitFor(t, e2ekit.Timeout, "the new process", func() error {
		if len(c.LogLines(0, "starting")) < 2 {
			return fmt.Errorf("the log ends with %s", r.Said(1))
		}
		return nil
	})
	status := make(chan int, 1)
	go func() {
		got, _, _ := e2ekit.Get(r.Traffic, "/chat/", "")
		status <- got
	}()
	e2ekit.AwaitCLI(t, c, "requests --in-flight", 0, "/chat/")
	startEchoWorker(c, "w1")
	if got := <-status; got != http.StatusOK {
		t.Errorf("the waiting request got %d", got)
	}
	c.Must(<-restarted)
}

func TestSuccessorThatFindsNoLeaderIsAbandoned(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.ExpectedError = "is not ready after"
	r := c.Replicas[0]
	startEchoWorker(c, "w1")
	text, err := os.ReadFile(r.File)
	c.Must(err)
	c.WriteFile(c.Secret+"-other", e2ekit.Run(t, "secret"))
	c.WriteFile(r.File, strings.Replace(string(text), c.Secret, c.Secret+"-other", 1))
	load := loadgen.Start(t, loadgen.Config{Targets: []string{r.Traffic}, Clients: 2, Rate: 20, Visit: loadgen.Get("/chat/")})
	c.WantOutput("restart", 1, "no leader", "keeps running")
	c.AwaitHealthy(0, 1, 2)
	load.Stop()
}
