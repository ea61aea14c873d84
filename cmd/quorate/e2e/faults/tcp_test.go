//go:build e2e && unix

package faults

import (
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/standin"
)

// A tcpCluster is a trio whose replicas each have a TCP listener for the balancer db.
type tcpCluster struct{ *e2ekit.Cluster }

func (c tcpCluster) startWorker(name string) *standin.TCPWorker {
	w, err := standin.StartTCPWorker(name, func(received string) { c.T.Errorf("%s has received %q", name, received) })
	c.Must(err)
	c.T.Cleanup(w.Kill)
	return w
}

func (c tcpCluster) connect(replica int) *standin.TCPClient {
	c.T.Helper()
	client, err := standin.DialTCP(c.Replicas[replica].TCP["db"], e2ekit.Timeout)
	c.Must(err)
	c.T.Cleanup(client.Close)
	return client
}

// connectTo returns a connection through a replica to the given worker.
func (c tcpCluster) connectTo(replica int, worker string) (client *standin.TCPClient) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "a connection to "+worker, func() error {
		client = c.connect(replica)
		if client.Worker == worker {
			return nil
		}
		client.Close()
		return errors.New("reached " + client.Worker)
	})
	return client
}

// wantOnly checks that all new connections through all replicas reach one worker.
func (c tcpCluster) wantOnly(worker string) {
	c.T.Helper()
	for i := range 4 * len(c.Replicas) {
		client := c.connect(i % len(c.Replicas))
		client.Close()
		if client.Worker != worker {
			c.T.Fatalf("a connection has reached %s instead of %s", client.Worker, worker)
		}
	}
}

// awaitOpenConnections waits until lb1 counts the given number of open connections to a drained worker.
func (c tcpCluster) awaitOpenConnections(worker string, want int) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "the connections of "+worker, func() error {
		d, _, err := api.GetWorkerDrain.Call(c.T.Context(), c.Replicas[0], api.WorkerDrainRequest{Route: worker})
		if err == nil && (d.InFlight != want || len(d.Unconfirmed) > 0) {
			return fmt.Errorf("got %+v", d)
		}
		return err
	})
}

func TestTCPConnectionsOutlastDrainsAndRestarts(t *testing.T) {
	t.Parallel()
	c := tcpCluster{e2ekit.NewCluster(t, localcluster.Config{TCP: []string{"db"}})}
	c.StartAll()
	first := c.startWorker("db-1")
	c.WantOutput("workers add db-1 --balancer db --url "+first.URL(), 0)
	c.WantOutput("workers add db-2 --balancer db --url "+c.startWorker("db-2").URL(), 0)
	data := []byte(strings.Repeat("data", 10_000))

	t.Log("a hold and a drain keep the open connection, also that of a replaced process")
	open := c.connectTo(1, "db-1")
	c.WantOutput("hold db-1", 0, "1 open connection")
	c.wantOnly("db-2")
	c.Must(c.Replicas[1].RestartInPlace())
	c.AwaitHealthy()
	c.WantOutput("drain db-1 --no-wait", 0)
	c.awaitOpenConnections("db-1", 1)
	c.WantOutput("drain db-1 --timeout 1s --idle 0s", 1, "1 open connection")
	c.wantOnly("db-2")
	c.Must(open.Echo(data))
	open.Close()
	c.WantOutput("drain db-1 --timeout 40s", 0, "no open connections")
	c.WantOutput("release db-1 --wait", 0)

	t.Log("no connection fails because of a killed worker")
	c.connectTo(2, "db-1").Close()
	first.Kill()
	c.wantOnly("db-2")

	t.Log("an agent registers a worker, and unregisters it after its connection has closed")
	_, port, _ := net.SplitHostPort(c.startWorker("db-3").Address)
	_, mcmp := c.Addresses()
	agent, err := localcluster.Start(exec.Command(c.Program, "agent", "--mcmp", strings.Join(mcmp, ","), "--name", "db-3",
		"--scheme", "tcp", "--port", port, "--balancer", "db", "--stop-timeout", "5m"), filepath.Join(t.TempDir(), "agent.log"))
	c.Must(err)
	defer agent.Kill()
	open = c.connectTo(2, "db-3")
	stopped := make(chan error, 1)
	go func() { stopped <- agent.Stop(e2ekit.Timeout) }()
	for i := range c.Replicas {
		e2ekit.WaitFor(t, e2ekit.Timeout, "the agent to stop its worker", func() error {
			if status := c.WorkerAt(i, "db-3").Contexts[0].Status; status != "STOPPED" {
				return errors.New(status)
			}
			return nil
		})
	}
	c.wantOnly("db-2")
	c.Must(open.Echo(data))
	if !agent.Running() {
		t.Error("the agent has not waited for the connection")
	}
	open.Close()
	c.Must(<-stopped)
	e2ekit.AwaitCLI(t, c.Cluster, "workers db-3", 1, `no worker "db-3"`)
}
