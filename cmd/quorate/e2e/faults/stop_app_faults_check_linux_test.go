//go:build check

package faults

import (
	"errors"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/faultnet"
)

// A worker sends STOP-APP to each proxy in turn and waits for each reply. A fault at the first
// replica must not delay the effect at the others.
func TestCheckLatencyOfStopDuringFaults(t *testing.T) {
	network := faultnet.NewNetwork()
	t.Cleanup(network.Close)
	c := e2ekit.NewCluster(t, localcluster.Config{Network: network, Set: []string{"shared.wait_worker=0s"}}) // so that 503 comes at once
	c.StartAll()
	port := e2ekit.StartStubWorkers(t, 1)[0]
	e2ekit.MustSendMCMP(t, c.Replicas[0].MCMP, "CONFIG", "/", e2ekit.ConfigBody("w1", port))
	e2ekit.MustSendMCMP(t, c.Replicas[0].MCMP, "STATUS", "/", e2ekit.StatusBody("w1", 100))
	next := 0
	// stop calls happen() to inject a fault, then sends STOP-APP for three contexts to the replicas
	// in the given order. For each context, it measures the time until the replicas have replied
	// and all healthy replicas have applied the message. It returns the shortest time, because a
	// busy host can delay any of the three.
	stop := func(what string, order, healthy []int, happen func()) time.Duration {
		t.Helper()
		var paths []string
		for range 3 {
			next++
			path := fmt.Sprintf("/app%d", next)
			paths = append(paths, path)
			e2ekit.MustSendMCMP(t, c.Replicas[0].MCMP, "ENABLE-APP", "/", e2ekit.AppBody("w1", path))
			for _, i := range healthy {
				e2ekit.WaitFor(t, e2ekit.Timeout, path, func() error { return checkHTTPStatus(c, i, path, 200) })
			}
		}
		happen()
		best, how := e2ekit.Timeout, ""
		for _, path := range paths {
			said := time.Now()
			told := make(chan string, 1)
			go func() {
				text := ""
				for _, i := range order {
					a, err := e2ekit.TrySendMCMP(c.Replicas[i].MCMP, "STOP-APP", "/", e2ekit.AppBody("w1", path))
					text += fmt.Sprintf(" %s %d %s after %s %v;", c.Replicas[i].Name, a.Status, a.Type, a.Took.Round(time.Millisecond), err)
				}
				told <- text
			}()
			for _, i := range healthy {
				e2ekit.WaitFor(t, e2ekit.Timeout, path+" to be stopped", func() error { return checkHTTPStatus(c, i, path, 503) })
			}
			force := time.Since(said)
			answers := <-told
			if took := time.Since(said); took < best {
				best, how = took, fmt.Sprintf("in force at all healthy replicas after %s; told to%s", force.Round(time.Millisecond), answers)
			}
		}
		t.Logf("figure: %s: STOP %s", what, how)
		return best
	}
	nothing := func() {}
	usual := stop("all well", []int{0, 1, 2}, []int{0, 1, 2}, nothing)

	sick := c.LeaderIndex()
	others := slices.DeleteFunc([]int{0, 1, 2}, func(i int) bool { return i == sick })
	order := append([]int{sick}, others...)
	var late []time.Duration
	late = append(late, stop("the leader cut off for longer than 3s", order, others, func() {
		network.Set(faultnet.CutOff(c.Replicas[sick].Name))
		e2ekit.WaitFor(t, e2ekit.Timeout, "no leader for long at "+c.Replicas[sick].Name, func() error { return checkRejectsImmediately(c, sick) })
	}))
	network.Set(nil)
	c.AwaitHealthy(0, 1, 2)

	// A frozen replica does not reply. By now, workers have given up on it and send only to the
	// others.
	frozen := c.Replicas[sick].Process()
	late = append(late, stop("one replica frozen", others, others, func() {
		if err := frozen.Signal(syscall.SIGSTOP); err != nil {
			t.Fatal(err)
		}
		waitUnreachable(c, others[0], c.Replicas[sick].Name)
	}))
	if err := frozen.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	c.AwaitHealthy(0, 1, 2)

	// Without a quorum, STOP-APP takes effect only on the replica that receives it.
	last := others[1]
	late = append(late, stop("two of three dead", []int{last}, []int{last}, func() {
		c.KillReplica(sick)
		c.KillReplica(others[0])
		e2ekit.WaitFor(t, e2ekit.Timeout, "no leader for long at "+c.Replicas[last].Name, func() error { return checkRejectsImmediately(c, last) })
	}))
	for _, d := range late {
		if limit := usual + e2ekit.Scale(250*time.Millisecond); d > limit {
			t.Errorf("STOP took %s, %s with all well", d, usual)
		}
	}
}

// checkHTTPStatus sends a request without a session to replica i and returns an error unless the
// response has the wanted status.
func checkHTTPStatus(c *e2ekit.Cluster, i int, path string, want int) error {
	status, _, err := e2ekit.Get(c.Replicas[i].Traffic, path+"/", "")
	if err == nil && status != want {
		err = fmt.Errorf("%s answers %d, want %d", c.Replicas[i].Name, status, want)
	}
	return err
}

// checkRejectsImmediately returns nil if replica i rejects registrations without waiting for a
// leader.
func checkRejectsImmediately(c *e2ekit.Cluster, i int) error {
	a, err := e2ekit.TrySendMCMP(c.Replicas[i].MCMP, "CONFIG", "/", e2ekit.ConfigBody("nobody", 1))
	if err == nil && (a.Status == 200 || a.Took > 200*time.Millisecond) {
		err = fmt.Errorf("%v after %s", a, a.Took)
	}
	return err
}

// waitUnreachable waits until replica i reports the named replica as unreachable.
func waitUnreachable(c *e2ekit.Cluster, i int, name string) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, name+" to be missed", func() error {
		for _, r := range c.Status(i).Replicas {
			if r.Name == name && !r.Reachable {
				return nil
			}
		}
		return errors.New("reachable")
	})
}
