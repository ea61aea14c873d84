//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/e2ekit"
)

// A fourth replica joins, given only the secret and the addresses of the others.
func TestFourthReplicaJoins(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartWorker("w1", "/shop")
	began := time.Now()
	i := c.AddReplica("lb4")
	e2ekit.WaitFor(t, e2ekit.Timeout, "lb4 to serve", func() error {
		status, _, err := e2ekit.Get(c.Replicas[i].Traffic, "/shop/", "")
		if status == 404 {
			t.Fatal("lb4 says that nothing is deployed, but it cannot know that yet")
		}
		if err == nil && status != 200 {
			err = fmt.Errorf("status %d", status)
		}
		return err
	})
	c.AwaitHealthy(0, 1, 2, 3)
	c.AwaitWorkersUp("w1")
	took := time.Since(began)
	s := c.Status(i)
	if s.Replica.Role != "non-voter" || s.Replica.Voter || s.Cluster.Voters != 3 {
		t.Errorf("lb4 is %s, voter %v, %d voters; want a non-voter beside 3", s.Replica.Role, s.Replica.Voter, s.Cluster.Voters)
	}
	for at := range c.Replicas {
		e2ekit.WaitFor(t, e2ekit.Timeout, c.Replicas[at].Name+" to see lb4", func() error {
			var lb4 api.Replica
			for _, r := range c.Status(at).Replicas {
				if r.Name == "lb4" {
					lb4 = r
				}
			}
			if lb4.Role != "non-voter" || !lb4.Reachable || !lb4.Ready {
				return fmt.Errorf("%+v", lb4)
			}
			return nil
		})
	}
	if status, worker, err := e2ekit.Get(c.Replicas[i].Traffic, "/shop/", ""); status != 200 || worker != "w1" {
		t.Errorf("lb4 answers %d from %q, %v", status, worker, err)
	}
	// The new replica accepts MCMP messages like any other.
	e2ekit.MustSendMCMP(t, c.Replicas[i].MCMP, "ENABLE-APP", "/", e2ekit.AppBody("w1", "/by-lb4"))
	e2ekit.WaitFor(t, e2ekit.Timeout, "lb1 to route by what lb4 acknowledged", func() error {
		// The worker has no application at this path, so ignore the status and check only which
		// worker responded.
		if status, worker, err := e2ekit.Get(c.Replicas[0].Traffic, "/by-lb4/", ""); worker != "w1" {
			return fmt.Errorf("%d from %q, %v", status, worker, err)
		}
		return nil
	})
	c.CheckSameState()
	t.Logf("figure: a fourth replica with join and secret alone: non-voter that serves after %s", took.Round(time.Millisecond))
}

// A replica with a different secret is refused and logs the reason.
func TestWrongSecretIsRefused(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	good := c.Secret
	c.Secret = filepath.Join(c.Dir, "wrong")
	if err := os.WriteFile(c.Secret, []byte(raftnode.NewSecret().Text()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	i := c.AddReplica("stranger")
	c.Secret = good
	const want = "refused: cluster secret mismatch"
	r := c.Replicas[i]
	e2ekit.WaitFor(t, e2ekit.Timeout, "the reason", func() error {
		b, err := os.ReadFile(r.Log)
		if err != nil {
			return err
		}
		if !strings.Contains(string(b), want) {
			return fmt.Errorf("it says: %s", c.LastLogLine(i))
		}
		return nil
	})
	for at := range 3 {
		s := c.Status(at)
		if len(s.Replicas) != 3 || !s.Cluster.Healthy {
			t.Errorf("%s: %d replicas, problems %v", c.Replicas[at].Name, len(s.Replicas), s.Problems)
		}
	}
	var s *api.Status
	if r.Running() {
		s = c.Status(i)
		if s.Replica.Ready || s.Cluster.ID != "" {
			t.Errorf("the stranger is ready (%v) in cluster %q", s.Replica.Ready, s.Cluster.ID)
		}
	}
	for line := range strings.SplitSeq(readLog(c, i), "\n") {
		if strings.Contains(line, want) {
			t.Logf("figure: wrong secret, running %v: %s", r.Running(), line)
			break
		}
	}
}

func readLog(c *e2ekit.Cluster, i int) string {
	b, err := os.ReadFile(c.Replicas[i].Log)
	if err != nil {
		c.T.Fatal(err)
	}
	return string(b)
}
