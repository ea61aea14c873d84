//go:build e2e || check

package faults

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// Each replica is restarted in turn, as for an upgrade. Clients move to another replica when theirs
// shuts down, and no request fails.
func TestRollingRestartLosesNoRequest(t *testing.T) {
	t.Parallel()
	rollingRestart{Rate: 150}.run(t)
}

// rollingRestart configures a restart of all replicas, one at a time, under load.
type rollingRestart struct {
	Rate    float64  // requests per second on keep-alive connections, and as many on new ones
	Sockets bool     // systemd holds the listening sockets, so clients never need another replica
	Set     []string // configuration overrides; see localcluster.Config.Set
}

func (x rollingRestart) run(t *testing.T) {
	c := e2ekit.NewCluster(t, localcluster.Config{Set: x.Set})
	var targets []string
	for _, r := range c.Replicas {
		targets = append(targets, r.Traffic)
		if x.Sockets {
			r.Command = e2ekit.NewServiceManager(t, "@quorate-"+r.Traffic, r.Traffic).Wrap
		}
	}
	c.StartAll()
	c.StartWorker("w1", "/shop")
	c.StartWorker("w2", "/shop")
	visits := loadgen.Config{Targets: targets, Clients: 30, Rate: x.Rate, Failover: !x.Sockets, Sessions: true,
		Visit: loadgen.Get("/shop/", "/shop/?do=slow&for=100ms")}
	u := loadgen.Start(t, visits)
	visits.Fresh = true
	fresh := loadgen.Start(t, visits)
	u.WaitRequests(100)
	began := time.Now()
	handed := 0
	for i := range c.Replicas {
		handed += restartUnderLoad(c, i, u)
	}
	if handed == 0 { // no replica was the leader when it was restarted, so restart the leader now
		handed += restartUnderLoad(c, c.LeaderIndex(), u)
	}
	took := time.Since(began)
	for what, got := range map[string]loadgen.Records{"kept connections": u.Stop(), "new connections": fresh.Stop()} {
		reset := len(got.Where(wasResetInBacklog))
		t.Logf("figure: each of 3 replicas stopped and started in %s under %.0f requests/s on %s: %s; %d connections reset in the kernel's queue",
			took.Round(time.Second), x.Rate, what, got, reset)
		if len(got.Moved()) > 0 {
			t.Errorf("%s: %d sessions moved, want none", what, len(got.Moved()))
		}
		// Allow a few resets, because the kernel can queue a connection between the listener's last
		// accept and its close.
		if most := len(c.Replicas) * 2; reset > most {
			t.Errorf("%s: %d new connections were reset by %d stops, want at most %d", what, reset, len(c.Replicas), most)
		}
	}
	t.Logf("figure: leadership handed over %d times", handed)
	if handed == 0 {
		t.Error("no leader was stopped")
	}
	c.CheckSameState()
}

// wasResetInBacklog reports whether the kernel accepted a new connection that the replica never served.
func wasResetInBacklog(r loadgen.Record) bool {
	return r.Excuse != "" && !r.Reused && !oserr.Is(r.Err, syscall.ECONNREFUSED)
}

// restartUnderLoad restarts replica i while the clients continue. It returns 1 if the replica was
// the leader and transferred leadership, and 0 otherwise.
func restartUnderLoad(c *e2ekit.Cluster, i int, u *loadgen.Load) (handed int) {
	c.T.Helper()
	r, led := c.Replicas[i], c.LeaderIndex() == i
	before := c.Status(c.OtherReplica(i)).Cluster.Term
	asked := time.Now()
	handOver := make(chan time.Duration, 1)
	if led {
		go func() { handOver <- timeUntilNewLeader(c, c.OtherReplica(i), r.Name, asked) }()
	}
	c.StopReplica(i)
	took := time.Since(asked)
	text := "it did not lead"
	if led {
		d := <-handOver
		text = fmt.Sprintf("another led after %s", d.Round(time.Millisecond))
		if d == 0 {
			c.T.Errorf("%s led, and nobody took over before it had ended", r.Name)
		}
		if now := c.Status(c.OtherReplica(i)).Cluster.Term; now <= before {
			c.T.Errorf("term %d, was %d", now, before)
		}
		handed = 1
	}
	if r.Command == nil { // with socket activation, some clients wait for the new process
		u.WaitRequests(100)
	}
	c.StartReplica(i)
	c.AwaitHealthy(0, 1, 2)
	c.AwaitWorkersUp("w1", "w2")
	c.T.Logf("figure: %s stopped in %s, %s", r.Name, took.Round(time.Millisecond), text)
	return handed
}

