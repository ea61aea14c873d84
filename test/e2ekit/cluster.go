package e2ekit

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/testcert"
)

// Cluster is a cluster of replica processes. It wraps localcluster.Cluster and turns its errors
// into test failures. Replicas are addressed by index, starting at 0, and named from lb1.
//
// Replicas that are still running when the test ends are killed. An ERROR line, a panic or a data
// race in any log fails the test, and a failed test prints the end of every log.
type Cluster struct {
	*localcluster.Cluster
	T             testing.TB
	ExpectedError string // text of an ERROR log line that the test provokes on purpose; it never excuses a panic
}

// StartCluster starts three replicas and waits until they are healthy.
func StartCluster(t testing.TB) *Cluster {
	t.Helper()
	c := NewCluster(t, localcluster.Config{})
	c.StartAll()
	return c
}

// NewCluster writes the configuration files of a cluster without starting it. The defaults are
// three replicas and Binary. A single replica runs standalone.
func NewCluster(t testing.TB, conf localcluster.Config) *Cluster {
	t.Helper()
	conf.Replicas = cmp.Or(conf.Replicas, 3)
	conf.Program = cmp.Or(conf.Program, Binary)
	conf.Dir = t.TempDir()
	inner, err := localcluster.New(conf)
	if err != nil {
		t.Fatal(err)
	}
	c := &Cluster{Cluster: inner, T: t}
	t.Cleanup(c.cleanup)
	return c
}

// Must fails the test if err is not nil.
func (c *Cluster) Must(err error) {
	c.T.Helper()
	if err != nil {
		c.T.Fatal(err)
	}
}

// AddReplica starts a further replica that is given only the join addresses and the secret, and
// returns its index.
func (c *Cluster) AddReplica(name string) int {
	c.T.Helper()
	r, err := c.Add(name)
	c.Must(err)
	c.Must(r.Start())
	return len(c.Replicas) - 1
}

// WriteConfig writes r's configuration file. The section argument holds additional YAML lines for
// the cluster section.
func (c *Cluster) WriteConfig(r *localcluster.Replica, section string) {
	c.T.Helper()
	c.Must(c.Configure(r, section))
}

// WriteFile writes text to file.
func (c *Cluster) WriteFile(file, text string) {
	c.T.Helper()
	c.Must(os.WriteFile(file, []byte(text), 0o600))
}

// StartAll starts every replica and waits until all are healthy.
func (c *Cluster) StartAll() {
	c.T.Helper()
	ctx, cancel := TimeoutContext()
	defer cancel()
	c.Must(c.Start(ctx))
}

// StartReplica starts replica i without waiting for it.
func (c *Cluster) StartReplica(i int) {
	c.T.Helper()
	c.Must(c.Replicas[i].Start())
}

// KillReplica sends SIGKILL to replica i and waits for it to exit.
func (c *Cluster) KillReplica(i int) {
	c.T.Helper()
	c.Must(c.Replicas[i].Kill())
}

// StopReplica sends SIGTERM to replica i and waits for a graceful shutdown.
func (c *Cluster) StopReplica(i int) {
	c.T.Helper()
	c.Must(c.Replicas[i].Stop(Timeout))
}

// cleanup kills the running replicas and fails the test if any logged an unexpected error, a panic
// or a data race. If the test has failed, it prints the end of each log.
func (c *Cluster) cleanup() {
	if err := c.Close(); err != nil {
		c.T.Error(err)
	}
	for _, r := range c.Replicas {
		lines, err := r.Errors()
		if err != nil {
			c.T.Error(err)
		}
		for _, line := range lines {
			if isPanic(line) || c.ExpectedError == "" || !strings.Contains(line, c.ExpectedError) {
				c.T.Errorf("%s: %s", r.Name, line)
			}
		}
	}
	if c.T.Failed() {
		for _, r := range c.Replicas {
			c.T.Logf("the end of %s's log:\n%s", r.Name, r.Said(15))
		}
	}
}

// AwaitHealthy waits until each of the given replicas is ready and reports no problem.
func (c *Cluster) AwaitHealthy(replicas ...int) {
	c.T.Helper()
	ctx, cancel := TimeoutContext()
	defer cancel()
	for _, i := range replicas {
		c.Must(c.WaitHealthy(ctx, c.Replicas[i]))
	}
}

// LeaderIndex waits until all running replicas agree on a leader, and returns its index.
func (c *Cluster) LeaderIndex() int {
	c.T.Helper()
	ctx, cancel := TimeoutContext()
	defer cancel()
	leads, err := c.Leader(ctx)
	c.Must(err)
	return slices.Index(c.Replicas, leads)
}

