//go:build soak

package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// noHealthChecks keeps health checks from adding to the cost of an operation. Their cost is measured by
// TestSoakScaleWithHealthChecks.
const noHealthChecks = "probe: none"

var (
	registration = []string{"CONFIG /", "ENABLE-APP /", "STATUS /"}
	shutdown     = []string{"DISABLE-APP /", "STOP-APP /", "REMOVE-APP /", "REMOVE-APP /*"}
)

func ownContext(worker int) string { return fmt.Sprintf("/app%d", worker) }
func sharedContext(int) string     { return "/shop" }

func TestSoakScaleWorkers(t *testing.T) {
	t.Run("own context", func(t *testing.T) { startScaleFleet(t, 1, noHealthChecks, ownContext).compareLifeCycle() })
	t.Run("shared context", func(t *testing.T) { startScaleFleet(t, 1, noHealthChecks, sharedContext).compareLifeCycle() })
	t.Run("three replicas", func(t *testing.T) { startScaleFleet(t, 3, noHealthChecks, ownContext).compareLifeCycle() })
}

// This test has one replica, because three that check 10,000 workers need more than two cores.
func TestSoakScaleWithHealthChecks(t *testing.T) {
	f := startScaleFleet(t, 1, "", ownContext)
	f.listen()
	f.compareFirstRegistration()
}

// A scaleFleet sends the messages of the workers of both clusters. Each worker has its own loopback
// address and its own host name.
type scaleFleet struct {
	*scalePair
	context func(worker int) string
	load    int
	sampled map[*scaleCluster]int // the number of scatteredWorkers that the last compareMessages has used
}

func startScaleFleet(t *testing.T, replicas int, health string, context func(int) string) *scaleFleet {
	return &scaleFleet{startScalePair(t, replicas, health), context, 100, map[*scaleCluster]int{}}
}

func (f *scaleFleet) compareFirstRegistration() {
	used := f.sendFromAll(registration, nil)
	f.awaitWorkers(func(c *scaleCluster) int { return c.size })
	f.compareIdle("idle, per second")
	f.checkTransition("registration", used, maxTransitionRatio)
}

func (f *scaleFleet) compareLifeCycle() {
	f.compareFirstRegistration()
	f.compareMessages("STATUS, unchanged", concurrentSenders, "STATUS /")
	f.compareMessages("STATUS, new load factor", concurrentSenders, newLoad)
	f.compareMessages("INFO and CONFIG, unchanged", concurrentSenders, "INFO /", "CONFIG /")
	f.compareMessages("redeployment, one at a time", 1, slices.Concat(shutdown, registration)...)
	f.compareCommands("", "status", "workers", "contexts")
	f.comparePages("/metrics", "/", "/workers", "/workers?by=context", "/workers/w7", "/applications", "/time", "/mod_cluster-manager")
	f.compareTrafficHistory()
	if len(f.clusters[0].Replicas) == 1 { // the archive does not depend on the number of replicas
		f.compareReplay()
	}

	f.checkTransition("graceful shutdown", f.sendFromAll(shutdown, nil), maxTransitionRatio)
	f.awaitWorkers(func(*scaleCluster) int { return 0 })
	f.checkTransition("registration after shutdown", f.sendFromAll(registration, nil), maxTransitionRatio)

	f.compareExpiry()
	f.compareCommands(", all expired", "status")
	f.compareMessages("registration after expiry, one at a time", 1, registration...)
	f.each(func(c *scaleCluster) { f.send(c, scatteredWorkers(c, 0, f.sampled[c]), concurrentSenders, shutdown) })
	used := f.sendFromAll(registration, func() { f.compareCommands(", half expired", "status") })
	f.checkTransition("registration after expiry", used, maxTransitionRatio)
	f.compareRestart()
}

