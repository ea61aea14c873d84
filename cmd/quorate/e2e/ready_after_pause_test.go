package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
)

// The leader is frozen for a while, like a virtual machine during migration. Once it reports ready,
// it routes by everything that the others committed in the meantime.
func TestReadyAfterPause(t *testing.T) {
	t.Parallel()
	c := prepare(t, clusterConfig{Set: []string{"traffic.ready_path=/.ready", "replica.ready_delay=0s"}})
	c.startAll()
	paused := c.leader()
	r, other := c.Replicas[paused], c.Replicas[(paused+1)%3].MCMP
	port := farm(t, 1)[0]
	mustSend(t, r.MCMP, "CONFIG", "/", configOf("w1", port))
	mustSend(t, r.MCMP, "STATUS", "/", loadOf("w1", 100))
	mustSend(t, r.MCMP, "ENABLE-APP", "/", appOf("w1", "/old"))
	if status, _, err := get(r.Traffic, "/old/", ""); status != 200 {
		t.Fatalf("before: %d, %v", status, err)
	}
	c.must(r.Process().Freeze())
	stopped := time.Now()
	c.must(tell(other, "REMOVE-APP", appOf("w1", "/old")))
	c.must(tell(other, "ENABLE-APP", appOf("w1", "/new")))
	time.Sleep(time.Until(stopped.Add(2 * time.Second)))

	ready := c.pollReady(paused)
	c.must(r.Process().Thaw())
	c.must(<-ready)
	for path, want := range map[string]int{"/new/": 200, "/old/": 404} {
		if status, _, err := get(r.Traffic, path, ""); status != want {
			t.Errorf("ready, but %s: %d, want %d (%v)", path, status, want, err)
		}
	}
}

// SendMCMPUntilAccepted retries an MCMP message until it is accepted. Messages are rejected while
// there is no leader.
func tell(addr, command, body string) error {
	ctx, cancel := patient()
	defer cancel()
	return localcluster.Wait(ctx, command+" "+body+" to be accepted", func() error {
		a, err := trySend(addr, command, "/", body)
		if err == nil && a.Status != 200 {
			err = fmt.Errorf("%v", a)
		}
		return err
	})
}

// pollReady polls the readiness path of replica i in the background, like a front-end load
// balancer. The channel receives nil on the first 200 response, or an error on timeout.
func (c *cluster) pollReady(i int) <-chan error {
	ready := make(chan error, 1)
	go func() {
		ctx, cancel := patient()
		defer cancel()
		ready <- localcluster.Wait(ctx, c.Replicas[i].Name+" to be ready", func() error {
			status, _, err := get(c.Replicas[i].Traffic, "/.ready", "")
			if err == nil && status != 200 {
				err = fmt.Errorf("%d", status)
			}
			return err
		})
	}()
	return ready
}
