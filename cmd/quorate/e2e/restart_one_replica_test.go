//go:build e2e && unix

package e2e

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/standin"
	"github.com/quorate/quorate/test/testenv"
)

// The tests in this file show that the processes of a replica act as one after a restart in place.

// startWithTCP starts a single replica with a TCP listener for the balancer db, and returns a function that
// connects to its worker. shared has further shared settings, each followed by a comma.
func startWithTCP(t *testing.T, shared string, set ...string) (*e2ekit.Cluster, func() (*standin.TCPClient, error)) {
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, TCP: []string{"db"}, Set: set})
	worker, err := standin.StartTCPWorker("db1", func(string) {})
	c.Must(err)
	t.Cleanup(worker.Kill)
	c.StartAll()
	e2ekit.AwaitCLI(t, c, "config apply "+c.WriteShared("%s workers: [{name: db1, url: %q, balancer: db}]", shared, worker.URL()), 0)
	c.AwaitWorkersUp("db1")
	return c, func() (*standin.TCPClient, error) {
		conn, err := standin.DialTCP(c.Replicas[0].TCP["db"], e2ekit.Timeout)
		if err == nil {
			t.Cleanup(conn.Close)
		}
		return conn, err
	}
}

func awaitMetric(c *e2ekit.Cluster, want int, name string, having ...string) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, fmt.Sprint(name, having), func() error {
		if got := c.Metric(0, name, having...); got != float64(want) {
			return fmt.Errorf("it is %v, want %d", got, want)
		}
		return nil
	})
}

func awaitOldProcesses(c *e2ekit.Cluster, want ...api.OldProcess) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "the old processes", func() error {
		if got := c.Status(0).Replica.OldProcesses; !slices.Equal(got, want) {
			return fmt.Errorf("they are %+v, want %+v", got, want)
		}
		return nil
	})
}

// A peakCounter is an application that records the most requests that it has had at the same time.
type peakCounter struct {
	mu            sync.Mutex
	running, peak int
}

func (p *peakCounter) add(n int) (peak int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running += n
	p.peak = max(p.peak, p.running)
	return p.peak
}

func (p *peakCounter) ServeHTTP(http.ResponseWriter, *http.Request) {
	p.add(1)
	time.Sleep(20 * time.Millisecond)
	p.add(-1)
}

func TestRestartsUnderLoadKeepLimitsAndCounts(t *testing.T) {
	t.Parallel()
	const maxRequests, maxConnections = 4, 3
	restarts := testenv.IfShort(4, 20)
	c, dial := startWithTCP(t, fmt.Sprintf("applications: [{context: /shop, concurrency: {total: %d, new_session_timeout: 30s}}],", maxRequests),
		fmt.Sprint("traffic.limits.tcp_connections=", maxConnections))
	r, application := c.Replicas[0], new(peakCounter)
	worker := httptest.NewServer(application)
	t.Cleanup(worker.Close)
	c.RegisterWorker("w1", worker.Listener.Addr().(*net.TCPAddr).Port, "/shop")
	c.AwaitWorkersUp("w1")

	// The first clients keep the queue full. The others are idle most of the time, so they reach old processes late.
	var loads []*loadgen.Load
	for _, cfg := range []loadgen.Config{{Clients: 6}, {Clients: 6, Fresh: true}, {Clients: 20, Rate: 20}} {
		cfg.Targets = []string{r.Traffic}
		cfg.Visit = loadgen.Browse(loadgen.Request{Method: http.MethodPost, Path: "/shop/"})
		loads = append(loads, loadgen.Start(t, cfg))
	}
	var connections []*standin.TCPClient
	var staying []api.OldProcess
	var leaving []int
	for i := range restarts {
		conn, err := dial()
		if (err == nil) != (i < maxConnections) {
			t.Fatalf("TCP connection %d: %v", i+1, err)
		} else if err == nil {
			connections = append(connections, conn)
			staying = append(staying, api.OldProcess{PID: r.PID(), Requests: 1, Connections: 1})
		} else {
			leaving = append(leaving, r.PID())
		}
		loads[0].WaitRequests(20)
		c.Must(r.RestartInPlace())
	}
	var requests loadgen.Records
	for _, load := range loads {
		requests = append(requests, load.Stop()...)
	}
	if peak := application.add(0); peak != maxRequests {
		t.Errorf("the application has had %d requests at the same time, want %d", peak, maxRequests)
	}
	for _, pid := range leaving {
		awaitExit(t, pid)
	}
	awaitOldProcesses(c, staying...)
	awaitMetric(c, maxConnections, "quorate_client_connections", r.TCP["db"])

	// A signal to one process concerns no other.
	c.Must(syscall.Kill(staying[1].PID, syscall.SIGTERM))
	connections[1].Close()
	awaitExit(t, staying[1].PID)
	for _, conn := range []*standin.TCPClient{connections[0], connections[2]} {
		c.Must(conn.Echo([]byte("x")))
		conn.Close()
	}
	awaitOldProcesses(c)
	awaitMetric(c, 0, "quorate_client_connections", r.TCP["db"])
	awaitMetric(c, maxConnections, "quorate_tcp_connections_total", "forwarded")
	awaitMetric(c, restarts-maxConnections, "quorate_tcp_connections_total", "over_limit")
	awaitMetric(c, len(requests), "quorate_http_requests_total")
	t.Logf("%d restarts, at most %d requests at the same time, %s", restarts, application.add(0), requests)
}

