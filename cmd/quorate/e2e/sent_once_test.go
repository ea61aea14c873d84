package e2e

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
)

// A worker restarts between requests, which leaves every pooled connection to it stale. No request
// fails, and each GET and POST arrives exactly once.
func TestWorkerRestartedBetweenRequests(t *testing.T) {
	restartBetween(t, 1000/slowdown)
}

// arrivalCounter counts the requests that arrive at a worker, by ID.
type ledger struct {
	mu   sync.Mutex
	seen map[string]int
}

func newLedger() *ledger { return &ledger{seen: map[string]int{}} }

// record counts an arrival of id and returns its total so far.
func (l *ledger) note(id string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.seen[id]++
	return l.seen[id]
}

// duplicates returns the number of distinct IDs and those that arrived more than once.
func (l *ledger) more() (ids int, twice []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, n := range l.seen {
		if n > 1 {
			twice = append(twice, fmt.Sprintf("%s: %d times", id, n))
		}
	}
	slices.Sort(twice)
	return len(l.seen), twice
}

// SendWithID sends a request with an X-Id header. The worker must respond with the ID, an arrival
// count of 1 and the request body.
func bring(me *visitor, method, path, id string) error {
	body := ""
	if method == http.MethodPost {
		body = "this is " + id
	}
	resp, got, err := me.Send(method, fmt.Sprintf("%s %s HTTP/1.1\r\nHost: localhost\r\nX-Id: %s\r\nContent-Length: %d\r\n\r\n%s", method, path, id, len(body), body))
	if err != nil {
		return fmt.Errorf("%s %s: %w", method, id, err)
	}
	if want := id + " 1 " + body; resp.StatusCode != http.StatusOK || string(got) != want {
		return fmt.Errorf("%s %s: %s %q, want %q", method, id, resp.Status, got, want)
	}
	return nil
}

// countAndEcho responds with the request's ID, its arrival count and its body.
func countAndEcho(l *ledger) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the request is incomplete
		}
		id := r.Header.Get("X-Id")
		fmt.Fprintf(w, "%s %d %s", id, l.note(id), body)
	})
}

func restartBetween(t *testing.T, times int) {
	c := prepare(t, clusterConfig{Replicas: 1, Set: []string{"upstream.health.probe=none"}})
	c.startAll()
	arrived := newLedger()
	o := c.origin("w1", countAndEcho(arrived), "/shop")
	address := o.hole.Addr().String()

	// Concurrent clients create several pooled connections, which all go stale.
	const users = 3
	var me [users]*visitor
	for i := range me {
		me[i] = localcluster.NewUser(c.Replicas[0].Traffic)
		defer me[i].HangUp()
	}
	began := time.Now()
	sent, connections := 0, int64(0)
	for n := range times {
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			var group sync.WaitGroup
			for i, u := range me {
				group.Go(func() {
					if err := bring(u, method, "/shop/", fmt.Sprintf("%s-%d-%d", method, n, i)); err != nil {
						t.Error(err)
					}
				})
			}
			group.Wait()
			sent += users
			if t.Failed() {
				t.Fatalf("in round %d", n)
			}
			// Alternate between closing the worker's connections normally and resetting them.
			if n%2 == 1 {
				o.reset()
			}
			o.stop()
			// A busy kernel delivers FIN and RST with a delay. A POST that races with a RST may
			// have arrived, so it gets a 502 and is not retried, which is not the case under test.
			time.Sleep(time.Millisecond)
			connections += o.made.Load()
			l, err := net.Listen("tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			o = serveOrigin(t, "w1", l, countAndEcho(arrived))
		}
	}
	ids, twice := arrived.more()
	t.Logf("figure: a worker restarted %d times between requests: %d GET and %d POST, 0 errors, %d arrived, %d more than once; %d connections to it; %s",
		2*times, sent/2, sent/2, ids, len(twice), connections, time.Since(began).Round(time.Millisecond))
	if ids != sent || len(twice) > 0 {
		t.Errorf("%d of %d arrived, more than once: %v", ids, sent, twice)
	}
	if connections < int64(2*times) {
		t.Errorf("%d connections for %d incarnations of the worker", connections, 2*times)
	}
}
