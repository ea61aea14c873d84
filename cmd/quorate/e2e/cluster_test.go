package e2e

// A thin layer over internal/app/localcluster: what fails there fails the test here.
//
//	c := startCluster(t)               three replicas, formed, healthy
//	c := prepare(t, clusterConfig{...})   files and addresses only; then c.start(i)
//	c.start(i)  c.kill(i)  c.stop(i)   serve, SIGKILL, SIGTERM; kill and stop wait for the end
//	c.add("lb4")                       a further replica, told only join and secret; its index
//	c.waitHealthy(i...)                these all see a leader, all voters and no problem
//	c.leader()  c.follower()           indexes, as the replicas that run agree on it
//	c.status(i) c.workers(i)           the admin listener's answers
//	c.info(i)   c.metric(i, name)      MCMP INFO; the sum of a metric's samples
//	c.logLines(i, msg)                 log lines with this message, decoded
//	c.quorate(i, "status")             a command of the program, asked of replica i
//	c.worker("w1", "/shop", "/api")    a worker that all replicas use
//
// Indexes count from 0, names from lb1. What runs at the end of the test is killed. A log
// with an ERROR, a panic or a race fails the test; a failed test shows the end of every log.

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

// patience bounds what must happen but has no limit of its own: a loaded machine is slow.
const patience = 60 * time.Second

type (
	clusterConfig = localcluster.Config // default: three replicas of the program of main_test.go
	replica       = localcluster.Replica
	worker        = localcluster.Worker
	workerConfig  = localcluster.WorkerConfig
	visitor       = localcluster.User
	users         = localcluster.Users
	usersConfig   = localcluster.UsersConfig
	seen          = localcluster.Seen
	answer        = localcluster.Answer
)

// cluster is a cluster of child processes, mostly three.
type cluster struct {
	*localcluster.Cluster
	t        testing.TB
	expected string // message of an ERROR that the test provokes
}

// patient is a context for what may take as long as patience lasts.
func patient() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), patience)
}

// startCluster returns three healthy replicas.
func startCluster(t testing.TB) *cluster {
	t.Helper()
	c := prepare(t, clusterConfig{})
	c.startAll()
	return c
}

// prepare writes the files of replicas that form one cluster. A single one gets no cluster
// at all.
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

// add prepares and starts a replica that is told where the others are, and the secret.
func (c *cluster) add(name string) int {
	c.t.Helper()
	r, err := c.Add(name)
	c.must(err)
	c.must(r.Start())
	return len(c.Replicas) - 1
}

// configure writes r's file. section is further lines of its section cluster.
func (c *cluster) configure(r *replica, section string) {
	c.t.Helper()
	c.must(c.Configure(r, section))
}

func (c *cluster) write(file, text string) {
	c.t.Helper()
	c.must(os.WriteFile(file, []byte(text), 0o600))
}

// startAll starts every replica and waits until all are healthy.
func (c *cluster) startAll() {
	c.t.Helper()
	ctx, cancel := patient()
	defer cancel()
	c.must(c.Start(ctx))
}

// start starts replica i; it does not wait for anything.
func (c *cluster) start(i int) {
	c.t.Helper()
	c.must(c.Replicas[i].Start())
}

// kill is kill -9.
func (c *cluster) kill(i int) {
	c.t.Helper()
	c.must(c.Replicas[i].Kill())
}

// stop is SIGTERM and the wait for the end, which must be orderly.
func (c *cluster) stop(i int) {
	c.t.Helper()
	c.must(c.Replicas[i].Stop(patience))
}

// end kills what runs. No replica may have had an error that a person must act on, a panic
// or a race. When the test failed it shows what they had to say.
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

// waitHealthy returns when each of these replicas is ready and sees nothing wrong.
func (c *cluster) waitHealthy(replicas ...int) {
	c.t.Helper()
	ctx, cancel := patient()
	defer cancel()
	for _, i := range replicas {
		c.must(c.WaitHealthy(ctx, c.Replicas[i]))
	}
}

