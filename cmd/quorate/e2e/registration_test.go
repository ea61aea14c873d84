//go:build e2e || check

package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// Once a registration is acknowledged, the acknowledging replica routes by it immediately, and the
// others after the leader's next message.
func TestRegistrationIsRoutedByAll(t *testing.T) {
	c := e2ekit.StartCluster(t)
	measureRegistrationLag(c)
	c.CheckSameState()
}

// measureRegistrationLag makes 500 registrations, three at a time and each through one replica. It
// returns the median time from the acknowledgement until another replica routes by the
// registration.
func measureRegistrationLag(c *e2ekit.Cluster) time.Duration {
	const events = 500
	c.T.Helper()
	ports := e2ekit.StartStubWorkers(c.T, events/5)
	var mu sync.Mutex
	var late []time.Duration
	var slowest time.Duration
	var group sync.WaitGroup
	for at := range c.Replicas {
		group.Go(func() {
			asks := make([]*localcluster.User, len(c.Replicas))
			for i, r := range c.Replicas {
				asks[i] = localcluster.NewUser(r.Traffic)
				defer asks[i].HangUp()
			}
			// Each worker makes five registrations: itself, then four more contexts.
			for k := range events / 5 {
				for n := range 5 {
					if k%len(c.Replicas) != at {
						continue
					}
					took, lags, err := registerAndWait(c, at, asks, fmt.Sprintf("r%d", k), ports[k], n)
					if err != nil {
						c.T.Error(err)
						return
					}
					mu.Lock()
					late = append(late, lags...)
					slowest = max(slowest, took)
					mu.Unlock()
				}
			}
		})
	}
	group.Wait()
	if len(late) != 2*events {
		c.T.Fatalf("%d of %d registrations arrived", len(late)/2, events)
	}
	slices.Sort(late)
	median := late[len(late)/2]
	c.T.Logf("figure: %d registrations at one replica: routed there by the next request, by the others after p50 %s, p99 %s, at most %s; slowest acknowledgement %s",
		events, median.Round(10*time.Microsecond), late[len(late)*99/100].Round(10*time.Microsecond), late[len(late)-1].Round(10*time.Microsecond), slowest.Round(time.Millisecond))
	return median
}

// registerAndWait makes one registration through the replica with the given index. It registers the
// worker itself if n is 0, and otherwise the worker's nth additional context. It returns how long
// the acknowledgement took and how long each other replica lagged behind.
func registerAndWait(c *e2ekit.Cluster, at int, asks []*localcluster.User, name string, port, n int) (took time.Duration, lags []time.Duration, err error) {
	path := fmt.Sprintf("/%s-%d", name, n)
	messages := [][2]string{{"ENABLE-APP", e2ekit.AppBody(name, path)}}
	if n == 0 {
		messages = [][2]string{{"CONFIG", e2ekit.ConfigBody(name, port)}, messages[0], {"STATUS", e2ekit.StatusBody(name, 100)}}
	}
	for _, m := range messages {
		a, err := e2ekit.TrySendMCMP(c.Replicas[at].MCMP, m[0], "/", m[1])
		for end := time.Now().Add(e2ekit.Timeout); err == nil && a.Type == "MEM" && time.Now().Before(end); {
			// Replicas that are starved of CPU for seconds lose their leader. Retry, as a worker
			// would.
			a, err = e2ekit.TrySendMCMP(c.Replicas[at].MCMP, m[0], "/", m[1])
		}
		if err != nil {
			return 0, nil, err
		}
		if a.Status != http.StatusOK {
			return 0, nil, fmt.Errorf("%s %s at %s: %v after %s", m[0], m[1], c.Replicas[at].Name, a, a.Took)
		}
		took = a.Took
	}
	told := time.Now()
	all := make([]time.Duration, len(asks))
	errs := make([]error, len(asks))
	var group sync.WaitGroup
	for i, me := range asks {
		group.Go(func() { all[i], errs[i] = timeUntilRouted(me, path+"/", i == at, told) })
	}
	group.Wait()
	for i := range asks {
		if errs[i] != nil {
			return 0, nil, fmt.Errorf("%s, acknowledged by %s, at %s: %w", path, c.Replicas[at].Name, c.Replicas[i].Name, errs[i])
		}
	}
	return took, slices.Delete(all, at, at+1), nil
}

