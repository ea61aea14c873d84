//go:build check && unix

package upgrades

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/standin"
)

// The processes of two releases replace each other in both directions, and each keeps a TCP connection.
func TestCheckRestartInPlaceBetweenReleases(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, TCP: []string{"db"}, Set: []string{"replica.drain_timeout=4s"}})
	r, previous := c.Replicas[0], e2ekit.BuildCommit(t, previousRelease)
	program := filepath.Join(t.TempDir(), "quorate")
	c.Must(os.Symlink(previous, program))
	r.Command = func(cmd *exec.Cmd) { cmd.Path, cmd.Args[0] = program, program }
	worker, err := standin.StartTCPWorker("db1", func(string) {})
	c.Must(err)
	t.Cleanup(worker.Kill)
	c.StartAll()
	e2ekit.AwaitCLI(t, c, "config apply "+c.WriteShared("workers: [{name: db1, url: %q, balancer: db}]", worker.URL()), 0)
	c.AwaitWorkersUp("db1")

	first := r.PID()
	var connections []*standin.TCPClient
	for i, next := range []string{c.Program, c.Program, previous, c.Program} {
		conn, err := standin.DialTCP(r.TCP["db"], e2ekit.Timeout)
		c.Must(err)
		t.Cleanup(conn.Close)
		connections = append(connections, conn)
		c.Must(os.Remove(program))
		c.Must(os.Symlink(next, program))
		c.Must(r.RestartInPlace())
		e2ekit.WaitFor(t, e2ekit.Timeout, "the replica to count all connections", func() error {
			if n := c.Metric(0, "quorate_worker_requests_in_flight"); n != float64(i+1) {
				return fmt.Errorf("it counts %v of %d", n, i+1)
			}
			return nil
		})
		if i < 2 {
			e2ekit.AwaitCLI(t, c, "status", 0, fmt.Sprintf("The old process %d of lb1 stays for 1 request or tunnel.", first))
		}
	}
	for _, conn := range connections {
		c.Must(conn.Echo([]byte("x")))
	}
	c.StopReplica(0)
	for i, conn := range connections {
		if conn.Echo([]byte("x")) == nil {
			t.Errorf("connection %d has outlasted the stop", i+1)
		}
	}
}
