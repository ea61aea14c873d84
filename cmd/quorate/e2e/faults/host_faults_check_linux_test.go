//go:build check

package faults

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// Three hosts go through a series of faults: a power failure during a DNS outage, a disk that
// becomes read-only, blocked log output, and a change of all addresses. Every replica keeps serving
// clients, and the cluster recovers without an operator.
func TestCheckMachinesRecoverFromFaults(t *testing.T) {
	t.Parallel()
	if !e2ekit.RunInNamespaces(t) {
		return
	}
	m := e2ekit.NewMachines(t)
	const broken = 0 // the replica whose disk fails
	disk := newDisk(t, m.Replicas[broken].Dir)
	var logs []*logPipe
	for _, r := range m.Replicas {
		logs = append(logs, newLogPipe(t, r))
	}
	all := []int{0, 1, 2}
	startAll := func() {
		for i := range m.Replicas {
			m.StartReplica(i)
		}
	}

	m.SetDNS(true)
	startAll()
	m.AwaitHealthy(all...)
	w := localcluster.WorkerConfig{Name: "w1", Contexts: []string{"/shop"}, Listen: "192.0.2.254:0"}
	for _, r := range m.Replicas {
		w.Balancers = append(w.Balancers, r.Name+":6666")
	}
	e2ekit.NewWorker(t, w).Register()
	registerProbeWorker(m)
	m.AwaitWorkersUp("w1", probeWorker)

	for i := range m.Replicas {
		m.KillReplica(i)
	}
	m.SetDNS(false)
	startAll()
	for _, r := range m.Replicas {
		e2ekit.WaitFor(t, e2ekit.Timeout, r.Name+" to accept", func() error {
			status, _, err := e2ekit.Get(r.Traffic, "/shop/", "")
			if err == nil && status != http.StatusOK {
				t.Errorf("%s after the power cut: %d", r.Name, status)
			}
			return err
		})
	}
	injectFault(m, "all boot without DNS", all, all, func() {
		time.Sleep(2 * time.Second)
		m.SetDNS(true)
	})

	m.AwaitHealthy(all...)
	if m.LeaderIndex() != broken {
		if code, out, errors := m.RunCLI(broken, "replicas", "transfer", m.Replicas[broken].Name); code != 0 {
			t.Fatal(out, errors)
		}
	}
	others := []int{1, 2}
	injectFault(m, "the leader's disk is read-only", all, others, func() { disk.fail(t) })
	if a := e2ekit.SendMCMP(t, m.Replicas[broken].MCMP, "ENABLE-APP", "/", e2ekit.AppBody("w1", "/refused")); a.Status != http.StatusInternalServerError {
		t.Errorf("a registration at the replica that cannot write: %v", a)
	}
	injectFault(m, "nobody reads the logs", all, others, func() {
		for _, log := range logs {
			log.fill(t)
		}
	})
	for i := range m.Replicas {
		m.SetAddress(i, fmt.Sprintf("192.0.2.%d", i+11))
	}
	injectFault(m, "all have new addresses", all, others, func() { m.SetDNS(true) })

	// When its disk is replaced, the replica exits and its service manager restarts it. Wait until
	// it reports not ready first, so that clients would have moved to other replicas.
	m.ExpectedError = `"msg":"stopping"`
	e2ekit.WaitFor(t, time.Minute, "the replica that cannot write not to be ready", func() error { // takes 5 s of replication lag
		if m.CheckReady(broken) == nil {
			return errors.New("it is ready")
		}
		return nil
	})
	again := make(chan error, 1)
	go func(r *localcluster.Replica) {
		<-r.Process().Ended()
		again <- r.Start()
	}(m.Replicas[broken])
	injectFault(m, "the disk is mounted again", others, all, func() { disk.repair(t) })
	m.Must(<-again)
	m.AwaitHealthy(all...)
}

// probeWorker is the route for which waitRecovered enables contexts.
const probeWorker = "probe"

// registerProbeWorker registers a worker as a script would. One with its own MCMP client registers again
// after a fault, and then removes the contexts that it does not have.
func registerProbeWorker(m *e2ekit.Machines) {
	m.T.Helper()
	address := m.Replicas[0].MCMP
	w := e2ekit.NewWorker(m.T, localcluster.WorkerConfig{Name: probeWorker, Listen: "192.0.2.254:0", Balancers: []string{address}})
	config := fmt.Sprintf("JVMRoute=%s&Host=%s&Port=%d&StickySessionForce=No&Type=http", probeWorker, w.Address.IP, w.Address.Port)
	e2ekit.MustSendMCMP(m.T, address, "CONFIG", "/", config)
	e2ekit.MustSendMCMP(m.T, address, "STATUS", "/", e2ekit.StatusBody(probeWorker, 100))
}

// injectFault calls begin() to cause a fault while clients send requests. No request may fail. The
// asked argument lists the replicas that receive the requests; the whole argument lists the
// replicas that must recover before injectFault returns.
func injectFault(m *e2ekit.Machines, what string, asked, whole []int, begin func()) {
	m.T.Helper()
	c := loadgen.Config{Clients: 6, Rate: 100, Visit: loadgen.Get("/shop/"), Fresh: true}
	for _, i := range asked {
		c.Targets = append(c.Targets, m.Replicas[i].Traffic)
	}
	u := loadgen.Start(m.T, c)
	begin()
	began := time.Now()
	waitRecovered(m, whole)
	took := roundedSince(began)
	u.WaitRequests(50)
	seen := u.Stop()
	m.T.Logf("figure: %s: whole after %s; users: %s", what, took, seen)
}

// waitRecovered waits until each of the replicas has a leader and reaches all others, and a
// registration at any of them takes effect on all of them.
func waitRecovered(m *e2ekit.Machines, replicas []int) {
	m.T.Helper()
	for _, i := range replicas {
		r := m.Replicas[i]
		path := fmt.Sprintf("/told-%s-%d", r.Name, time.Now().UnixNano())
		m.Must(e2ekit.SendMCMPUntilAccepted(r.MCMP, "ENABLE-APP", e2ekit.AppBody(probeWorker, path)))
		for _, other := range replicas {
			at := m.Replicas[other]
			e2ekit.WaitFor(m.T, e2ekit.Timeout, at.Name+" to route by it", func() error {
				// The worker has no application at this path, so ignore the status and check only
				// which worker responded.
				status, worker, err := e2ekit.Get(at.Traffic, path+"/", "")
				if err == nil && worker != probeWorker {
					err = fmt.Errorf("%d", status)
				}
				return err
			})
		}
		e2ekit.WaitFor(m.T, e2ekit.Timeout, r.Name+" to reach all", func() error {
			s, err := m.TryStatus(i)
			if err != nil {
				return err
			}
			if s.Cluster.Leader == "" {
				return fmt.Errorf("no leader")
			}
			for _, other := range s.Replicas {
				if !other.Reachable {
					return fmt.Errorf("%s is unreachable", other.Name)
				}
			}
			return nil
		})
	}
}

func roundedSince(t time.Time) time.Duration { return time.Since(t).Round(10 * time.Millisecond) }
