//go:build check

package scale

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

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// noHealthChecks keeps health checks from adding to the cost of an operation. Their cost is measured by
// TestCheckScaleWithHealthChecks.
const noHealthChecks = "probe: none"

var (
	registration = []string{"CONFIG /", "ENABLE-APP /", "STATUS /"}
	shutdown     = []string{"DISABLE-APP /", "STOP-APP /", "REMOVE-APP /", "REMOVE-APP /*"}
)

func ownContext(worker int) string { return fmt.Sprintf("/app%05d", worker) }
func sharedContext(int) string     { return "/shop" }

func TestCheckScaleWorkers(t *testing.T) {
	t.Run("own context", func(t *testing.T) { startScaleFleet(t, 1, noHealthChecks, ownContext).compareLifeCycle() })
	t.Run("shared context", func(t *testing.T) {
		testenv.SkipIfShort(t)
		startScaleFleet(t, 1, noHealthChecks, sharedContext).compareLifeCycle()
	})
	t.Run("three replicas", func(t *testing.T) {
		testenv.SkipIfShort(t)
		startScaleFleet(t, 3, noHealthChecks, ownContext).compareLifeCycle()
	})
}

func TestCheckScaleWithHealthChecks(t *testing.T) {
	testenv.SkipIfShort(t)
	f := startScaleFleet(t, 1, "interval: 1s", ownContext)
	f.listen()
	f.compareFirstRegistration()
}

// A scaleFleet sends the messages of the workers of both clusters. Each worker has its own loopback
// address and its own host name. All names have the same length, because some loops visit each byte.
type scaleFleet struct {
	*scalePair
	context func(worker int) string
}

func startScaleFleet(t *testing.T, replicas int, health string, context func(int) string) *scaleFleet {
	return &scaleFleet{startScalePair(t, replicas, health), context}
}

func (f *scaleFleet) compareFirstRegistration() {
	f.compareMessages("registration", 0, f.large.size, concurrentSenders, registration...)
	f.awaitWorkers(func(c *scaleCluster) int { return c.size })
	f.compareIdle("")
}

func (f *scaleFleet) compareLifeCycle() {
	all, half, tenth := f.large.size, f.large.size/2, f.large.size/10
	f.compareFirstRegistration()
	f.compareMessages("STATUS, unchanged", 0, all, concurrentSenders, "STATUS /")
	f.compareMessages("STATUS, new load factor", 0, all, concurrentSenders, newLoad)
	f.compareMessages("INFO and CONFIG, unchanged", 0, all, concurrentSenders, "INFO /", "CONFIG /")
	f.compareMessages("redeployment of a tenth, one at a time", 0, tenth, 1, slices.Concat(shutdown, registration)...)
	f.compareCommands("", "status", "workers", "contexts")
	f.comparePages("/api/v1/traffic") // before the console pages, which would fill its cache
	f.comparePages("/metrics", "/", "/workers", "/workers?by=context", "/workers/w00007", "/applications", "/time", "/mod_cluster-manager")
	if len(f.large.Replicas) == 1 { // the archive does not depend on the number of replicas
		f.compareReplay()
	}

	f.compareMessages("graceful shutdown", 0, all, concurrentSenders, shutdown...)
	f.awaitWorkers(func(*scaleCluster) int { return 0 })
	f.compareMessages("registration after shutdown", 0, all, concurrentSenders, registration...)

	f.compareExpiry()
	f.compareCommands(", all expired", "status")
	f.compareMessages("return of a tenth, one at a time", 0, tenth, 1, registration...)
	f.compareMessages("return of the rest of the first half", tenth, half, concurrentSenders, registration...)
	f.compareCommands(", half expired", "status")
	f.compareMessages("return of the second half", half, all, concurrentSenders, registration...)
	f.compareRestart()
}

