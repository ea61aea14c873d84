package e2e

import (
	"fmt"
	"testing"
)

// A replica restarts after the cluster state has changed. Once it reports ready, it routes by
// everything that was committed in the meantime. It never routes by an intermediate state of the
// log.
func TestReadyWhenCaughtUp(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	back := c.follower()
	other := c.Replicas[c.leader()].MCMP
	port := farm(t, 1)[0]
	mustSend(t, other, "CONFIG", "/", configOf("raw", port))
	mustSend(t, other, "STATUS", "/", loadOf("raw", 100))
	mustSend(t, other, "ENABLE-APP", "/", appOf("raw", "/old"))
	answers := func(path string, want int) error {
		if status, _, err := get(c.Replicas[back].Traffic, path, ""); status != want {
			return fmt.Errorf("%s: %d, want %d (%v)", path, status, want, err)
		}
		return nil
	}
	waitFor(t, patience, "the old application", func() error { return answers("/old/", 200) })
	c.kill(back)

	for i := range 200 {
		mustSend(t, other, "ENABLE-APP", "/", appOf("raw", "/between"))
		mustSend(t, other, "STATUS", "/", loadOf("raw", 1+i%100))
		mustSend(t, other, "REMOVE-APP", "/", appOf("raw", "/between"))
	}
	mustSend(t, other, "REMOVE-APP", "/", appOf("raw", "/old"))
	mustSend(t, other, "ENABLE-APP", "/", appOf("raw", "/new"))

	c.start(back)
	waitFor(t, patience, "the replica to be ready", func() error {
		if answers("/between/", 200) == nil {
			t.Error("it routes by the middle of the log")
		}
		return c.ready(back)
	})
	for path, want := range map[string]int{"/new/": 200, "/old/": 404} {
		if err := answers(path, want); err != nil {
			t.Errorf("ready, but %v", err)
		}
	}
}
