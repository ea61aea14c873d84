//go:build e2e && unix

package e2e

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// startDatabaseReplica starts one replica whose TCP listener leads to the echo server db1.
func startDatabaseReplica(t *testing.T) (c *e2ekit.Cluster, connect func() net.Conn) {
	c = e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, TCP: []string{"db"}})
	c.StartAll()
	e2ekit.AwaitCLI(t, c, "workers add db1 --balancer db --url tcp://"+startTCPEcho(t), 0)
	c.AwaitWorkersUp("db1")
	return c, func() net.Conn {
		conn, err := net.Dial("tcp", c.Replicas[0].TCP["db"])
		c.Must(err)
		t.Cleanup(func() { conn.Close() })
		conn.SetDeadline(time.Now().Add(2 * e2ekit.Timeout))
		c.Must(echoByte(conn))
		return conn
	}
}

func TestHoldResetsTheConnectionsOfAReplacedProcess(t *testing.T) {
	t.Parallel()
	c, connect := startDatabaseReplica(t)
	conn := connect()

	// Only the second process sends its state to the first, so the first never learns of the hold.
	c.Must(c.Replicas[0].RestartInPlace())
	c.Must(c.Replicas[0].RestartInPlace())
	e2ekit.AwaitCLI(t, c, "hold db1", 0)
	c.Must(echoByte(conn))
	if _, err := conn.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("the connection is still open: %v", err)
	}
}

func TestRestartWhileAllChecksFailKeepsTheWorkerThatPassedLast(t *testing.T) {
	t.Parallel()
	var fails atomic.Bool
	roles := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if fails.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer roles.Close()
	c, connect := startDatabaseReplica(t)
	file := filepath.Join(t.TempDir(), "shared.yaml")
	c.WriteFile(file, fmt.Sprintf(`shared: {applications: [{context: "/tcp:db", health_check: {path: /, port: %d, interval: 100ms}}]}`,
		roles.Listener.Addr().(*net.TCPAddr).Port))
	e2ekit.AwaitCLI(t, c, "config apply "+file, 0)
	connect()

	fails.Store(true)
	c.Must(c.Replicas[0].RestartInPlace())
	connect()
}
