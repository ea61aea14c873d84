package e2e

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
)

// StartStubWorkers starts one web server on n ports, each of which acts as a worker, and returns
// the ports. The X-Worker response header holds the address that received the request.
func farm(t testing.TB, n int) (ports []int) {
	t.Helper()
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Worker", r.Context().Value(http.LocalAddrContextKey).(net.Addr).String())
		io.WriteString(w, "farm\n")
	})}
	var group sync.WaitGroup
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		ports = append(ports, l.Addr().(*net.TCPAddr).Port)
		group.Go(func() { server.Serve(l) })
	}
	t.Cleanup(func() {
		server.Close()
		group.Wait()
	})
	return ports
}

// ConfigBody returns the body of a CONFIG message. It matches what mcmp/client sends, because the
// workers share a balancer and each CONFIG overwrites the balancer's settings.
func configOf(name string, port int) string {
	return fmt.Sprintf("JVMRoute=%s&Host=127.0.0.1&Port=%d&StickySessionForce=No&Type=http", name, port)
}

func appOf(name, path string) string {
	return fmt.Sprintf("JVMRoute=%s&Alias=localhost&Context=%s", name, path)
}

func loadOf(name string, n int) string { return fmt.Sprintf("JVMRoute=%s&Load=%d", name, n) }

// Once a registration is acknowledged, the acknowledging replica routes by it immediately, and the
// others after the leader's next message, within 50 ms. The test checks the median, because on a
// busy host some replica is always waiting for a CPU.
func TestRegistrationIsRoutedByAll(t *testing.T) {
	c := startCluster(t)
	const limit = slowdown * 50 * time.Millisecond
	if median := c.registrations(); median > limit {
		t.Errorf("half of the registrations took %s or more, want at most %s", median, limit)
	}
	c.sameState()
}