// During a graceful shutdown, while a request is still in flight, leadership has already moved and
// neither MCMP nor new client connections are accepted.
func TestGracefulShutdownTransfersLeadershipFirst(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	release := make(chan bool)
	w := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.RequestURI == "*" {
			return
		}
		select {
		case <-release:
		case <-r.Context().Done():
		}
	})}
	go w.Serve(l)
	defer w.Close()
	i := c.LeaderIndex()
	r, other := c.Replicas[i], c.OtherReplica(i)
	e2ekit.MustSendMCMP(t, r.MCMP, "CONFIG", "/", e2ekit.ConfigBody("w1", l.Addr().(*net.TCPAddr).Port))
	e2ekit.MustSendMCMP(t, r.MCMP, "STATUS", "/", e2ekit.StatusBody("w1", 100))
	e2ekit.MustSendMCMP(t, r.MCMP, "ENABLE-APP", "/", e2ekit.AppBody("w1", "/shop"))
	answered := make(chan error, 1)
	go func() {
		status, _, err := e2ekit.Get(r.Traffic, "/shop/", "")
		if err == nil && status != 200 {
			err = fmt.Errorf("status %d", status)
		}
		answered <- err
	}()
	e2ekit.WaitFor(t, e2ekit.Timeout, "the request to be in flight", func() error {
		if n := c.Status(i).Traffic.InFlight; n != 1 {
			return fmt.Errorf("%d are", n)
		}
		return nil
	})

	if err := r.Process().Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "another to lead", func() error {
		if leads := c.Status(other).Cluster.Leader; leads == "" || leads == r.Name {
			return fmt.Errorf("%q leads", leads)
		}
		return nil
	})
	for what, address := range map[string]string{"workers": r.MCMP, "users": r.Traffic} {
		e2ekit.WaitFor(t, e2ekit.Timeout, what+" to be refused", func() error {
			conn, err := net.Dial("tcp", address)
			if err != nil {
				return nil
			}
			conn.Close()
			return errors.New("accepted")
		})
	}
	if code, out, text := c.RunCLI(i, "health"); code != 1 || !strings.Contains(out+text, "stopping") {
		t.Errorf("health while stopping: exit %d, %s%s", code, out, text)
	}
	close(release)
	if err := <-answered; err != nil {
		t.Errorf("the request in flight: %v", err)
	}
	select {
	case <-r.Process().Ended():
	case <-time.After(e2ekit.Timeout):
		t.Fatal("it does not end")
	}
	if code := r.Process().State().ExitCode(); code != 0 {
		t.Errorf("exit %d", code)
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "the others to say that it left", func() error {
		if len(c.LogLines(other, "replica left")) == 0 {
			return errors.New(c.LastLogLine(other))
		}
		return nil
	})
}

// timeUntilNewLeader waits until replica i reports a different leader, and returns the time elapsed
// from the since argument. It returns 0 if the old leader exits first.
func timeUntilNewLeader(c *e2ekit.Cluster, i int, leader string, since time.Time) time.Duration {
	gone := c.Replicas[c.IndexOf(leader)].Process().Ended()
	for {
		if s, err := c.TryStatus(i); err == nil && s.Cluster.Leader != "" && s.Cluster.Leader != leader {
			return time.Since(since)
		}
		select {
		case <-gone:
			return 0
		case <-time.After(time.Millisecond):
		}
	}
}
