package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/app/localcluster"
)

// Timeout bounds every wait that has no limit of its own. It is generous, because a busy host is
// slow.
const patience = 60 * time.Second

type (
	clusterConfig = localcluster.Config
	replica       = localcluster.Replica
	worker        = localcluster.Worker
	workerConfig  = localcluster.WorkerConfig
	visitor       = localcluster.User
	users         = localcluster.Users
	usersConfig   = localcluster.UsersConfig
	seen          = localcluster.Seen
	answer        = localcluster.Answer
)

// Cluster is a cluster of replica processes. It wraps localcluster.Cluster and turns its errors
// into test failures. Replicas are addressed by index, starting at 0, and named from lb1.
//
// Replicas that are still running when the test ends are killed. An ERROR line, a panic or a data
// race in any log fails the test, and a failed test prints the end of every log.
type cluster struct {
	*localcluster.Cluster
	t        testing.TB
	expected string // text of an ERROR log line that the test provokes on purpose
}

// TimeoutContext returns a context that expires after Timeout.
func patient() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), patience)
}

// StartCluster starts three replicas and waits until they are healthy.
func startCluster(t testing.TB) *cluster {
	t.Helper()
	c := prepare(t, clusterConfig{})
	c.startAll()
	return c
}

// NewCluster writes the configuration files of a cluster without starting it. The defaults are
// three replicas and Binary. A single replica runs standalone.
func prepare(t testing.TB, conf clusterConfig) *cluster {
	t.Helper()
	if conf.Replicas == 0 {
		conf.Replicas = 3
	}
	if conf.Program == "" {
		conf.Program = binary
	}
	conf.Dir = t.TempDir()
	inner, err := localcluster.New(conf)
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{Cluster: inner, t: t}
	t.Cleanup(c.end)
	return c
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// AddReplica starts a further replica that is given only the join addresses and the secret, and
// returns its index.
func (c *cluster) add(name string) int {
	c.t.Helper()
	r, err := c.Add(name)
	c.must(err)
	c.must(r.Start())
	return len(c.Replicas) - 1
}

// WriteConfig writes r's configuration file. section holds additional lines for the cluster
// section.
func (c *cluster) configure(r *replica, section string) {
	c.t.Helper()
	c.must(c.Configure(r, section))
}

func (c *cluster) write(file, text string) {
	c.t.Helper()
	c.must(os.WriteFile(file, []byte(text), 0o600))
}

// StartAll starts every replica and waits until all are healthy.
func (c *cluster) startAll() {
	c.t.Helper()
	ctx, cancel := patient()
	defer cancel()
	c.must(c.Start(ctx))
}

// StartReplica starts replica i without waiting for it.
func (c *cluster) start(i int) {
	c.t.Helper()
	c.must(c.Replicas[i].Start())
}

// KillReplica sends SIGKILL to replica i and waits for it to exit.
func (c *cluster) kill(i int) {
	c.t.Helper()
	c.must(c.Replicas[i].Kill())
}

// StopReplica sends SIGTERM to replica i and waits for a graceful shutdown.
func (c *cluster) stop(i int) {
	c.t.Helper()
	c.must(c.Replicas[i].Stop(patience))
}

// cleanup kills the running replicas and fails the test if any logged an unexpected error, a panic
// or a data race. If the test has failed, it prints the end of each log.
func (c *cluster) end() {
	if err := c.Close(); err != nil {
		c.t.Error(err)
	}
	for _, r := range c.Replicas {
		lines, err := r.Errors()
		if err != nil {
			c.t.Error(err)
		}
		for _, line := range lines {
			if c.expected == "" || !strings.Contains(line, c.expected) {
				c.t.Errorf("%s: %s", r.Name, line)
			}
		}
	}
	if c.t.Failed() {
		for _, r := range c.Replicas {
			c.t.Logf("the end of %s's log:\n%s", r.Name, r.Said(15))
		}
	}
}

// AwaitHealthy waits until each of the given replicas is ready and reports no problem.
func (c *cluster) waitHealthy(replicas ...int) {
	c.t.Helper()
	ctx, cancel := patient()
	defer cancel()
	for _, i := range replicas {
		c.must(c.WaitHealthy(ctx, c.Replicas[i]))
	}
}

// LeaderIndex waits until all running replicas agree on a leader, and returns its index.
func (c *cluster) leader() int {
	c.t.Helper()
	ctx, cancel := patient()
	defer cancel()
	leads, err := c.Leader(ctx)
	c.must(err)
	return slices.Index(c.Replicas, leads)
}

// FollowerIndex returns the index of a running replica that is not the leader.
func (c *cluster) follower() int {
	c.t.Helper()
	leads := c.leader()
	for i, r := range c.Replicas {
		if i != leads && r.Running() {
			return i
		}
	}
	c.t.Fatal("no follower runs")
	return -1
}

func (c *cluster) named(name string) int { return slices.Index(c.Replicas, c.Named(name)) }

// TryStatus is like Status but returns an error instead of failing the test.
func (c *cluster) ask(i int) (*admin.Status, error) {
	return c.Replicas[i].Status(context.Background())
}

func (c *cluster) status(i int) *admin.Status {
	c.t.Helper()
	s, err := c.ask(i)
	c.must(err)
	return s
}

func (c *cluster) workers(i int) []admin.Worker {
	c.t.Helper()
	all, err := c.Replicas[i].Workers(context.Background())
	c.must(err)
	return all
}

// WorkerAt returns replica i's view of the named worker, or nil if the worker is unknown there.
func (c *cluster) workerAt(i int, name string) *admin.Worker {
	c.t.Helper()
	w, err := c.Replicas[i].Worker(context.Background(), name)
	c.must(err)
	return w
}

// Info returns replica i's reply to the MCMP INFO message.
func (c *cluster) info(i int) string {
	c.t.Helper()
	return mustSend(c.t, c.Replicas[i].MCMP, "INFO", "/", "").Body
}

// Metric returns the sum of the metric's samples whose labels contain all strings in having, or 0
// if there are none.
func (c *cluster) metric(i int, name string, having ...string) float64 {
	c.t.Helper()
	sum, err := c.Replicas[i].Metric(context.Background(), name, having...)
	c.must(err)
	return sum
}

// LogLines returns the decoded log lines of replica i with the given message, including those from
// earlier runs.
func (c *cluster) logLines(i int, msg string) []map[string]any {
	c.t.Helper()
	lines, err := c.Replicas[i].LogLines(msg)
	c.must(err)
	return lines
}

func (c *cluster) lastLine(i int) string { return c.Replicas[i].Said(1) }

// CheckReady returns nil if replica i reports that it is ready, and otherwise an error with the
// reasons.
func (c *cluster) ready(i int) error {
	r, err := http.Get("http://" + c.Replicas[i].Admin + "/health/ready")
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if r.StatusCode != 200 {
		why, _ := io.ReadAll(r.Body)
		return fmt.Errorf("%s: %s: %s", c.Replicas[i].Name, r.Status, why)
	}
	return nil
}

// RunCLI runs a quorate command against replica i.
func (c *cluster) quorate(i int, args ...string) (code int, stdout, stderr string) {
	c.t.Helper()
	code, stdout, stderr, err := c.Replicas[i].Run(args...)
	c.must(err)
	return code, stdout, stderr
}

// StartWorker starts a worker that registers with all replicas, and waits until the running
// replicas route to it.
func (c *cluster) worker(name string, contexts ...string) *worker {
	c.t.Helper()
	conf := workerConfig{Name: name, Contexts: contexts}
	for _, r := range c.Replicas {
		conf.Balancers = append(conf.Balancers, r.MCMP)
	}
	w := newWorker(c.t, conf)
	w.Register()
	c.waitUp(name)
	return w
}

// AwaitWorkersUp waits until all running replicas route new sessions to the named workers.
func (c *cluster) waitUp(names ...string) {
	c.t.Helper()
	for _, r := range c.Running() {
		for _, name := range names {
			waitFor(c.t, patience, r.Name+" to use "+name, func() error {
				w, err := r.Worker(context.Background(), name)
				switch {
				case err != nil:
					c.t.Fatal(err)
				case w == nil:
					return errors.New("unknown")
				case w.Status != "up":
					return fmt.Errorf("%s: %s", w.Status, w.Why)
				}
				return nil
			})
		}
	}
}

// CheckWorkerStatus returns an error unless all running replicas report the given status for
// worker.
func (c *cluster) allSay(worker, status string) error {
	for _, r := range c.Running() {
		if w, err := r.Worker(context.Background(), worker); err != nil || w == nil || w.Status != status {
			return fmt.Errorf("%s says %+v, %v", r.Name, w, err)
		}
	}
	return nil
}

// NewWorker starts a worker without registering it. The status period defaults to one second.
func newWorker(t testing.TB, conf workerConfig) *worker {
	t.Helper()
	if conf.Period == 0 {
		conf.Period = time.Second
	}
	w, err := localcluster.NewWorker(conf)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.Kill)
	return w
}

