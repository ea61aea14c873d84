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
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// A workerScenario takes many workers through their life cycle.
type workerScenario struct {
	name     string
	context  func(worker int) string
	replicas int
	senders  int // number of workers that send messages concurrently
}

// registerWithChecks measures the registration with the default health checks. The checks of the
// workers that are already registered count towards it, so the result needs a quiet machine.
func (s workerScenario) registerWithChecks(m *costMeter) {
	m.start(localcluster.Config{Replicas: s.replicas, Set: []string{fmt.Sprintf("shared.limits.workers=%d", m.size)}})
	f := startScaleFleet(m, s)
	m.measure("registration", func() { f.send("CONFIG /", "ENABLE-APP /", "STATUS /") })
	m.measureIdle()
}

func (s workerScenario) runLifeCycle(m *costMeter) {
	m.start(localcluster.Config{Replicas: s.replicas, Set: []string{fmt.Sprintf("shared.limits.workers=%d", m.size), noPeriodicChecks}})
	f := startScaleFleet(m, s)
	admin := m.Replicas[0].Admin

	m.measure("registration", func() { f.send("CONFIG /", "ENABLE-APP /", "STATUS /") })
	f.awaitWorkers(m.size)
	m.measureIdle()
	m.measureRestart()
	m.measureEqualWork("STATUS, unchanged", 1, func() { f.send("STATUS /") })
	m.measureEqualWork("STATUS, new load factor", 1, func() { f.load = f.load%100 + 1; f.send("STATUS /") })
	m.measure("INFO and CONFIG, unchanged", func() { f.send("INFO /", "CONFIG /") })
	m.measureRepeated("quorate status", func() { m.command("status", "--addr", admin) })
	m.measureRepeated("quorate workers", func() { m.command("workers", "--addr", admin) })
	m.measureRepeated("quorate contexts", func() { m.command("contexts", "--addr", admin) })
	m.measureMetrics()
	m.measurePages("/", "/workers", "/workers?by=context", "/workers/w7", "/applications", "/time", "/mod_cluster-manager")
	m.measureTrafficHistory()
	m.measureReplay()

	m.measure("graceful shutdown", func() { f.send("DISABLE-APP /", "STOP-APP /", "REMOVE-APP /", "REMOVE-APP /*") })
	f.awaitWorkers(0)
	m.measure("registration after INFO", func() { f.send("INFO /", "CONFIG /", "ENABLE-APP /", "STATUS /") })

	f.stop()
	m.restart("upstream.health.interval=20s")
	e2ekit.WaitFor(m.t, e2ekit.Timeout, "all workers to be unreachable", func() error {
		time.Sleep(time.Second)
		for _, r := range m.Status(0).Replicas {
			if r.UnreachableWorkers < m.size {
				return fmt.Errorf("%s reports %d", r.Name, r.UnreachableWorkers)
			}
		}
		return nil
	})
	m.measureRepeated("quorate status, all unreachable", func() { m.command("status", "--addr", admin) })
	m.measureRepeated("quorate workers, all unreachable", func() { m.command("workers", "--addr", admin) })

	m.restart("upstream.health.interval=20s", "upstream.health.remove_after=2s")
	m.measure("expiry", func() { f.awaitWorkers(0) })
	f.listen()
	m.restart(noPeriodicChecks)
	m.measure("registration after expiry", func() { f.send("CONFIG /", "ENABLE-APP /", "STATUS /") })
}

// A scaleFleet is a set of workers that share one web server. Each has its own loopback address.
type scaleFleet struct {
	workerScenario
	m    *costMeter
	load int
	stop func()
}

func startScaleFleet(m *costMeter, s workerScenario) *scaleFleet {
	f := &scaleFleet{workerScenario: s, m: m, load: 100}
	f.listen()
	return f
}

// scaleWorkerPort is outside the ephemeral port range, so that no outgoing connection can occupy it.
const scaleWorkerPort = 8080

func scaleWorkerIP(worker int) netip.Addr {
	return netip.AddrFrom4([4]byte{127, 77, byte(worker / 250), byte(1 + worker%250)})
}

func (f *scaleFleet) listen() {
	server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	var group sync.WaitGroup
	f.stop = func() {
		server.Close()
		group.Wait()
	}
	f.m.t.Cleanup(f.stop)
	for worker := range f.m.size {
		l, err := net.Listen("tcp", netip.AddrPortFrom(scaleWorkerIP(worker), scaleWorkerPort).String())
		f.m.Must(err)
		group.Go(func() { server.Serve(l) })
	}
}

// send makes each worker send the messages, given as method and target, on a connection from its own
// address. A worker starts over after an error, which a busy host can cause.
func (f *scaleFleet) send(messages ...string) {
	var group errgroup.Group
	group.SetLimit(f.senders)
	for worker := range f.m.size {
		group.Go(func() error {
			ctx, cancel := e2ekit.TimeoutContext()
			defer cancel()
			return localcluster.Wait(ctx, "the messages to be accepted", func() error { return f.sendFrom(worker, messages) })
		})
	}
	f.m.Must(group.Wait())
}

func (f *scaleFleet) sendFrom(worker int, messages []string) error {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: scaleWorkerIP(worker).AsSlice()}}
	conn, err := dialer.Dial("tcp", f.m.Replicas[worker%f.replicas].MCMP)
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
			err = errors.New(reply.Header.Get("Mess"))
		}
		if err != nil {
			return fmt.Errorf("%s %s: %w", message, body, err)
		}
	}
	return nil
}

func (f *scaleFleet) body(worker int, message string) string {
	route := fmt.Sprintf("JVMRoute=w%d", worker)
	switch {
	case message == "INFO /":
		return ""
	case message == "CONFIG /":
		return fmt.Sprintf("%s&Host=%s&Port=%d&Type=http", route, scaleWorkerIP(worker), scaleWorkerPort)
	case message == "STATUS /":
		return fmt.Sprintf("%s&Load=%d", route, f.load)
	case strings.HasSuffix(message, "*"):
		return route
	}
	return fmt.Sprintf("%s&Alias=site%d.example.org&Context=%s", route, worker, f.context(worker))
}

// awaitWorkers waits until the given number of workers is registered. It polls rarely, because the
// status itself takes CPU time.
func (f *scaleFleet) awaitWorkers(want int) {
	e2ekit.WaitFor(f.m.t, 5*e2ekit.Timeout, fmt.Sprintf("%d workers", want), func() error {
		if got := f.m.Status(0).Workers.Total; got != want {
			time.Sleep(2 * time.Second)
			return fmt.Errorf("there are %d", got)
		}
		return nil
	})
}