// leader is the index of the replica that all running ones call leader.
func (c *cluster) leader() int {
	c.t.Helper()
	ctx, cancel := patient()
	defer cancel()
	leads, err := c.Leader(ctx)
	c.must(err)
	return slices.Index(c.Replicas, leads)
}

// follower is a running replica that does not lead.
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

// ask is status for those who expect an error.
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

// workerAt is one worker as replica i sees it, nil if it knows none of that name.
func (c *cluster) workerAt(i int, name string) *admin.Worker {
	c.t.Helper()
	w, err := c.Replicas[i].Worker(context.Background(), name)
	c.must(err)
	return w
}

// info is replica i's answer to MCMP INFO.
func (c *cluster) info(i int) string {
	c.t.Helper()
	return mustSend(c.t, c.Replicas[i].MCMP, "INFO", "/", "").Body
}

// metric is the sum of a metric's samples whose labels hold all of having; 0 without any.
func (c *cluster) metric(i int, name string, having ...string) float64 {
	c.t.Helper()
	sum, err := c.Replicas[i].Metric(context.Background(), name, having...)
	c.must(err)
	return sum
}

// logLines are replica i's log lines with this message, from all its starts.
func (c *cluster) logLines(i int, msg string) []map[string]any {
	c.t.Helper()
	lines, err := c.Replicas[i].LogLines(msg)
	c.must(err)
	return lines
}

func (c *cluster) lastLine(i int) string { return c.Replicas[i].Said(1) }

// ready returns nil if replica i says that it is ready, else its reasons.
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

// quorate runs a command that asks replica i.
func (c *cluster) quorate(i int, args ...string) (code int, stdout, stderr string) {
	c.t.Helper()
	code, stdout, stderr, err := c.Replicas[i].Run(args...)
	c.must(err)
	return code, stdout, stderr
}

// worker starts one that is registered with all replicas, and waits until those that run
// use it.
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

// waitUp returns when all running replicas send new sessions to these workers.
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

// allSay says whether all running replicas see a worker in a status.
func (c *cluster) allSay(worker, status string) error {
	for _, r := range c.Running() {
		if w, err := r.Worker(context.Background(), worker); err != nil || w == nil || w.Status != status {
			return fmt.Errorf("%s says %+v, %v", r.Name, w, err)
		}
	}
	return nil
}

// newWorker serves, and has told nobody yet. Its period is a second if conf has none.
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

// startUsers sends requests until End, or the end of the test.
func startUsers(t testing.TB, c usersConfig) *users {
	u := localcluster.StartUsers(c)
	t.Cleanup(func() { u.End() })
	return u
}

// waitRequests returns when the users have made n requests.
func waitRequests(t testing.TB, u *users, n int) {
	t.Helper()
	waitFor(t, patience, "requests", func() error {
		if got := u.SoFar(); got < n {
			return fmt.Errorf("%d of %d", got, n)
		}
		return nil
	})
}

// get is one GET on its own connection; the worker is that of the header X-Worker.
func get(addr, path, cookie string) (status int, worker string, err error) {
	return localcluster.Get(addr, path, cookie)
}

// send sends one MCMP message; target is "/" or "/*". A connection that cannot be had ends
// the test.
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

// mustSend is send for a message that must be answered 200.
func mustSend(t testing.TB, addr, command, target, body string) answer {
	t.Helper()
	a := send(t, addr, command, target, body)
	if a.Status != http.StatusOK {
		t.Fatalf("%s %s %s: %v", command, target, body, a)
	}
	return a
}

// waitFor asks until check returns nil.
func waitFor(t testing.TB, limit time.Duration, what string, check func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	if err := localcluster.Wait(ctx, what, check); err != nil {
		t.Fatal(err)
	}
}

// reserve is a loopback address that nobody uses.
func reserve(t testing.TB) string {
	t.Helper()
	addr, err := localcluster.FreeAddress(0)
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

// cycle is one status period of a worker that is not registered all the time.
func cycle(w *worker) error {
	ctx, cancel := patient()
	defer cancel()
	return w.Cycle(ctx)
}
