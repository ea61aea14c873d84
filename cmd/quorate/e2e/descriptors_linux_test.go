package e2e

import (
	"fmt"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// When a running replica runs out of file descriptors, clients are refused but the admin API still
// responds. The replica recovers once descriptors are available again.
func TestNoDescriptorLeft(t *testing.T) {
	t.Parallel()
	c := prepare(t, clusterConfig{Replicas: 1})
	c.startAll()
	c.origin("w1", answerHello, "/shop")
	c.recovers(t)
	c.expected = "cannot accept connections"
	const room, comers = 100, 400
	at := c.descriptors(0) + room
	before := limitFiles(t, c.Replicas[0].PID(), uint64(at))
	w := c.watchmen(t)
	y, kept := crowdIn(t, c.Replicas[0].Traffic, "/shop/", comers, 2*time.Second)
	t.Logf("figure: %d connections with room for %d descriptors: %s", comers, room, &y)
	if y.served < room/4 || y.waiting > 0 || len(y.other) > 0 {
		t.Errorf("want some served, the others refused: %s", &y)
	}
	c.calm(t, fmt.Sprintf("with %d descriptors of %d", c.descriptors(0), at))
	watched := w.leave()
	for _, me := range kept {
		me.HangUp()
	}
	limitFiles(t, c.Replicas[0].PID(), before)
	c.recovers(t)
	t.Logf("figure: %s", watched)
	if n := c.metric(0, "quorate_accept_failures_total"); n == 0 {
		t.Error("nobody was turned away for want of descriptors")
	}
}

// setOpenFileLimit sets the soft open-file limit of a running process and returns the previous
// limit.
func limitFiles(t *testing.T, pid int, soft uint64) uint64 {
	t.Helper()
	var now unix.Rlimit
	if err := unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &now); err != nil {
		t.Fatal(err)
	}
	old := now.Cur
	now.Cur = soft
	if err := unix.Prlimit(pid, unix.RLIMIT_NOFILE, &now, nil); err != nil {
		t.Fatal(err)
	}
	return old
}
