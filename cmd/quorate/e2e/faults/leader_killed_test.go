//go:build e2e || check

package faults

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// Clients of the other replicas do not notice when the leader is killed. An MCMP message waits for
// the new leader and then succeeds.
func TestLeaderKillGoesUnnoticed(t *testing.T) {
	t.Parallel()
	measureLeaderKill(t)
}

// measureLeaderKill kills the leader of a new cluster under load, and checks that no request or MCMP
// message fails at the other replicas. It returns how long the messages waited for the next leader.
func measureLeaderKill(t *testing.T) time.Duration {
	c := e2ekit.StartCluster(t)
	c.StartWorker("w1", "/shop")
	c.StartWorker("w2", "/shop")
	port := e2ekit.StartStubWorkers(t, 1)[0]
	first := c.Replicas[0].MCMP
	e2ekit.MustSendMCMP(t, first, "CONFIG", "/", e2ekit.ConfigBody("raw", port))
	e2ekit.MustSendMCMP(t, first, "STATUS", "/", e2ekit.StatusBody("raw", 50))

	leader := c.LeaderIndex()
	follower := c.FollowerIndex()
	var survivors []string
	for i, r := range c.Replicas {
		if i != leader {
			survivors = append(survivors, r.Traffic)
		}
	}
	u := loadgen.Start(t, loadgen.Config{Targets: survivors, Clients: 20, Rate: 300, Visit: loadgen.Get("/shop/"), Sessions: true})
	u.WaitRequests(300)

	if err := c.Replicas[leader].Process().Signal(os.Kill); err != nil {
		t.Fatal(err)
	}
	// These messages are sent within 100 ms of the kill.
	const path = "/after"
	messages := [][2]string{{"STATUS", e2ekit.StatusBody("raw", 60)}, {"ENABLE-APP", e2ekit.AppBody("raw", path)}}
	answers := make([]localcluster.Answer, len(messages))
	var group sync.WaitGroup
	for k, m := range messages {
		group.Go(func() {
			a, err := e2ekit.TrySendMCMP(c.Replicas[follower].MCMP, m[0], "/", m[1])
			if err != nil || a.Status != 200 {
				t.Errorf("%s at %s right after the kill: %v after %s, %v; want 200", m[0], c.Replicas[follower].Name, a, a.Took, err)
			}
			answers[k] = a
		})
	}
	group.Wait()
	c.KillReplica(leader)
	next := c.LeaderIndex()
	u.WaitRequests(300)
	got := u.Stop()
	t.Logf("figure: kill -9 of leader %s: %s; STATUS answered after %s, ENABLE-APP after %s; %s leads", c.Replicas[leader].Name, got,
		answers[0].Took.Round(time.Millisecond), answers[1].Took.Round(time.Millisecond), c.Replicas[next].Name)
	if len(got.Moved()) > 0 {
		t.Errorf("%d sessions moved, want none", len(got.Moved()))
	}
	for i, r := range c.Replicas {
		if i == leader {
			continue
		}
		e2ekit.WaitFor(t, e2ekit.Timeout, r.Name+" to have both", func() error {
			w := c.WorkerAt(i, "raw")
			if w.Load != 60 || !strings.Contains(c.Info(i), path+",") {
				return fmt.Errorf("load %d, contexts %v", w.Load, w.Contexts)
			}
			return nil
		})
	}
	c.WaitStatusOutput(next, 3, "Degraded: 2/3 voters, failure tolerance 0. Leader "+c.Replicas[next].Name+" for ", "- "+c.Replicas[leader].Name+" unreachable for ")
	c.StartReplica(leader)
	c.AwaitHealthy(0, 1, 2)
	c.WaitStatusOutput(leader, 0, "Healthy: 3/3 voters, failure tolerance 1. Leader "+c.Replicas[next].Name+" for ")
	c.AwaitWorkersUp("w1", "w2")
	c.CheckSameState()
	return max(answers[0].Took, answers[1].Took)
}
