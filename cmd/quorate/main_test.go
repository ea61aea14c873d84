package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// These tests cover quorate's main job with real processes, and are part of `make test`. The other
// end-to-end tests are in the directory e2e.

func TestMain(m *testing.M) { e2ekit.MainInProcess(m, main) }

func TestTrioRoutesAlikeAndSurvivesItsLeader(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	ports := e2ekit.StartStubWorkers(t, 3)
	w1 := register(c, 0, "w1", ports[0])
	w2 := register(c, 1, "w2", ports[1])
	c.AwaitWorkersUp("w1", "w2")
	wantSessions(c, w1, w2)
	for _, r := range c.Replicas {
		wantNewSessionsSpread(t, r, w1, w2)
	}

	leader := c.LeaderIndex()
	c.KillReplica(leader)
	wantSessions(c, w1, w2) // routing does not wait for the election
	w3 := register(c, c.FollowerIndex(), "w3", ports[2])
	c.AwaitWorkersUp("w3")
	wantSessions(c, w1, w2, w3)

	c.StartReplica(leader)
	c.AwaitHealthy(0, 1, 2)
	c.AwaitWorkersUp("w1", "w2", "w3")
	wantSessions(c, w1, w2, w3)
}

func TestReplicaJoinsByGossipAndReplaysTheLog(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	ports := e2ekit.StartStubWorkers(t, 2)
	w1 := register(c, 0, "w1", ports[0])

	joined := c.AddReplica("lb4")
	c.AwaitHealthy(joined)
	c.AwaitWorkersUp("w1")
	before := c.Status(joined).Replica.AppliedIndex
	w2 := register(c, joined, "w2", ports[1])
	c.AwaitWorkersUp("w2")
	wantSessions(c, w1, w2)

	c.StopReplica(joined) // replay needs only the files
	replay := func(args ...string) string {
		return e2ekit.Run(t, append([]string{"replay", "--dir", c.Replicas[joined].Dir}, args...)...)
	}
	if out := replay("verify"); !strings.Contains(out, "all checksums and state hashes match") {
		t.Errorf("replay verify:\n%s", out)
	}
	past, last := replay("state", "--info", "--at", fmt.Sprint(before)), replay("state", "--info")
	if !strings.Contains(past, "Name: w1,") || strings.Contains(past, "Name: w2,") {
		t.Errorf("the state at index %d should have only w1:\n%s", before, past)
	}
	if !strings.Contains(last, "Name: w1,") || !strings.Contains(last, "Name: w2,") {
		t.Errorf("the last state should have w1 and w2:\n%s", last)
	}
}

// A worker is registered with the context /shop. Its responses have its address in X-Worker.
type worker struct{ route, address string }

// register registers a worker with only one replica. Like a real worker, it repeats a message that
// is rejected, as happens during an election.
func register(c *e2ekit.Cluster, replica int, route string, port int) worker {
	c.T.Helper()
	for _, m := range []struct{ method, body string }{
		{"CONFIG", e2ekit.ConfigBody(route, port)},
		{"ENABLE-APP", e2ekit.AppBody(route, "/shop")},
		{"STATUS", e2ekit.StatusBody(route, 100)},
	} {
		e2ekit.WaitFor(c.T, e2ekit.Timeout, m.method+" of "+route, func() error {
			response, err := e2ekit.TrySendMCMP(c.Replicas[replica].MCMP, m.method, "/", m.body)
			if err == nil && response.Status != 200 {
				return fmt.Errorf("got %v", response)
			}
			return err
		})
	}
	return worker{route, fmt.Sprint("127.0.0.1:", port)}
}

// wantSessions checks that every running replica sends each worker's session to that worker.
func wantSessions(c *e2ekit.Cluster, workers ...worker) {
	c.T.Helper()
	for _, r := range c.Running() {
		for _, w := range workers {
			for range len(workers) { // round-robin would reach every worker
				status, got, err := e2ekit.Get(r.Traffic, "/shop/", "session."+w.route)
				if err != nil || status != 200 || got != w.address {
					c.T.Fatalf("%s, session of %s: status %d from %q, error %v; want 200 from %s", r.Name, w.route, status, got, err, w.address)
				}
			}
		}
	}
}

// wantNewSessionsSpread checks that requests without a session reach every worker.
func wantNewSessionsSpread(t *testing.T, r *localcluster.Replica, workers ...worker) {
	t.Helper()
	counts := map[string]int{}
	for range 10 * len(workers) {
		status, got, err := e2ekit.Get(r.Traffic, "/shop/", "")
		if err != nil || status != 200 {
			t.Fatalf("%s: status %d, error %v", r.Name, status, err)
		}
		counts[got]++
	}
	for _, w := range workers {
		if counts[w.address] == 0 {
			t.Errorf("%s sent no new session to %s: %v", r.Name, w.route, counts)
		}
	}
}
