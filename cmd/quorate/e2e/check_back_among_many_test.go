//go:build check || soak

package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
)

// A replica rejoins a cluster of 1,000 workers with 50 contexts each: after a freeze, after a stop,
// and after losing its disk. While it is away, applications are stopped, held, moved and deployed.
// Clients send requests as soon as it reports ready, and none may get a wrong response or lose a
// session.
func TestCheckBackAmongManyWorkers(t *testing.T) {
	c := prepare(t, clusterConfig{Set: []string{"traffic.ready_path=/.ready", "replica.ready_delay=0s", "mcmp.rate.per_source=100000/s", "mcmp.rate.burst=100000", "log.level=warn",
		// All workers share one process, which is slow on a busy host. That must not make them look
		// unreachable.
		"upstream.health.interval=1h", "upstream.connect_timeout=1m"}})
	c.startAll()
	m := &manyWorkers{cluster: c, serve: map[string][]int{}}
	began := time.Now()
	m.deploy()
	t.Logf("figure: %d workers with %d contexts each registered in %s", manyPairs*2, manyContexts, time.Since(began).Round(10*time.Millisecond))
	for round, back := range []struct {
		how          string
		who          func() int
		leave, again func(i int)
	}{
		{"after a pause", c.leader, func(i int) { c.must(c.Replicas[i].Process().Freeze()) }, func(i int) { c.must(c.Replicas[i].Process().Thaw()) }},
		{"after a stop", c.leader, c.stop, c.start},
		{"with an empty disk", c.follower, func(i int) { c.kill(i); c.must(os.RemoveAll(c.Replicas[i].Dir)) }, c.start},
	} {
		c.waitHealthy(0, 1, 2)
		i := back.who()
		back.leave(i)
		left := time.Now()
		m.change(round, c.Replicas[(i+1)%3])
		time.Sleep(time.Until(left.Add(2 * time.Second)))
		ready := c.pollReady(i)
		began := time.Now()
		back.again(i)
		c.must(<-ready)
		took := time.Since(began)
		asked, wrong, lost := m.ask(c.Replicas[i].Traffic, round)
		t.Logf("figure: back %s, ready after %s; %d requests in the next %s: %d wrong answers, %d lost sessions",
			back.how, took.Round(time.Millisecond), asked, (time.Since(began) - took).Round(time.Millisecond), wrong, lost)
		if asked == 0 || wrong+lost > 0 {
			t.Errorf("back %s: users were not served as by the others", back.how)
		}
	}
}

const (
	manyPairs    = 500 // the two workers of a pair serve the same applications
	manyContexts = 50
)

// Fleet is a large set of stub workers, with a model of the routing that the cluster must apply to
// them. Workers 2p and 2p+1 form pair p.
type manyWorkers struct {
	*cluster
	address []string         // by worker number
	spare   []int            // unused ports for workers that move
	serve   map[string][]int // the workers that may receive the requests for each path
}

func manyPath(pair, n int) string { return fmt.Sprintf("/app%d-%d", pair, n) }
func manyName(worker int) string  { return fmt.Sprintf("w%d", worker) }

// startupMessages records the worker's new port and returns the MCMP messages that it sends at
// startup.
func (m *manyWorkers) register(worker, port int) (messages [][2]string) {
	m.address[worker] = fmt.Sprintf("127.0.0.1:%d", port)
	var paths []string
	for n := range manyContexts {
		paths = append(paths, manyPath(worker/2, n))
	}
	name := manyName(worker)
	return [][2]string{{"CONFIG", configOf(name, port)}, {"ENABLE-APP", appOf(name, strings.Join(paths, ","))}, {"STATUS", loadOf(name, 100)}}
}

// deploy registers all workers, spread evenly over the replicas.
func (m *manyWorkers) deploy() {
	ports := farm(m.t, 2*manyPairs+manyPairs/4)
	ports, m.spare = ports[:2*manyPairs], ports[2*manyPairs:]
	m.address = make([]string, len(ports))
	var orders []func() error
	for worker, port := range ports {
		orders = append(orders, saying(m.Replicas[worker%3], m.register(worker, port)...))
		for n := range manyContexts {
			m.serve[manyPath(worker/2, n)] = []int{worker, worker ^ 1}
		}
	}
	m.atOnce(orders)
}