// measureRegistrationLag makes 500 registrations, three at a time and each through one replica. It
// returns the median time from the acknowledgement until another replica routes by the
// registration.
func (c *cluster) registrations() time.Duration {
	const events = 500
	c.t.Helper()
	ports := farm(c.t, events/5)
	var mu sync.Mutex
	var late []time.Duration
	var slowest time.Duration
	var group sync.WaitGroup
	for at := range c.Replicas {
		group.Go(func() {
			asks := make([]*visitor, len(c.Replicas))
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
					took, lags, err := c.register(at, asks, fmt.Sprintf("r%d", k), ports[k], n)
					if err != nil {
						c.t.Error(err)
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
		c.t.Fatalf("%d of %d registrations arrived", len(late)/2, events)
	}
	slices.Sort(late)
	median := late[len(late)/2]
	c.t.Logf("figure: %d registrations at one replica: routed there by the next request, by the others after p50 %s, p99 %s, at most %s; slowest acknowledgement %s",
		events, median.Round(10*time.Microsecond), late[len(late)*99/100].Round(10*time.Microsecond), late[len(late)-1].Round(10*time.Microsecond), slowest.Round(time.Millisecond))
	return median
}

// registerAndWait makes one registration through replica at: the worker itself if n is 0, and
// otherwise its nth additional context. It returns the acknowledgement time and the lags of the
// other replicas.
func (c *cluster) register(at int, asks []*visitor, name string, port, n int) (took time.Duration, lags []time.Duration, err error) {
	path := fmt.Sprintf("/%s-%d", name, n)
	messages := [][2]string{{"ENABLE-APP", appOf(name, path)}}
	if n == 0 {
		messages = [][2]string{{"CONFIG", configOf(name, port)}, messages[0], {"STATUS", loadOf(name, 100)}}
	}
	for _, m := range messages {
		a, err := trySend(c.Replicas[at].MCMP, m[0], "/", m[1])
		for end := time.Now().Add(patience); err == nil && a.Type == "MEM" && time.Now().Before(end); {
			// Replicas that are starved of CPU for seconds lose their leader. Retry, as a worker
			// would.
			a, err = trySend(c.Replicas[at].MCMP, m[0], "/", m[1])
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
		group.Go(func() { all[i], errs[i] = routed(me, path+"/", i == at, told) })
	}
	group.Wait()
	for i := range asks {
		if errs[i] != nil {
			return 0, nil, fmt.Errorf("%s, acknowledged by %s, at %s: %w", path, c.Replicas[at].Name, c.Replicas[i].Name, errs[i])
		}
	}
	return took, slices.Delete(all, at, at+1), nil
}

// timeUntilRouted requests path until the response is 200, and returns how long after since that
// request was sent. If once is true, the first response must be 200.
func routed(me *visitor, path string, once bool, since time.Time) (time.Duration, error) {
	for end := since.Add(patience); ; time.Sleep(2 * time.Millisecond) {
		sent := time.Now()
		_, err := me.Ask(path)
		if err == nil {
			return sent.Sub(since), nil
		}
		if once || sent.After(end) {
			return 0, err
		}
	}
}

var counters = regexp.MustCompile(`(Elected|Read|Transfered|Connected): \d+`)

// checkSameState checks that the running replicas have the same state hash at the same index, and
// the same INFO output apart from local counters.
func (c *cluster) sameState() {
	c.t.Helper()
	var infos []string
	waitFor(c.t, patience, "equal indexes", func() error {
		infos = nil
		index, hash := uint64(0), ""
		for i, r := range c.Replicas {
			if !r.Running() {
				continue
			}
			infos = append(infos, counters.ReplaceAllString(c.info(i), "$1: -"))
			s, err := c.ask(i)
			switch {
			case err != nil:
				return err
			case len(s.Replica.StateHash) != 32:
				c.t.Fatalf("%s: state hash %q", r.Name, s.Replica.StateHash)
			case hash == "":
				index, hash = s.Replica.AppliedIndex, s.Replica.StateHash
			case s.Replica.AppliedIndex != index:
				return fmt.Errorf("%s is at %d, another at %d", r.Name, s.Replica.AppliedIndex, index)
			case s.Replica.StateHash != hash:
				c.t.Fatalf("index %d: %s has state %s, another %s", index, r.Name, s.Replica.StateHash, hash)
			}
		}
		c.t.Logf("figure: INFO of %d bytes equal on %d replicas but for counters: %v; state %s at index %d on all", len(infos[0]), len(infos), allEqual(infos), hash, index)
		return nil
	})
	if !allEqual(infos) {
		c.t.Errorf("INFO differs:\n%s", infos)
	}
}

func allEqual(s []string) bool {
	for _, x := range s {
		if x != s[0] {
			return false
		}
	}
	return true
}

// A worker sends the same message to every proxy that it knows. The replicas form one cluster, so
// only the first copy changes the state.
func TestSameMessageThroughThreeReplicas(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	port := farm(t, 1)[0]
	// An election adds Raft's own entries, so the index is meaningful only within a term.
	index := func() (last, term uint64) {
		t.Helper()
		for i := range c.Replicas {
			s := c.status(i)
			last, term = max(last, s.Replica.AppliedIndex), max(term, s.Cluster.Term)
		}
		return last, term
	}
	changes := func(msg string) (n []int) {
		for i := range c.Replicas {
			n = append(n, len(c.logLines(i, msg)))
		}
		return n
	}

	// Sent sequentially, only the first copy creates a log entry.
	for _, m := range []struct{ command, body, event string }{
		{"CONFIG", configOf("w1", port), "worker registered"},
		{"ENABLE-APP", appOf("w1", "/shop"), "context enabled"},
		{"STATUS", loadOf("w1", 80), "worker changed"},
		{"STATUS", loadOf("w1", 40), "worker changed"},
		{"DISABLE-APP", appOf("w1", "/shop"), "context disabled"},
		{"STOP-APP", appOf("w1", "/shop"), "context stopped"},
	} {
		before, term := index()
		events := changes(m.event)
		for i, r := range c.Replicas {
			mustSend(t, r.MCMP, m.command, "/", m.body)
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

	// Sent concurrently, one copy makes the change and the others have no effect.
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
				if a, err := trySend(r.MCMP, "ENABLE-APP", "/", appOf("w1", path)); err != nil || a.Status != 200 {
					t.Errorf("ENABLE-APP %s at %s: %v, %v", path, r.Name, a, err)
				}
			})
		}
		close(start)
		group.Wait()
		last := c.status(0).LastChange
		if last == nil || last.Op != "ENABLE" || last.Context != path {
			t.Errorf("last change %+v, want ENABLE %s", last, path)
		}
		after, _ := index()
		entries += after - before
		for i, r := range c.Replicas {
			events := 0
			for _, line := range c.logLines(i, "context enabled") {
				if line["context"] == path {
					events++
				}
			}
			if events != 1 {
				t.Errorf("%s: %d events at %s, want 1", path, events, r.Name)
			}
			found := 0
			for _, x := range c.workerAt(i, "w1").Contexts {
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
	c.sameState()
}