// timeUntilRouted repeats a request for path until the response is 200. It returns the time from
// the since argument to the sending of the successful request. If the once argument is true, the
// first request must succeed.
func timeUntilRouted(me *localcluster.User, path string, once bool, since time.Time) (time.Duration, error) {
	for end := since.Add(e2ekit.Timeout); ; time.Sleep(2 * time.Millisecond) {
		sent := time.Now()
		err := me.Ask(path)
		if err == nil {
			return sent.Sub(since), nil
		}
		if once || sent.After(end) {
			return 0, err
		}
	}
}

// A worker sends the same message to every proxy that it knows. The replicas form one cluster, so
// only the first copy changes the state.
func TestDuplicateMessageChangesStateOnce(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	port := e2ekit.StartStubWorkers(t, 1)[0]
	// A leader election appends Raft-internal entries, so compare indexes only within one term.
	index := func() (last, term uint64) {
		t.Helper()
		for i := range c.Replicas {
			s := c.Status(i)
			last, term = max(last, s.Replica.AppliedIndex), max(term, s.Cluster.Term)
		}
		return last, term
	}
	changes := func(msg string) (n []int) {
		for i := range c.Replicas {
			n = append(n, len(c.LogLines(i, msg)))
		}
		return n
	}

	// When the copies of a message are sent sequentially, only the first creates a log entry.
	for _, m := range []struct{ command, body, event string }{
		{"CONFIG", e2ekit.ConfigBody("w1", port), "worker registered"},
		{"ENABLE-APP", e2ekit.AppBody("w1", "/shop"), "context enabled"},
		{"STATUS", e2ekit.StatusBody("w1", 80), "worker changed"},
		{"STATUS", e2ekit.StatusBody("w1", 0), "worker changed"},
		{"DISABLE-APP", e2ekit.AppBody("w1", "/shop"), "context disabled"},
		{"STOP-APP", e2ekit.AppBody("w1", "/shop"), "context stopped"},
	} {
		before, term := index()
		events := changes(m.event)
		for i, r := range c.Replicas {
			e2ekit.MustSendMCMP(t, r.MCMP, m.command, "/", m.body)
			got, now := index()
			if got != before+1 && now == term {
				t.Errorf("%s through %d replicas: index %d -> %d, want one entry", m.command, i+1, before, got)
			}
			before, term = got-1, now
		}
		for i, n := range changes(m.event) {
			if n != events[i]+1 {
				t.Errorf("%s: %d lines %q at %s, want 1", m.command, n-events[i], m.event, c.Replicas[i].Name)
			}
		}
	}
	t.Logf("figure: 6 messages, each through 3 replicas one after the other: 6 entries, one event each")

	// When the copies of a message are sent concurrently, one makes the change and the others have
	// no effect.
	const rounds = 30
	entries := uint64(0)
	for n := range rounds {
		path := "/at-once" + strconv.Itoa(n)
		before, _ := index()
		var group sync.WaitGroup
		start := make(chan struct{})
		for _, r := range c.Replicas {
			group.Go(func() {
				<-start
				if a, err := e2ekit.TrySendMCMP(r.MCMP, "ENABLE-APP", "/", e2ekit.AppBody("w1", path)); err != nil || a.Status != 200 {
					t.Errorf("ENABLE-APP %s at %s: %v, %v", path, r.Name, a, err)
				}
			})
		}
		close(start)
		group.Wait()
		last := c.Status(0).LastChange
		if last == nil || last.Op != "ENABLE" || last.Context != path {
			t.Errorf("last change %+v, want ENABLE %s", last, path)
		}
		after, _ := index()
		entries += after - before
		for i, r := range c.Replicas {
			events := 0
			for _, line := range c.LogLines(i, "context enabled") {
				if line["context"] == path {
					events++
				}
			}
			if events != 1 {
				t.Errorf("%s: %d events at %s, want 1", path, events, r.Name)
			}
			found := 0
			for _, x := range c.WorkerAt(i, "w1").Contexts {
				if x.Path == path && x.Status == "ENABLED" {
					found++
				}
			}
			if found != 1 {
				t.Errorf("%s: %d records at %s, want 1", path, found, r.Name)
			}
		}
	}
	t.Logf("figure: %d messages through 3 replicas at once: one record and one event each, %d entries", rounds, entries)
	c.CheckSameState()
}
