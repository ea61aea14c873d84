//go:build e2e

package faults

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// A worker dies under load. No GET request fails, except those whose response had already started.
func TestWorkerKillFailsNoGET(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	w1, w2, w3 := c.StartWorker("w1", "/shop"), c.StartWorker("w2", "/shop"), c.StartWorker("w3", "/shop")
	var targets []string
	for _, r := range c.Replicas {
		targets = append(targets, r.Traffic)
	}
	visit := loadgen.Get("/shop/?do=slow&for=40ms", "/shop/?do=stream&for=100ms", "/shop/a?b=c", "/shop/d")
	// Half of the clients have sessions. Those of the dead worker fail over.
	withSessions := loadgen.Start(t, loadgen.Config{Targets: targets, Clients: 20, Rate: 150, Visit: visit, Sessions: true})
	without := loadgen.Start(t, loadgen.Config{Targets: targets, Clients: 20, Rate: 150, Visit: visit})
	withSessions.WaitRequests(200)
	for _, load := range []*loadgen.Load{withSessions, without} {
		load.Tolerate("truncated", func(r loadgen.Record) bool { return r.Stage == loadgen.Truncated })
	}
	busy := w2.Connections()
	w2.Kill()
	withSessions.WaitRequests(300)
	without.WaitRequests(200)
	for i, r := range c.Replicas {
		e2ekit.WaitFor(t, e2ekit.Timeout, r.Name+" to tell that w2 is gone", func() error {
			if w := c.WorkerAt(i, "w2"); w.Status != "unreachable" {
				return fmt.Errorf("%s: %s", w.Status, w.Why)
			}
			return nil
		})
		for _, name := range []string{"w1", "w3"} {
			if w := c.WorkerAt(i, name); w.Status != "up" {
				t.Errorf("%s: %s is %s (%s), and is well", r.Name, name, w.Status, w.Why)
			}
		}
	}
	for _, got := range []loadgen.Records{withSessions.Stop(), without.Stop()} {
		t.Logf("figure: worker killed with %d connections: %s", busy, got)
		if len(got.ServedBy("w1")) == 0 || len(got.ServedBy("w2")) == 0 || len(got.ServedBy("w3")) == 0 {
			t.Errorf("a worker served no request: %s", got)
		}
		if len(got.Excused()) > len(got)/20 {
			t.Errorf("%d of %d answers were cut", len(got.Excused()), len(got))
		}
	}
	if n := w1.Served.Load() + w3.Served.Load(); n == 0 {
		t.Error("the others served nothing")
	}
}

// Like Tomcat, the restarted worker listens before it registers. A session ID shows who it is.
func TestOnlyWorkerServesAgainBeforeItRegisters(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	crashed := c.StartWorker("w1", "/shop")
	awaitWorker := func(isAwaited bool) {
		for i, r := range c.Replicas {
			e2ekit.WaitFor(t, e2ekit.Timeout, r.Name+" to check the worker", func() error {
				if w := c.WorkerAt(i, "w1"); w.Status != "unreachable" || w.Awaited != isAwaited {
					return fmt.Errorf("it is %s: %s", w.Status, w.Why)
				}
				return nil
			})
		}
	}
	crashed.Kill()
	awaitWorker(false)
	e2ekit.NewWorker(t, localcluster.WorkerConfig{
		Name: "w1", Contexts: []string{"/shop"}, Listen: crashed.Address.String(), Balancers: []string{c.Replicas[0].MCMP},
	})
	awaitWorker(true)
	for _, r := range c.Replicas {
		got := loadgen.NewClient(loadgen.Config{Fresh: true}).SendTo(r.Traffic, loadgen.Request{Path: "/shop/"})
		if got.Status != http.StatusOK {
			t.Errorf("%s: status %d, error %v", r.Name, got.Status, got.Err)
		}
	}
}

