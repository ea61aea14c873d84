//go:build check

package faults

import (
	"os"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// A replica rejoins a cluster of 1,000 workers with 50 contexts each: after a freeze, after a stop,
// and after losing its disk. While it is away, applications are stopped, held, moved and deployed.
// Clients send requests as soon as it reports ready, and none may get a wrong response or lose a
// session.
func TestCheckBackAmongManyWorkers(t *testing.T) {
	testenv.SkipIfShort(t)
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"traffic.ready_path=/.ready", "replica.ready_delay=0s", "mcmp.rate.per_source=100000/s", "mcmp.rate.burst=100000", "log.level=warn",
		// All workers share one process, which is slow on a busy host. These settings keep the
		// replicas from marking the workers unreachable.
		"upstream.health.interval=1h", "upstream.connect_timeout=1m"}})
	c.StartAll()
	began := time.Now()
	m := e2ekit.StartFleet(c)
	t.Logf("figure: %d workers with %d contexts each registered in %s", e2ekit.FleetPairs*2, e2ekit.FleetContexts, time.Since(began).Round(10*time.Millisecond))
	for round, back := range []struct {
		how          string
		who          func() int
		leave, again func(i int)
	}{
		{"after a pause", c.LeaderIndex, func(i int) { c.Must(c.Replicas[i].Process().Freeze()) }, func(i int) { c.Must(c.Replicas[i].Process().Thaw()) }},
		{"after a stop", c.LeaderIndex, c.StopReplica, c.StartReplica},
		{"with an empty disk", c.FollowerIndex, func(i int) { c.KillReplica(i); c.Must(os.RemoveAll(c.Replicas[i].Dir)) }, c.StartReplica},
	} {
		c.AwaitHealthy(0, 1, 2)
		i := back.who()
		back.leave(i)
		left := time.Now()
		m.Change(round, c.Replicas[(i+1)%3])
		time.Sleep(time.Until(left.Add(2 * time.Second)))
		ready := pollReady(c, i)
		began := time.Now()
		back.again(i)
		c.Must(<-ready)
		took := time.Since(began)
		asked, wrong, lost := m.Verify(c.Replicas[i].Traffic, round)
		t.Logf("figure: back %s, ready after %s; %d requests in the next %s: %d wrong answers, %d lost sessions",
			back.how, took.Round(time.Millisecond), asked, (time.Since(began) - took).Round(time.Millisecond), wrong, lost)
		if asked == 0 || wrong+lost > 0 {
			t.Errorf("back %s: users were not served as by the others", back.how)
		}
	}
}
