//go:build check

package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"
)

// Three hosts go through a series of faults: a power failure during a DNS outage, a disk that
// becomes read-only, blocked log output, and a change of all addresses. Every replica keeps serving
// clients, and the cluster recovers without an operator.
func TestCheckMachinesInTrouble(t *testing.T) {
	t.Parallel()
	if !apart(t) {
		return
	}
	m := newMachines(t)
	const broken = 0 // the replica whose disk fails
	disk := newDisk(t, m.Replicas[broken].Dir)
	var logs []*unread
	for _, r := range m.Replicas {
		logs = append(logs, logUnread(t, r))
	}
	all := []int{0, 1, 2}
	startAll := func() {
		for i := range m.Replicas {
			m.start(i)
		}
	}

	m.dns(true)
	startAll()
	m.waitHealthy(all...)
	w := workerConfig{Name: "w1", Contexts: []string{"/shop"}, Listen: "192.0.2.254:0"}
	for _, r := range m.Replicas {
		w.Balancers = append(w.Balancers, r.Name+":6666")
	}
	newWorker(t, w).Register()
	m.waitUp("w1")

	for i := range m.Replicas {
		m.kill(i)
	}
	m.dns(false)
	startAll()
	for _, r := range m.Replicas {
		waitFor(t, patience, r.Name+" to accept", func() error {
			status, _, err := get(r.Traffic, "/shop/", "")
			if err == nil && status != http.StatusOK {
				t.Errorf("%s after the power cut: %d", r.Name, status)
			}
			return err
		})
	}
	m.trouble("all boot without DNS", all, all, func() {
		time.Sleep(2 * time.Second)
		m.dns(true)
	})

	m.waitHealthy(all...)
	if m.leader() != broken {
		if code, out, errors := m.quorate(broken, "replicas", "transfer", m.Replicas[broken].Name); code != 0 {
			t.Fatal(out, errors)
		}
	}
	others := []int{1, 2}
	m.trouble("the leader's disk is read-only", all, others, func() { disk.fail(t) })
	if a := send(t, m.Replicas[broken].MCMP, "ENABLE-APP", "/", appOf("w1", "/refused")); a.Status != http.StatusInternalServerError {
		t.Errorf("a registration at the replica that cannot write: %v", a)
	}
	m.trouble("nobody reads the logs", all, others, func() {
		for _, log := range logs {
			log.fill(t)
		}
	})
	for i := range m.Replicas {
		m.move(i, fmt.Sprintf("192.0.2.%d", i+11))
	}
	m.trouble("all have new addresses", all, others, func() { m.dns(true) })

	// A replica whose disk is replaced exits, and its service manager restarts it. It is not ready
	// by then, so its clients have moved to other replicas.
	m.expected = `"msg":"stopping"`
	waitFor(t, time.Minute, "the replica that cannot write not to be ready", func() error { // it must lag for 5 s first
		if m.ready(broken) == nil {
			return errors.New("it is ready")
		}
		return nil
	})
	again := make(chan error, 1)
	go func(r *replica) {
		<-r.Process().Ended()
		again <- r.Start()
	}(m.Replicas[broken])
	m.trouble("the disk is mounted again", others, all, func() { disk.mend(t) })
	m.must(<-again)
	m.waitHealthy(all...)
}

// injectFault calls begin while clients send requests to the replicas in asked, none of which may
// fail. It returns once the replicas in whole have recovered.
func (m *machines) trouble(what string, asked, whole []int, begin func()) {
	m.t.Helper()
	c := usersConfig{Users: 6, Rate: 100, Path: "/shop/", Fresh: true}
	for _, i := range asked {
		c.Targets = append(c.Targets, m.Replicas[i].Traffic)
	}
	u := startUsers(m.t, c)
	begin()
	began := time.Now()
	m.whole(whole)
	took := since(began)
	waitRequests(m.t, u, u.SoFar()+50)
	seen := u.End()
	m.t.Logf("figure: %s: whole after %s; users: %s", what, took, seen)
	if seen.Failures > 0 {
		m.t.Errorf("%s: users were not served", what)
	}
}

// waitRecovered waits until each of the replicas has a leader and reaches all others, and a
// registration at any of them takes effect on all of them.
func (m *machines) whole(replicas []int) {
	m.t.Helper()
	for _, i := range replicas {
		r := m.Replicas[i]
		path := fmt.Sprintf("/told-%s-%d", r.Name, time.Now().UnixNano())
		m.must(tell(r.MCMP, "ENABLE-APP", appOf("w1", path)))
		for _, other := range replicas {
			at := m.Replicas[other]
			waitFor(m.t, patience, at.Name+" to route by it", func() error {
				// The worker does not serve this context, so check only which worker responds.
				status, worker, err := get(at.Traffic, path+"/", "")
				if err == nil && worker != "w1" {
					err = fmt.Errorf("%d", status)
				}
				return err
			})
		}
		waitFor(m.t, patience, r.Name+" to reach all", func() error {
			s, err := m.ask(i)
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

func since(t time.Time) time.Duration { return time.Since(t).Round(10 * time.Millisecond) }