// A crash is the worker's fault. If its application's checks failed too, it would raise a second
// alert, and would need `rise` checks after its STATUS.
func TestCrashedWorkerDoesNotFailItsApplicationsHealthCheck(t *testing.T) {
	t.Parallel()
	const check = "shared.applications[0].health_check."
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{
		"shared.applications[0].context=/shop", check + "path=/shop/plain", check + "interval=1s", check + "fall=5",
	}})
	c.StartAll()
	survivor := c.StartWorker("w1", "/shop")
	crashed := c.StartWorker("w2", "/shop")
	awaitRoundsOfChecks := func(w *localcluster.Worker, rounds int) {
		want := int(w.Served.Load()) + rounds*len(c.Replicas)
		e2ekit.WaitFor(t, e2ekit.Timeout, "the health checks", func() error {
			if served := int(w.Served.Load()); served < want {
				return fmt.Errorf("%d of %d requests", served, want)
			}
			return nil
		})
	}
	awaitSessionOn := func(want string) {
		for _, r := range c.Replicas {
			e2ekit.WaitFor(t, e2ekit.Timeout, r.Name+" to route the session to "+want, func() error {
				request := loadgen.Request{Path: "/shop/plain;jsessionid=a.w2"}
				if got := loadgen.NewClient(loadgen.Config{Fresh: true}).SendTo(r.Traffic, request); got.Worker != want {
					return fmt.Errorf("worker %q, status %d, error %v", got.Worker, got.Status, got.Err)
				}
				return nil
			})
		}
	}
	awaitRoundsOfChecks(crashed, 3)
	crashed.Kill()
	awaitSessionOn("w1")
	awaitRoundsOfChecks(survivor, 7) // more than `fall`
	e2ekit.NewWorker(t, localcluster.WorkerConfig{
		Name: "w2", Contexts: []string{"/shop"}, Listen: crashed.Address.String(), Balancers: []string{c.Replicas[0].MCMP},
	}).Register()
	awaitSessionOn("w2")
	for _, r := range c.Replicas {
		if lines, err := r.LogLines("application unhealthy"); len(lines) > 0 || err != nil {
			t.Errorf("%s has logged %v, error %v", r.Name, lines, err)
		}
	}
}

// A replica that has just started has not checked any worker yet, which must not make a dead worker
// appear reachable.
func TestRestartedReplicaDoesNotReviveDeadWorker(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartWorker("w1", "/shop")
	w2 := c.StartWorker("w2", "/shop")
	late, other := c.FollowerIndex(), c.LeaderIndex()
	c.StopReplica(late)
	w2.Kill()
	e2ekit.WaitFor(t, e2ekit.Timeout, "the others to miss w2", func() error {
		if w := c.WorkerAt(other, "w2"); w.Status != "unreachable" {
			return fmt.Errorf("%s: %s", w.Status, w.Why)
		}
		return nil
	})
	c.StartReplica(late)
	name := c.Replicas[late].Name
	e2ekit.WaitFor(t, e2ekit.Timeout, name+" to check w2", func() error {
		w := c.WorkerAt(other, "w2")
		if w.Status != "unreachable" {
			t.Fatalf("%s: %s", w.Status, w.Why)
		}
		if _, checked := w.Reachable[name]; !checked {
			return fmt.Errorf("reachable: %v", w.Reachable)
		}
		return nil
	})
}