// sendInOrder returns a task that sends messages to a replica in order.
func saying(to *replica, messages ...[2]string) func() error {
	return func() error {
		for _, x := range messages {
			if err := tell(to.MCMP, x[0], x[1]); err != nil {
				return err
			}
		}
		return nil
	}
}

func (m *manyWorkers) atOnce(orders []func() error) {
	m.t.Helper()
	queue := make(chan func() error)
	var group sync.WaitGroup
	for range 32 {
		group.Go(func() {
			for order := range queue {
				if err := order(); err != nil {
					m.t.Error(err)
				}
			}
		})
	}
	for _, order := range orders {
		queue <- order
	}
	close(queue)
	group.Wait()
}

// Change changes the registration of every fourth pair, through the replica via.
func (m *manyWorkers) change(round int, via *replica) {
	m.t.Helper()
	var orders []func() error
	for pair := round; pair < manyPairs; pair += 4 {
		a, b, path := 2*pair, 2*pair+1, manyPath(pair, 0)
		switch pair / 4 % 5 {
		case 0: // the application stops on one worker
			orders = append(orders, saying(via, [2]string{"STOP-APP", appOf(manyName(a), path)}))
			m.serve[path] = []int{b}
		case 1: // one worker is put on hold
			orders = append(orders, func() error {
				ctx, cancel := patient()
				defer cancel()
				return localcluster.Wait(ctx, "the hold", func() error { // a busy host can briefly leave the cluster without a leader
					return via.Order(ctx, "POST", "/api/v1/workers/"+manyName(a)+"/hold", "{}")
				})
			})
			for n := range manyContexts {
				m.serve[manyPath(pair, n)] = []int{b}
			}
		case 2: // the application moves to another worker
			next := (b + 1) % len(m.address)
			orders = append(orders, saying(via, [2]string{"REMOVE-APP", appOf(manyName(a), path)}, [2]string{"REMOVE-APP", appOf(manyName(b), path)},
				[2]string{"ENABLE-APP", appOf(manyName(next), path)}))
			m.serve[path] = []int{next}
		case 3: // a new application is deployed
			path = manyPath(pair, manyContexts)
			orders = append(orders, saying(via, [2]string{"ENABLE-APP", appOf(manyName(b), path)}))
			m.serve[path] = []int{b}
		case 4: // one worker changes its address
			orders = append(orders, saying(via, m.register(a, m.spare[0])...))
			m.spare = m.spare[1:]
		}
	}
	m.atOnce(orders)
}

// Verify sends requests with and without sessions to addr, starting with the pairs that changed in
// this round, and compares the responding workers with the model. It returns the numbers of
// requests, wrong responses and lost sessions.
func (m *manyWorkers) ask(addr string, round int) (asked, wrong, lost int) {
	m.t.Helper()
	var mu sync.Mutex
	var orders []func() error
	for _, part := range []int{round, 3} { // part 3 never changes
		for pair := part; pair < manyPairs; pair += 4 {
			for _, n := range []int{0, manyContexts, manyContexts - 1} {
				path := manyPath(pair, n)
				may := m.serve[path]
				if may == nil {
					continue
				}
				for _, session := range []int{-1, 2 * pair, 2*pair + 1} {
					want, cookie := may, ""
					if session >= 0 {
						cookie = "C0FFEE." + manyName(session)
					}
					stays := slices.Contains(may, session)
					if stays {
						want = []int{session}
					}
					orders = append(orders, func() error {
						var status int
						var by string
						ctx, cancel := patient()
						defer cancel()
						err := localcluster.Wait(ctx, "an answer", func() (err error) { // connecting can time out on a busy host
							status, by, err = get(addr, path+"/", cookie)
							return err
						})
						mu.Lock()
						defer mu.Unlock()
						asked++
						right := slices.ContainsFunc(want, func(worker int) bool { return m.address[worker] == by })
						switch {
						case status == 200 && right:
							return nil
						case status == 200 && stays && slices.ContainsFunc(may, func(worker int) bool { return m.address[worker] == by }):
							lost++
						default:
							wrong++
						}
						if wrong+lost > 10 {
							return nil
						}
						return fmt.Errorf("%s with session %q: %d from %s, %v; want a worker of %v", path, cookie, status, by, err, want)
					})
				}
			}
		}
	}
	m.atOnce(orders)
	return asked, wrong, lost
}
