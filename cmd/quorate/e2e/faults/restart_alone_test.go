//go:build e2e

package faults

import (
	"context"
	"fmt"
	"net"
	"os"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/mcmp/client"
	"github.com/quorate/quorate/test/e2ekit"
)

// All replicas are killed and only one is restarted. Without a leader or quorum, it still routes by
// its last known state.
func TestLoneReplicaRoutesByLastKnownState(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	var balancers []string
	for _, r := range c.Replicas {
		balancers = append(balancers, r.MCMP)
	}
	// Each replica gets its own worker, so that testing one replica does not affect the next.
	var workers []*localcluster.Worker
	for i := range c.Replicas {
		w := e2ekit.NewWorker(t, localcluster.WorkerConfig{Name: fmt.Sprintf("w%d", i), Contexts: []string{"/shop", fmt.Sprintf("/app%d", i)}, Balancers: balancers})
		runStatusCycle(w)
		workers = append(workers, w)
	}
	c.AwaitWorkersUp("w0", "w1", "w2")
	ports := e2ekit.StartStubWorkers(t, 2)
	e2ekit.MustSendMCMP(t, balancers[0], "CONFIG", "/", e2ekit.ConfigBody("raw", ports[0]))
	e2ekit.MustSendMCMP(t, balancers[0], "STATUS", "/", e2ekit.StatusBody("raw", 100))
	for i, b := range balancers {
		e2ekit.MustSendMCMP(t, b, "ENABLE-APP", "/", e2ekit.AppBody("raw", fmt.Sprintf("/last%d", i)))
	}
	for _, r := range c.Replicas {
		r.Process().Signal(os.Kill)
	}
	for i := range c.Replicas {
		<-c.Replicas[i].Process().Ended()
	}
	localcluster.CloseIdle()

	for i, r := range c.Replicas {
		began := time.Now()
		c.StartReplica(i)
		// The replica responds correctly as soon as it accepts connections.
		var conn net.Conn
		e2ekit.WaitFor(t, e2ekit.Timeout, r.Name+" to accept", func() (err error) {
			conn, err = net.Dial("tcp", r.Traffic)
			return err
		})
		accepts := time.Since(began)
		first := localcluster.NewUser(r.Traffic)
		first.Adopt(conn)
		acknowledged := []string{fmt.Sprintf("/last%d", i), "/shop", "/app0", "/app1", "/app2"}
		for n, path := range acknowledged {
			if err := first.Ask(path + "/"); err != nil {
				t.Errorf("%s alone: request %d, %s/: %v", r.Name, n+1, path, err)
			}
		}
		first.HangUp()
		asked := time.Since(began)

		// Registering a new worker needs a quorum.
		refused := e2ekit.SendMCMP(t, r.MCMP, "CONFIG", "/", e2ekit.ConfigBody("new", ports[1]))
		if refused.Status != 500 || refused.Type != "MEM" {
			t.Errorf("%s alone: new CONFIG: %v, want 500 MEM", r.Name, refused)
		}

		c.WaitStatusOutput(i, 3, "No quorum: 1/3 voters, 2 needed. No leader", "Still routing traffic with the last known state (index ")

		// A registered worker continues unaffected.
		w := workers[i]
		for period := range 2 {
			runStatusCycle(w)
			if s := w.MCMP.States()[i].State; s != client.OK {
				t.Errorf("%s alone: worker's period %d: %s, want OK", r.Name, period+1, s)
			}
		}
		// A context that the worker stops receives no more requests.
		path := fmt.Sprintf("/app%d", i)
		cookie := "C0FFEE." + w.Name
		if status, _, err := e2ekit.Get(r.Traffic, path+"/", cookie); status != 200 {
			t.Errorf("%s alone: %s/ before STOP: %d, %v", r.Name, path, status, err)
		}
		stop, cancel := context.WithTimeout(context.Background(), e2ekit.Timeout)
		left, err := w.MCMP.StopContext(stop, "localhost", path)
		cancel()
		stopped := time.Now()
		status, _, _ := e2ekit.Get(r.Traffic, path+"/", "")
		if status != 503 {
			t.Errorf("%s alone: %s/ after STOP: %d, want 503", r.Name, path, status)
		}
		withSession, _, _ := e2ekit.Get(r.Traffic, path+"/", cookie)
		periods := 0
		for ; withSession == 200 && periods < 3; periods++ {
			runStatusCycle(w)
			withSession, _, _ = e2ekit.Get(r.Traffic, path+"/", cookie)
		}
		if withSession != 503 {
			t.Errorf("%s alone: %s/ of a session after STOP and %d periods: %d, want 503", r.Name, path, periods, withSession)
		}
		if status, _, _ := e2ekit.Get(r.Traffic, "/shop/", ""); status != 200 {
			t.Errorf("%s alone: /shop/ after STOP of %s: %d, want 200", r.Name, path, status)
		}
		t.Logf("figure: %s alone: accepts after %s, %d contexts right by then %s; new CONFIG %d %s after %s; worker OK for two periods; STOP (%d left, %v): new users 503 at once, sessions after %d periods, %s",
			r.Name, accepts.Round(time.Millisecond), len(acknowledged), asked.Round(time.Millisecond), refused.Status, refused.Type, refused.Took.Round(time.Millisecond),
			left, err, periods, time.Since(stopped).Round(time.Millisecond))
		c.KillReplica(i)
	}

	// Restarted together, the replicas form a cluster again and nothing is lost. A replica that was
	// killed before it received the last entry gets it from the leader.
	c.StartAll()
	c.CheckSameState()
	for _, r := range c.Replicas {
		for n := range c.Replicas {
			path := fmt.Sprintf("/last%d", n)
			if status, _, err := e2ekit.Get(r.Traffic, path+"/", ""); status != 200 {
				t.Errorf("%s: %s/ after the restart of all: %d, %v", r.Name, path, status, err)
			}
		}
	}
}

// runStatusCycle runs one status period of a worker that does not register in the background.
func runStatusCycle(w *localcluster.Worker) error {
	ctx, cancel := e2ekit.TimeoutContext()
	defer cancel()
	return w.Cycle(ctx)
}