// No invalid request or response causes a worker to be marked as down.
func TestRequestsMarkNoWorkerDown(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{
		"upstream.response_timeout=300ms", // a slow page becomes a 504
		"traffic.timeouts.body=1s",
	}})
	c.StartAll()
	names := []string{"w1", "w2"}
	for _, n := range names {
		c.StartWorker(n, "/shop")
	}
	requests := []string{
		"GET /shop/?do=status&code=500 HTTP/1.1\r\nHost: x\r\n\r\n",
		"GET /shop/?do=status&code=503 HTTP/1.1\r\nHost: x\r\n\r\n",
		"GET /shop/?do=status&code=404 HTTP/1.1\r\nHost: x\r\n\r\n",
		"GET /shop/?do=slow&for=1s HTTP/1.1\r\nHost: x\r\n\r\n", // times out with 504
		"GET /shop/?do=cut HTTP/1.1\r\nHost: x\r\n\r\n",
		"GET /shop/?do=garbage HTTP/1.1\r\nHost: x\r\n\r\n",
		"POST /shop/?do=garbage HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nabc",
		"POST /shop/ HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\nnever finished",
		"POST /shop/ HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n",
		"GET /shop/ HTTP/1.1\r\nHost: x\r\nX: " + strings.Repeat("x", 40<<10) + "\r\n\r\n",
		"GET /shop/ HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n",
		"GET /shop/../../etc HTTP/1.1\r\nHost: x\r\n\r\n",
		"BREW /shop/ HTTP/1.1\r\nHost: x\r\n\r\n",
		"CONFIG /shop/ HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n",
		"no HTTP at all\r\n\r\n",
	}
	// Each request is sent twice: by a client that waits for the response, and by one that
	// disconnects.
	const rounds = 4
	var group sync.WaitGroup
	stop := make(chan struct{})
	watched := 0
	group.Go(func() {
		for {
			for i, r := range c.Replicas {
				for _, w := range c.Workers(i) {
					watched++
					if w.Status != "up" {
						t.Errorf("%s: %s is %s: %s", r.Name, w.Route, w.Status, w.Why)
						return
					}
				}
			}
			select {
			case <-stop:
				return
			case <-time.After(20 * time.Millisecond):
			}
		}
	})
	var users sync.WaitGroup
	answered := make([]int, len(c.Replicas))
	for i, r := range c.Replicas {
		users.Go(func() {
			for n := range rounds * len(requests) {
				text := requests[n%len(requests)]
				for _, patient := range []bool{true, false} {
					if sendGarbage(r.Traffic, text, patient) {
						answered[i]++
					}
				}
			}
		})
	}
	users.Wait()
	// Wait for further STATUS messages and health checks, which would reveal a worker marked as
	// down.
	for _, n := range names {
		before := c.Metric(0, "quorate_mcmp_messages_total", `command="STATUS"`)
		e2ekit.WaitFor(t, e2ekit.Timeout, n+"'s next STATUS", func() error {
			if now := c.Metric(0, "quorate_mcmp_messages_total", `command="STATUS"`); now < before+2 {
				return fmt.Errorf("%v since %v", now, before)
			}
			return nil
		})
	}
	close(stop)
	group.Wait()
	unreachable := 0
	for i, r := range c.Replicas {
		lines := c.LogLines(i, "worker unreachable")
		unreachable += len(lines)
		if len(lines) > 0 {
			t.Errorf("%s: %v", r.Name, lines[0])
		}
		if answered[i] == 0 {
			t.Errorf("%s answered nothing", r.Name)
		}
		if status, _, err := e2ekit.Get(r.Traffic, "/shop/", ""); status != 200 {
			t.Errorf("%s afterwards: %d, %v", r.Name, status, err)
		}
	}
	t.Logf("figure: %d requests of %d bad kinds, half of them abandoned, %d answered: %d looks at the workers found them up, %d lines \"worker unreachable\"",
		2*rounds*len(requests)*len(c.Replicas), len(requests), answered[0]+answered[1]+answered[2], watched, unreachable)
}

// sendGarbage sends text on a new connection and reports whether a response arrived. If the patient
// argument is false, it disconnects within 20 ms.
func sendGarbage(addr, text string, patient bool) bool {
	conn, err := net.DialTimeout("tcp", addr, 5*time.Second)
	if err != nil {
		return false
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(3 * time.Second))
	io.WriteString(conn, text)
	if !patient {
		conn.SetReadDeadline(time.Now().Add(rand.N(20 * time.Millisecond)))
		conn.(*net.TCPConn).SetLinger(rand.IntN(2) - 1) // 0 resets the connection; -1 closes it normally
	}
	head := make([]byte, 9)
	n, _ := io.ReadFull(conn, head)
	return bytes.HasPrefix(head[:n], []byte("HTTP/1.1 "))
}