// FollowerIndex returns the index of a running replica that is not the leader.
func (c *Cluster) FollowerIndex() int {
	c.T.Helper()
	leads := c.LeaderIndex()
	for i, r := range c.Replicas {
		if i != leads && r.Running() {
			return i
		}
	}
	c.T.Fatal("no follower runs")
	return -1
}

// IndexOf returns the index of the named replica.
func (c *Cluster) IndexOf(name string) int { return slices.Index(c.Replicas, c.Named(name)) }

// TryStatus is like Status but returns an error instead of failing the test.
func (c *Cluster) TryStatus(i int) (*api.Status, error) {
	return c.Replicas[i].Status(context.Background())
}

// Status returns replica i's status from the admin API.
func (c *Cluster) Status(i int) *api.Status {
	c.T.Helper()
	s, err := c.TryStatus(i)
	c.Must(err)
	return s
}

// Workers returns replica i's worker list from the admin API.
func (c *Cluster) Workers(i int) []api.Worker {
	c.T.Helper()
	all, err := c.Replicas[i].Workers(context.Background())
	c.Must(err)
	return all
}

// WorkerAt returns replica i's view of the named worker, or nil if the worker is unknown there.
func (c *Cluster) WorkerAt(i int, name string) *api.Worker {
	c.T.Helper()
	w, err := c.Replicas[i].Worker(context.Background(), name)
	c.Must(err)
	return w
}

// Info returns replica i's reply to the MCMP INFO message.
func (c *Cluster) Info(i int) string {
	c.T.Helper()
	return MustSendMCMP(c.T, c.Replicas[i].MCMP, "INFO", "/", "").Body
}

// Metric returns the sum of the named metric's samples at replica i. Only samples whose labels
// contain all the given strings are included; if there are none, the result is 0.
func (c *Cluster) Metric(i int, name string, having ...string) float64 {
	c.T.Helper()
	sum, err := c.Replicas[i].Metric(context.Background(), name, having...)
	c.Must(err)
	return sum
}

// LogLines returns the decoded log lines of replica i with the given message, including those from
// earlier runs.
func (c *Cluster) LogLines(i int, msg string) []map[string]any {
	c.T.Helper()
	lines, err := c.Replicas[i].LogLines(msg)
	c.Must(err)
	return lines
}

// LastLogLine returns the last line of replica i's log.
func (c *Cluster) LastLogLine(i int) string { return c.Replicas[i].Said(1) }

// CheckReady returns nil if replica i reports that it is ready, and otherwise an error with the
// reasons.
func (c *Cluster) CheckReady(i int) error {
	r, err := http.Get("http://" + c.Replicas[i].Admin + api.CheckReady.Path)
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
func (c *Cluster) RunCLI(i int, args ...string) (code int, stdout, stderr string) {
	c.T.Helper()
	code, stdout, stderr, err := c.Replicas[i].Run(args...)
	c.Must(err)
	return code, stdout, stderr
}

// FreeAddress returns an unused loopback address.
func FreeAddress(t testing.TB) string {
	t.Helper()
	addr, err := localcluster.FreeAddress(0)
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

// Addresses returns the traffic and MCMP addresses of all replicas.
func (c *Cluster) Addresses() (traffic, mcmp []string) {
	for _, r := range c.Replicas {
		traffic, mcmp = append(traffic, r.Traffic), append(mcmp, r.MCMP)
	}
	return traffic, mcmp
}

// StartStandalone starts a standalone replica with the access log, metrics and an additional TLS
// listener. It returns that listener's address and a client configuration that trusts its
// certificate.
func StartStandalone(t testing.TB, set ...string) (c *Cluster, secure string, authority *tls.Config) {
	t.Helper()
	cert := testcert.New("localhost")
	certFile, keyFile, err := cert.Write(t.TempDir(), "cert")
	if err != nil {
		t.Fatal(err)
	}
	secure = FreeAddress(t)
	c = NewCluster(t, localcluster.Config{Replicas: 1, Set: append([]string{
		"traffic.listeners[1].address=" + secure,
		"traffic.listeners[1].tls.cert_file=" + certFile,
		"traffic.listeners[1].tls.key_file=" + keyFile,
	}, set...)})
	c.StartAll()
	return c, secure, &tls.Config{RootCAs: cert.Pool(), ServerName: "localhost", NextProtos: []string{"http/1.1"}}
}

// OtherReplica returns the index of a replica other than i.
func (c *Cluster) OtherReplica(i int) int { return (i + 1) % len(c.Replicas) }

// Restart stops replica i gracefully, starts it again, and waits until the cluster is healthy.
func (c *Cluster) Restart(i int) {
	c.T.Helper()
	c.StopReplica(i)
	c.StartReplica(i)
	c.AwaitHealthy(i)
	c.AwaitHealthy(0, 1, 2)
}
