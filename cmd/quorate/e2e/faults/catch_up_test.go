//go:build e2e

package faults

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// A replica restarts after the cluster state has changed. Once it reports ready, it routes by
// everything that was committed in the meantime. It never routes by an intermediate state of the
// log.
func TestReplicaIsReadyOnlyAfterCatchUp(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	back := c.FollowerIndex()
	other := c.Replicas[c.LeaderIndex()].MCMP
	port := e2ekit.StartStubWorkers(t, 1)[0]
	e2ekit.MustSendMCMP(t, other, "CONFIG", "/", e2ekit.ConfigBody("raw", port))
	e2ekit.MustSendMCMP(t, other, "STATUS", "/", e2ekit.StatusBody("raw", 100))
	e2ekit.MustSendMCMP(t, other, "ENABLE-APP", "/", e2ekit.AppBody("raw", "/old"))
	answers := func(path string, want int) error {
		if status, _, err := e2ekit.Get(c.Replicas[back].Traffic, path, ""); status != want {
			return fmt.Errorf("%s: %d, want %d (%v)", path, status, want, err)
		}
		return nil
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "the old application", func() error { return answers("/old/", 200) })
	c.KillReplica(back)

	for i := range 200 {
		e2ekit.MustSendMCMP(t, other, "ENABLE-APP", "/", e2ekit.AppBody("raw", "/between"))
		e2ekit.MustSendMCMP(t, other, "STATUS", "/", e2ekit.StatusBody("raw", 1+i%100))
		e2ekit.MustSendMCMP(t, other, "REMOVE-APP", "/", e2ekit.AppBody("raw", "/between"))
	}
	e2ekit.MustSendMCMP(t, other, "REMOVE-APP", "/", e2ekit.AppBody("raw", "/old"))
	e2ekit.MustSendMCMP(t, other, "ENABLE-APP", "/", e2ekit.AppBody("raw", "/new"))

	c.StartReplica(back)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the replica to be ready", func() error {
		if answers("/between/", 200) == nil {
			t.Error("it routes by the middle of the log")
		}
		return c.CheckReady(back)
	})
	for path, want := range map[string]int{"/new/": 200, "/old/": 404} {
		if err := answers(path, want); err != nil {
			t.Errorf("ready, but %v", err)
		}
	}
}