// compareTrafficHistory checks what the console pages take from a five-second cache.
func (f *scaleFleet) compareTrafficHistory() {
	const path = "/api/v1/traffic"
	uncached := scan
	uncached.before = func(c *scaleCluster) {
		if c == f.clusters[0] { // this wait serves both clusters
			time.Sleep(5100 * time.Millisecond)
		}
	}
	f.compare("GET "+path, uncached, func(c *scaleCluster) { c.get(path) })
}

// compareExpiry lets the replicas find that no worker is listening, and then remove the workers.
func (f *scaleFleet) compareExpiry() {
	f.each(func(c *scaleCluster) { c.setHealth("interval: 10s") })
	f.each(func(c *scaleCluster) {
		e2ekit.WaitFor(f.t, 2*e2ekit.Timeout, "all workers to be unreachable", func() error {
			for _, r := range c.Status(0).Replicas {
				if r.UnreachableWorkers < c.size {
					time.Sleep(time.Second)
					return fmt.Errorf("%s reports %d", r.Name, r.UnreachableWorkers)
				}
			}
			return nil
		})
		c.setHealth("interval: 24h")
	})
	reachableIdle := [2]float64{f.clusters[0].idle, f.clusters[1].idle}
	f.compareIdle("idle, per second, all unreachable")
	f.compareCommands(", all unreachable", "status", "workers")

	var used [2]usage
	for i, c := range f.clusters {
		last := 0 // workers expire in the order of their routes
		for worker := range c.size {
			if fmt.Sprint(worker) > fmt.Sprint(last) {
				last = worker
			}
		}
		used[i] = c.measure(func(*scaleCluster) {
			c.setHealth("interval: 24h, remove_after: 1s")
			e2ekit.WaitFor(f.t, 2*e2ekit.Timeout, "the last worker to expire", func() error {
				time.Sleep(100 * time.Millisecond)
				if _, rejected := errors.AsType[rejection](f.sendFrom(c, last, []string{"PING /"})); !rejected {
					return errors.New("it is registered")
				}
				return nil
			})
		})
	}
	f.awaitWorkers(func(*scaleCluster) int { return 0 })
	f.checkTransition("expiry", used, maxScanRatio)
	f.each(func(c *scaleCluster) { c.setHealth(noHealthChecks) })
	f.clusters[0].idle, f.clusters[1].idle = reachableIdle[0], reachableIdle[1]
}

// concurrentSenders is enough for the leader to commit commands in batches.
const concurrentSenders = 16

// compareMessages checks the messages of a few workers, whose number is the same in both clusters. With
// one sender, each command has a log entry of its own. A run is short, so that some runs fall between
// the periodic tasks of the replicas.
func (f *scaleFleet) compareMessages(operation string, senders int, messages ...string) {
	f.t.Helper()
	s := sampling{limit: maxMessageRatio, samples: 30, items: 2*senders - 1}
	clear(f.sampled)
	f.compare(operation, s, func(c *scaleCluster) {
		f.send(c, scatteredWorkers(c, f.sampled[c], s.items), senders, messages)
		f.sampled[c] += s.items
	})
}

// scatteredWorkers returns a part of a sequence that visits all workers in no particular order.
func scatteredWorkers(c *scaleCluster, skip, count int) (workers []int) {
	const prime = 7919
	for i := range count {
		workers = append(workers, (skip+i)*prime%c.size)
	}
	return workers
}

// sendFromAll makes all workers send the messages, a tenth of each cluster at a time. It calls halfway,
// which can be nil, when half of them have done so.
func (f *scaleFleet) sendFromAll(messages []string, halfway func()) (total [2]usage) {
	const steps = 10
	for step := range steps {
		if step == steps/2 && halfway != nil {
			halfway()
		}
		for i, c := range f.clusters {
			workers := scatteredWorkers(c, c.size*step/steps, c.size*(step+1)/steps-c.size*step/steps)
			used := c.measure(func(*scaleCluster) { f.send(c, workers, concurrentSenders, messages) })
			total[i] = usage{total[i].cpu + used.cpu, total[i].elapsed + used.elapsed}
		}
	}
	return total
}