// StartClients sends requests until End is called or the test ends.
func startUsers(t testing.TB, c usersConfig) *users {
	u := localcluster.StartUsers(c)
	t.Cleanup(func() { u.End() })
	return u
}

// WaitRequests waits until the clients have sent n requests in total.
func waitRequests(t testing.TB, u *users, n int) {
	t.Helper()
	waitFor(t, patience, "requests", func() error {
		if got := u.SoFar(); got < n {
			return fmt.Errorf("%d of %d", got, n)
		}
		return nil
	})
}

// Get sends a GET request on a new connection. worker is the value of the X-Worker response header.
func get(addr, path, cookie string) (status int, worker string, err error) {
	return localcluster.Get(addr, path, cookie)
}

// SendMCMP sends one MCMP message, whose target is "/" or "/*". A network error fails the test.
func send(t testing.TB, addr, command, target, body string) answer {
	t.Helper()
	a, err := trySend(addr, command, target, body)
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	return a
}

func trySend(addr, command, target, body string) (answer, error) {
	return localcluster.Send(context.Background(), addr, command, target, body)
}

// MustSendMCMP is like SendMCMP but also fails the test unless the reply has status 200.
func mustSend(t testing.TB, addr, command, target, body string) answer {
	t.Helper()
	a := send(t, addr, command, target, body)
	if a.Status != http.StatusOK {
		t.Fatalf("%s %s %s: %v", command, target, body, a)
	}
	return a
}

// WaitFor polls check until it returns nil. After limit, it fails the test with check's last error.
func waitFor(t testing.TB, limit time.Duration, what string, check func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	if err := localcluster.Wait(ctx, what, check); err != nil {
		t.Fatal(err)
	}
}

// FreeAddress returns an unused loopback address.
func reserve(t testing.TB) string {
	t.Helper()
	addr, err := localcluster.FreeAddress(0)
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

// runStatusCycle runs one status period of a worker that does not register in the background.
func cycle(w *worker) error {
	ctx, cancel := patient()
	defer cancel()
	return w.Cycle(ctx)
}
