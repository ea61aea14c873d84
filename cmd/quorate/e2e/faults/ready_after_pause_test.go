//go:build e2e || check

package faults

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// The leader is frozen for a while, like a virtual machine during migration. Once it reports ready,
// it routes by everything that the others committed in the meantime.
func TestFrozenLeaderIsReadyOnlyAfterCatchUp(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"traffic.ready_path=/.ready", "replica.ready_delay=0s"}})
	c.StartAll()
	paused := c.LeaderIndex()
	r, other := c.Replicas[paused], c.Replicas[(paused+1)%3].MCMP
	port := e2ekit.StartStubWorkers(t, 1)[0]
	e2ekit.MustSendMCMP(t, r.MCMP, "CONFIG", "/", e2ekit.ConfigBody("w1", port))
	e2ekit.MustSendMCMP(t, r.MCMP, "STATUS", "/", e2ekit.StatusBody("w1", 100))
	e2ekit.MustSendMCMP(t, r.MCMP, "ENABLE-APP", "/", e2ekit.AppBody("w1", "/old"))
	if status, _, err := e2ekit.Get(r.Traffic, "/old/", ""); status != 200 {
		t.Fatalf("before: %d, %v", status, err)
	}
	c.Must(r.Process().Freeze())
	stopped := time.Now()
	c.Must(e2ekit.SendMCMPUntilAccepted(other, "REMOVE-APP", e2ekit.AppBody("w1", "/old")))
	c.Must(e2ekit.SendMCMPUntilAccepted(other, "ENABLE-APP", e2ekit.AppBody("w1", "/new")))
	time.Sleep(time.Until(stopped.Add(2 * time.Second)))

	ready := pollReady(c, paused)
	c.Must(r.Process().Thaw())
	c.Must(<-ready)
	for path, want := range map[string]int{"/new/": 200, "/old/": 404} {
		if status, _, err := e2ekit.Get(r.Traffic, path, ""); status != want {
			t.Errorf("ready, but %s: %d, want %d (%v)", path, status, want, err)
		}
	}
}

// pollReady polls the readiness path of replica i in the background, like a front-end load
// balancer. The channel receives nil on the first 200 response, or an error on timeout.
func pollReady(c *e2ekit.Cluster, i int) <-chan error {
	ready := make(chan error, 1)
	go func() {
		ctx, cancel := e2ekit.TimeoutContext()
		defer cancel()
		ready <- localcluster.Wait(ctx, c.Replicas[i].Name+" to be ready", func() error {
			status, _, err := e2ekit.Get(c.Replicas[i].Traffic, "/.ready", "")
			if err == nil && status != 200 {
				err = fmt.Errorf("%d", status)
			}
			return err
		})
	}()
	return ready
}
