//go:build e2e || soak

package load

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/faultnet"
	"github.com/quorate/quorate/test/testenv"
)

// A worker restarts between requests, which leaves every pooled connection to it stale. No request
// fails, and each GET and POST arrives exactly once.
func TestStalePooledConnectionsLoseNoRequest(t *testing.T) {
	times := 1000
	if testenv.Race {
		times = 100
	}
	eachWorkerProtocol(t, func(t *testing.T, p workerProtocol) {
		testRestartBetweenRequests(t, p, times)
	})
}

// arrivalCounter counts the requests that arrive at a worker, by ID.
type arrivalCounter struct {
	mu   sync.Mutex
	seen map[string]int
}

func newArrivalCounter() *arrivalCounter { return &arrivalCounter{seen: map[string]int{}} }

// record counts an arrival of id and returns its total so far.
func (l *arrivalCounter) record(id string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.seen[id]++
	return l.seen[id]
}

// duplicates returns the number of distinct IDs, and a list of the IDs that arrived more than once.
func (l *arrivalCounter) duplicates() (ids int, twice []string) {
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

// countAndEcho responds with the request's ID, its arrival count and its body.
func countAndEcho(l *arrivalCounter) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the request is incomplete
		}
		id := r.Header.Get("X-Id")
		fmt.Fprintf(w, "%s %d %s", id, l.record(id), body)
	})
}

func testRestartBetweenRequests(t *testing.T, p workerProtocol, times int) {
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: p.settings("upstream.health.probe=none")})
	c.StartAll()
	arrived := newArrivalCounter()
	o := startOrigin(c, "w1", countAndEcho(arrived), "/shop")
	address := o.listener.Addr().String()

	// Concurrent clients create several pooled connections, which all go stale.
	const users = 3
	var me [users]*localcluster.User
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
					if err := e2ekit.SendWithID(u, method, "/shop/", fmt.Sprintf("%s-%d-%d", method, n, i)); err != nil {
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
				o.resetOnClose()
			}
			o.stop()
			closed := o.lastConns()
			// A POST that races with an RST may have reached the worker, so quorate responds with 502
			// instead of retrying. This test is not about that race. The pause is for connections that
			// were not accepted yet, and for systems that cannot confirm the arrival.
			time.Sleep(time.Millisecond)
			testenv.Eventually(t, "each FIN or RST has arrived", func() bool {
				return !slices.ContainsFunc(closed, faultnet.IsPeerConnected)
			})
			connections += o.accepted.Load()
			l, err := net.Listen("tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			o = serveOrigin(t, "w1", l, countAndEcho(arrived))
		}
	}
	ids, twice := arrived.duplicates()
	t.Logf("figure: a worker restarted %d times between requests: %d GET and %d POST, 0 errors, %d arrived, %d more than once; %d connections to it; %s",
		2*times, sent/2, sent/2, ids, len(twice), connections, time.Since(began).Round(time.Millisecond))
	if ids != sent || len(twice) > 0 {
		t.Errorf("%d of %d arrived, more than once: %v", ids, sent, twice)
	}
	if connections < int64(2*times) {
		t.Errorf("%d connections for %d incarnations of the worker", connections, 2*times)
	}
}