func TestLastReplicaServesUntilItsOldProcessHasEnded(t *testing.T) {
	t.Parallel()
	c, dial := startWithTCP(t, "", "replica.drain_timeout=10m")
	r := c.Replicas[0]
	before, err := dial()
	c.Must(err)
	c.Must(r.RestartInPlace())
	c.SignalReplica(syscall.SIGTERM)
	for range 100 {
		conn, err := dial()
		c.Must(err)
		conn.Close()
		time.Sleep(20 * time.Millisecond) // a closing listener accepts only while clients arrive without a pause
	}
	c.Must(before.Echo([]byte("x")))
	before.Close()
	awaitExit(t, r.PID())
}

func TestSignalsToAReplacedProcessReachItsSuccessor(t *testing.T) {
	t.Parallel()
	c, dial := startWithTCP(t, "")
	r := c.Replicas[0]
	_, err := dial()
	c.Must(err)
	old := r.PID()
	c.Must(r.RestartInPlace())
	c.Must(os.Rename(r.AccessLog, r.AccessLog+".1"))
	c.Must(syscall.Kill(old, syscall.SIGHUP))
	c.Must(syscall.Kill(old, syscall.SIGUSR1))
	e2ekit.WaitFor(t, e2ekit.Timeout, "a reload, and both processes to reopen their logs", func() error {
		if len(c.LogLines(0, "configuration reloaded")) != 1 || len(c.LogLines(0, "logs reopened")) != 2 {
			return fmt.Errorf("the log ends with %s", r.Said(3))
		}
		return nil
	})
	c.KillReplica(0)
}

func TestRestartReportsItsResultAfterAChangeOfTheAdminPort(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	c.StartAll()
	r, address := c.Replicas[0], e2ekit.FreeAddress(t)
	text, err := os.ReadFile(r.File)
	c.Must(err)
	c.WriteFile(r.File, strings.Replace(string(text), r.Admin, address, 1))
	c.Must(r.RestartInPlace())
	r.Admin = address

	text, err = os.ReadFile(r.File)
	c.Must(err)
	c.WriteFile(r.File, string(text)+"shared: {no_context_status: 410}\n")
	c.Must(r.Process().Replace(func() (pid int, err error) {
		code, out, _ := c.RunCLI(0, "restart")
		if code != 3 || !strings.Contains(out, "Not applied: shared.no_context_status") {
			t.Errorf("exit code %d: %s", code, out)
		}
		_, err = fmt.Sscanf(out, "Restarted: process %d", &pid)
		return pid, err
	}))
}

func TestReloadByProcessIDNeedsNoToken(t *testing.T) {
	testenv.SkipUnlessLinux(t, "the reload socket")
	t.Parallel()
	tokens := filepath.Join(t.TempDir(), "tokens")
	cert, key := e2ekit.WriteCertificate(t, "localhost")
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{"admin.tokens_file=" + tokens, "admin.tls.cert_file=" + cert, "admin.tls.key_file=" + key}})
	c.ExpectedError = "configuration not reloaded"
	c.WriteFile(tokens, e2ekit.Run(t, "tokens", "generate", "root", "--role", "admin", "--out", tokens+".secret"))
	r := c.Replicas[0]
	manager := e2ekit.NewServiceManager(t, filepath.Join(t.TempDir(), "notify"))
	r.Command = func(cmd *exec.Cmd) { cmd.Env = append(os.Environ(), "NOTIFY_SOCKET="+manager.NotifySocket) }
	c.Must(r.Start())
	manager.WaitNotification("READY=1")
	valid, err := os.ReadFile(r.File)
	c.Must(err)
	for section, want := range map[string]struct {
		code int
		text string
	}{
		"":                                 {0, "Configuration reloaded."},
		"shared: {no_context_status: 410}": {3, "Not applied: shared.no_context_status"},
		"unknown_key: 1":                   {1, "unknown_key"},
	} {
		c.WriteFile(r.File, string(valid)+section)
		e2ekit.WaitFor(t, e2ekit.Timeout, "the result for "+section, func() error {
			cmd := exec.Command(c.Program, "reload", "--pid", fmt.Sprint(r.PID()))
			if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != want.code || !strings.Contains(string(out), want.text) {
				return fmt.Errorf("%s: %s", cmd.ProcessState, out)
			}
			return nil
		})
	}
}

func TestReloadByProcessIDFallsBackToTheSignal(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	c.StartAll()
	e2ekit.RunWithExitCode(t, 1, "reload", "--pid", fmt.Sprint(c.Replicas[0].PID()))
	e2ekit.WaitFor(t, e2ekit.Timeout, "the reload", func() error {
		if len(c.LogLines(0, "configuration reloaded")) != 1 {
			return fmt.Errorf("the log ends with %s", c.LastLogLine(0))
		}
		return nil
	})
}