// compareExpiry lets the replicas find that no worker is listening, and then remove the workers.
func (f *scaleFleet) compareExpiry() {
	f.each(func(c *scaleCluster) { c.setHealth("interval: 2s") })
	f.each(func(c *scaleCluster) {
		e2ekit.WaitFor(f.t, 2*e2ekit.Timeout, "all workers to be unreachable", func() error {
			for _, r := range c.status().Replicas {
				if r.UnreachableWorkers < c.size {
					time.Sleep(time.Second)
					return fmt.Errorf("%s reports %d", r.Name, r.UnreachableWorkers)
				}
			}
			return nil
		})
		c.setHealth("interval: 24h")
	})
	f.compareIdle(", all unreachable")
	f.compareCommands(", all unreachable", "status", "workers")

	f.compare("expiry", func(c *scaleCluster) {
		last := c.size - 1 // workers expire in the order of their routes
		c.setHealth("interval: 24h, remove_after: 1s")
		e2ekit.WaitFor(f.t, 2*e2ekit.Timeout, "the last worker to expire", func() error {
			time.Sleep(100 * time.Millisecond)
			if _, rejected := errors.AsType[rejection](f.sendFrom(c, last, []string{"PING /"})); !rejected {
				return errors.New("it is registered")
			}
			return nil
		})
	})
	f.awaitWorkers(func(*scaleCluster) int { return 0 })
	f.each(func(c *scaleCluster) { c.setHealth(noHealthChecks) })
}

// concurrentSenders is enough for the leader to commit commands in batches. With one sender, each
// command has a log entry of its own.
const concurrentSenders = 16

// compareMessages checks messages, given as method and target. The senders are a range of the large
// cluster's workers in a scattered order, and the same share of the small cluster's. Both clusters
// advance together, so that they always have the same share of their workers.
func (f *scaleFleet) compareMessages(operation string, from, to, concurrency int, messages ...string) {
	f.t.Helper()
	var group errgroup.Group
	group.SetLimit(concurrency)
	send := func(c *scaleCluster, turn int) {
		const prime = 7919
		worker := turn * prime % c.size
		group.Go(func() error { // a worker starts over after an error, which a busy host can cause
			ctx, cancel := e2ekit.TimeoutContext()
			defer cancel()
			return localcluster.Wait(ctx, "the messages to be accepted", func() error { return f.sendFrom(c, worker, messages) })
		})
	}
	f.compareTogether(operation, func() {
		for turn := from; turn < to; turn++ {
			send(f.large, turn)
			if turn%sizeFactor == 0 {
				send(f.small, turn/sizeFactor)
			}
		}
		f.large.Must(group.Wait())
	})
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

// newLoad is a STATUS with another load factor. The target has no meaning to the replica.
const newLoad = "STATUS /changed"

func (f *scaleFleet) body(worker int, message string) string {
	route := fmt.Sprintf("JVMRoute=w%05d", worker)
	switch message {
	case "INFO /":
		return ""
	case "CONFIG /":
		return fmt.Sprintf("%s&Host=%s&Port=%d&Type=http", route, scaleWorkerIP(worker), scaleWorkerPort)
	case "STATUS /":
		return route + "&Load=100"
	case newLoad:
		return route + "&Load=50"
	case "PING /", "REMOVE-APP /*":
		return route
	}
	return fmt.Sprintf("%s&Alias=site%05d.example.org&Context=%s", route, worker, f.context(worker))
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
	for worker := range f.large.size {
		l, err := net.Listen("tcp", netip.AddrPortFrom(scaleWorkerIP(worker), scaleWorkerPort).String())
		f.large.Must(err)
		group.Go(func() { server.Serve(l) })
	}
}

// awaitWorkers waits until each cluster has the given number of workers.
func (f *scaleFleet) awaitWorkers(want func(*scaleCluster) int) {
	f.each(func(c *scaleCluster) {
		e2ekit.WaitFor(f.t, e2ekit.Timeout, fmt.Sprintf("%d workers", want(c)), func() error {
			if got := c.status().Workers.Total; got != want(c) {
				time.Sleep(time.Second) // a status visits every worker
				return fmt.Errorf("there are %d", got)
			}
			return nil
		})
	})
}
