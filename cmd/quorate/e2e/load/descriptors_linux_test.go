//go:build e2e

package load

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// When a running replica runs out of file descriptors, clients are refused but the admin API still
// responds. The replica recovers once descriptors are available again.
func TestDescriptorExhaustionSparesAdminAPI(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	c.StartAll()
	startOrigin(c, "w1", helloHandler, "/shop")
	waitServing(c, t)
	c.ExpectedError = "cannot accept connections"
	const room, comers = 100, 400
	at := c.OpenFDs(0) + room
	before := setOpenFileLimit(t, c.Replicas[0].PID(), uint64(at))
	w := startControlPoller(c, t)
	for i := range 2 * room { // idle connections make room
		browser := &http.Client{Timeout: e2ekit.Timeout, Transport: new(http.Transport)}
		defer browser.CloseIdleConnections()
		if err := expectOK(browser, http.MethodGet, "http://"+c.Replicas[0].Traffic+"/shop/"); err != nil {
			t.Errorf("client %d: %v", i, err)
		}
	}
	y, kept := connectBurst(t, c.Replicas[0].Traffic, "/shop/", comers, e2ekit.Timeout) // clients can wait for others to become idle
	t.Logf("figure: %d connections with room for %d descriptors: %s", comers, room, &y)
	if y.served < room/4 || y.waiting > 0 || len(y.other) > 0 {
		t.Errorf("want some served, the others refused: %s", &y)
	}
	for range 2 * room { // these never become idle, because they complete no request
		if conn, err := net.Dial("tcp", c.Replicas[0].Traffic); err == nil {
			io.WriteString(conn, "GET")
			me := localcluster.NewUser(c.Replicas[0].Traffic)
			me.Adopt(conn)
			kept = append(kept, me)
		}
	}
	e2ekit.AwaitCLI(t, c, "status", 3, "descriptors")
	checkNotSpinning(c, t, fmt.Sprintf("with %d descriptors of %d", c.OpenFDs(0), at))
	watched := w.finish()
	for _, me := range kept {
		me.HangUp()
	}
	setOpenFileLimit(t, c.Replicas[0].PID(), before)
	waitServing(c, t)
	t.Logf("figure: %s", watched)
	if n := c.Metric(0, "quorate_accept_failures_total"); n == 0 {
		t.Error("nobody was turned away for want of descriptors")
	}
}

// setOpenFileLimit sets the soft open-file limit of a running process and returns the previous
// limit.
func setOpenFileLimit(t *testing.T, pid int, soft uint64) uint64 {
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