// send makes each worker send the messages, given as method and target, on a connection from its own
// address. A worker starts over after an error, which a busy host can cause.
func (f *scaleFleet) send(c *scaleCluster, workers []int, senders int, messages []string) {
	var group errgroup.Group
	group.SetLimit(senders)
	f.load = f.load%97 + 1
	for _, worker := range workers {
		group.Go(func() error {
			ctx, cancel := e2ekit.TimeoutContext()
			defer cancel()
			return localcluster.Wait(ctx, "the messages to be accepted", func() error { return f.sendFrom(c, worker, messages) })
		})
	}
	c.Must(group.Wait())
}

// A rejection is the text of an MCMP error reply.
type rejection string

func (r rejection) Error() string { return string(r) }

func (f *scaleFleet) sendFrom(c *scaleCluster, worker int, messages []string) error {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: scaleWorkerIP(worker).AsSlice()}}
	conn, err := dialer.Dial("tcp", c.Replicas[worker%len(c.Replicas)].MCMP)
	if err != nil {
		return err
	}
	defer conn.Close()
	replies := bufio.NewReader(conn)
	for _, message := range messages {
		body := f.body(worker, message)
		fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: lb\r\nUser-Agent: ClusterListener/1.0\r\nContent-Length: %d\r\n\r\n%s", message, len(body), body)
		reply, err := http.ReadResponse(replies, nil)
		if err == nil {
			_, err = io.Copy(io.Discard, reply.Body)
		}
		if err == nil && reply.StatusCode != http.StatusOK {
			err = rejection(reply.Header.Get("Mess"))
		}
		if err != nil {
			return fmt.Errorf("%s %s: %w", message, body, err)
		}
	}
	return nil
}

// newLoad is a STATUS whose load factor differs from that of earlier calls of send. The target has no
// meaning to the replica.
const newLoad = "STATUS /changed"

func (f *scaleFleet) body(worker int, message string) string {
	route := fmt.Sprintf("JVMRoute=w%d", worker)
	switch message {
	case "INFO /":
		return ""
	case "CONFIG /":
		return fmt.Sprintf("%s&Host=%s&Port=%d&Type=http", route, scaleWorkerIP(worker), scaleWorkerPort)
	case "STATUS /":
		return route + "&Load=100"
	case newLoad:
		return fmt.Sprintf("%s&Load=%d", route, f.load)
	case "PING /", "REMOVE-APP /*":
		return route
	}
	return fmt.Sprintf("%s&Alias=site%d.example.org&Context=%s", route, worker, f.context(worker))
}

// scaleWorkerPort is outside the ephemeral port range, so that no outgoing connection can occupy it.
const scaleWorkerPort = 8080

func scaleWorkerIP(worker int) netip.Addr {
	return netip.AddrFrom4([4]byte{127, 77, byte(worker / 250), byte(1 + worker%250)})
}

// listen starts one web server on the addresses of all workers.
func (f *scaleFleet) listen() {
	server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	var group sync.WaitGroup
	f.t.Cleanup(func() {
		server.Close()
		group.Wait()
	})
	large := f.clusters[1]
	for worker := range large.size {
		l, err := net.Listen("tcp", netip.AddrPortFrom(scaleWorkerIP(worker), scaleWorkerPort).String())
		large.Must(err)
		group.Go(func() { server.Serve(l) })
	}
}

// awaitWorkers waits until each cluster has the given number of workers.
func (f *scaleFleet) awaitWorkers(want func(*scaleCluster) int) {
	f.each(func(c *scaleCluster) {
		e2ekit.WaitFor(f.t, e2ekit.Timeout, fmt.Sprintf("%d workers", want(c)), func() error {
			if got := c.Status(0).Workers.Total; got != want(c) {
				time.Sleep(time.Second) // the status itself takes CPU time
				return fmt.Errorf("there are %d", got)
			}
			return nil
		})
	})
}
