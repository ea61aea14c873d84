package e2e

import (
	"context"
	"fmt"
	"net"
	"os"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/mcmp/client"
)

// All replicas are killed and only one is restarted. Without a leader or quorum, it still routes by
// its last known state.
func TestRestartedAlone(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	var balancers []string
	for _, r := range c.Replicas {
		balancers = append(balancers, r.MCMP)
	}
	// Each replica gets its own worker, so that testing one replica does not affect the next.
	var workers []*worker
	for i := range c.Replicas {
		w := newWorker(t, workerConfig{Name: fmt.Sprintf("w%d", i), Contexts: []string{"/shop", fmt.Sprintf("/app%d", i)}, Balancers: balancers})
		cycle(w)
		workers = append(workers, w)
	}
	c.waitUp("w0", "w1", "w2")
	ports := farm(t, 2)
	mustSend(t, balancers[0], "CONFIG", "/", configOf("raw", ports[0]))
	mustSend(t, balancers[0], "STATUS", "/", loadOf("raw", 100))
	for i, b := range balancers {
		mustSend(t, b, "ENABLE-APP", "/", appOf("raw", fmt.Sprintf("/last%d", i)))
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
		c.start(i)
		// The replica responds correctly as soon as it accepts connections.
		var conn net.Conn
		waitFor(t, patience, r.Name+" to accept", func() (err error) {
			conn, err = net.Dial("tcp", r.Traffic)
			return err
		})
		accepts := time.Since(began)
		first := localcluster.NewUser(r.Traffic)
		first.Adopt(conn)
		acknowledged := []string{fmt.Sprintf("/last%d", i), "/shop", "/app0", "/app1", "/app2"}
		for n, path := range acknowledged {
			if _, err := first.Ask(path + "/"); err != nil {
				t.Errorf("%s alone: request %d, %s/: %v", r.Name, n+1, path, err)
			}
		}
		first.HangUp()
		asked := time.Since(began)

		// Registering a new worker needs a quorum. It is rejected immediately, not after
		// mcmp.reply_budget (5 s).
		refused := send(t, r.MCMP, "CONFIG", "/", configOf("new", ports[1]))
		if refused.Status != 500 || refused.Type != "MEM" || refused.Took > 4*time.Second {
			t.Errorf("%s alone: new CONFIG: %v after %s, want 500 MEM at once", r.Name, refused, refused.Took)
		}

		c.says(i, 3, "No quorum: 1/3 voters, 2 needed. No leader", "Still routing traffic with the last known state (index ")

		// A registered worker continues unaffected.
		w := workers[i]
		for period := range 2 {
			cycle(w)
			if s := w.MCMP.States()[i].State; s != client.OK {
				t.Errorf("%s alone: worker's period %d: %s, want OK", r.Name, period+1, s)
			}
		}
		// A context that the worker stops receives no more requests.
		path := fmt.Sprintf("/app%d", i)
		cookie := "C0FFEE." + w.Name
		if status, _, err := get(r.Traffic, path+"/", cookie); status != 200 {
			t.Errorf("%s alone: %s/ before STOP: %d, %v", r.Name, path, status, err)
		}
		stop, cancel := context.WithTimeout(context.Background(), patience)
		left, err := w.MCMP.StopContext(stop, "localhost", path)
		cancel()
		stopped := time.Now()
		status, _, _ := get(r.Traffic, path+"/", "")
		if status != 503 {
			t.Errorf("%s alone: %s/ after STOP: %d, want 503", r.Name, path, status)
		}
		withSession, _, _ := get(r.Traffic, path+"/", cookie)
		periods := 0
		for ; withSession == 200 && periods < 3; periods++ {
			cycle(w)
			withSession, _, _ = get(r.Traffic, path+"/", cookie)
		}
		if withSession != 503 {
			t.Errorf("%s alone: %s/ of a session after STOP and %d periods: %d, want 503", r.Name, path, periods, withSession)
		}
		if status, _, _ := get(r.Traffic, "/shop/", ""); status != 200 {
			t.Errorf("%s alone: /shop/ after STOP of %s: %d, want 200", r.Name, path, status)
		}
		t.Logf("figure: %s alone: accepts after %s, %d contexts right by then %s; new CONFIG %d %s after %s; worker OK for two periods; STOP (%d left, %v): new users 503 at once, sessions after %d periods, %s",
			r.Name, accepts.Round(time.Millisecond), len(acknowledged), asked.Round(time.Millisecond), refused.Status, refused.Type, refused.Took.Round(time.Millisecond),
			left, err, periods, time.Since(stopped).Round(time.Millisecond))
		c.kill(i)
	}

	// Restarted together, the replicas form a cluster again and nothing is lost. A replica that was
	// killed before it received the last entry gets it from the leader.
	c.startAll()
	c.sameState()
	for _, r := range c.Replicas {
		for n := range c.Replicas {
			path := fmt.Sprintf("/last%d", n)
			if status, _, err := get(r.Traffic, path+"/", ""); status != 200 {
				t.Errorf("%s: %s/ after the restart of all: %d, %v", r.Name, path, status, err)
			}
		}
	}
}
