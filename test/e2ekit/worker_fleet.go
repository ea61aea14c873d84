package e2ekit

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
)

// A Fleet has FleetPairs pairs of workers, and each worker has FleetContexts contexts.
const (
	FleetPairs    = 500 // the two workers of a pair serve the same applications
	FleetContexts = 50
)

// Fleet is a large set of stub workers, with a model of the routing that the cluster must apply to
// them. Workers 2p and 2p+1 form pair p.
type Fleet struct {
	*Cluster
	address []string         // each worker's address, indexed by worker number
	spare   []int            // unused ports for workers that move
	serve   map[string][]int // the workers that may receive the requests for each path
}

// StartFleet starts the workers and registers them with c.
func StartFleet(c *Cluster) *Fleet {
	m := &Fleet{Cluster: c, serve: map[string][]int{}}
	m.registerAll()
	return m
}

func fleetPath(pair, n int) string      { return fmt.Sprintf("/app%d-%d", pair, n) }
func fleetWorkerName(worker int) string { return fmt.Sprintf("w%d", worker) }

// startupMessages records the worker's new port and returns the MCMP messages that it sends at
// startup.
func (m *Fleet) startupMessages(worker, port int) (messages [][2]string) {
	m.address[worker] = fmt.Sprintf("127.0.0.1:%d", port)
	var paths []string
	for n := range FleetContexts {
		paths = append(paths, fleetPath(worker/2, n))
	}
	name := fleetWorkerName(worker)
	return [][2]string{{"CONFIG", ConfigBody(name, port)}, {"ENABLE-APP", AppBody(name, strings.Join(paths, ","))}, {"STATUS", StatusBody(name, 100)}}
}

// registerAll registers all workers, spread evenly over the replicas.
func (m *Fleet) registerAll() {
	ports := StartStubWorkers(m.T, 2*FleetPairs+FleetPairs/4)
	ports, m.spare = ports[:2*FleetPairs], ports[2*FleetPairs:]
	m.address = make([]string, len(ports))
	var orders []func() error
	for worker, port := range ports {
		orders = append(orders, sendInOrder(m.Replicas[worker%3], m.startupMessages(worker, port)...))
		for n := range FleetContexts {
			m.serve[fleetPath(worker/2, n)] = []int{worker, worker ^ 1}
		}
	}
	m.runConcurrently(orders)
}

// sendInOrder returns a task that sends messages to a replica in order.
func sendInOrder(to *localcluster.Replica, messages ...[2]string) func() error {
	return func() error {
		for _, x := range messages {
			if err := SendMCMPUntilAccepted(to.MCMP, x[0], x[1]); err != nil {
				return err
			}
		}
		return nil
	}
}

func (m *Fleet) runConcurrently(orders []func() error) {
	m.T.Helper()
	queue := make(chan func() error)
	var group sync.WaitGroup
	for range 32 {
		group.Go(func() {
			for order := range queue {
				if err := order(); err != nil {
					m.T.Error(err)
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

// Change changes the registration of every fourth pair of workers, starting with the pair numbered
// round. It sends the changes through the given replica.
func (m *Fleet) Change(round int, via *localcluster.Replica) {
	m.T.Helper()
	var orders []func() error
	for pair := round; pair < FleetPairs; pair += 4 {
		a, b, path := 2*pair, 2*pair+1, fleetPath(pair, 0)
		switch pair / 4 % 5 {
		case 0: // the application stops on one worker
			orders = append(orders, sendInOrder(via, [2]string{"STOP-APP", AppBody(fleetWorkerName(a), path)}))
			m.serve[path] = []int{b}
		case 1: // one worker is put on hold
			orders = append(orders, func() error {
				ctx, cancel := TimeoutContext()
				defer cancel()
				return localcluster.Wait(ctx, "the hold", func() error { // retry: a busy host can briefly leave the cluster without a leader
					_, _, err := api.HoldWorker.Call(ctx, via, api.WorkerIntentRequest{Route: fleetWorkerName(a)})
					return err
				})
			})
			for n := range FleetContexts {
				m.serve[fleetPath(pair, n)] = []int{b}
			}
		case 2: // the application moves to another worker
			next := (b + 1) % len(m.address)
			orders = append(orders, sendInOrder(via, [2]string{"REMOVE-APP", AppBody(fleetWorkerName(a), path)}, [2]string{"REMOVE-APP", AppBody(fleetWorkerName(b), path)},
				[2]string{"ENABLE-APP", AppBody(fleetWorkerName(next), path)}))
			m.serve[path] = []int{next}
		case 3: // a new application is deployed
			path = fleetPath(pair, FleetContexts)
			orders = append(orders, sendInOrder(via, [2]string{"ENABLE-APP", AppBody(fleetWorkerName(b), path)}))
			m.serve[path] = []int{b}
		case 4: // one worker changes its address
			orders = append(orders, sendInOrder(via, m.startupMessages(a, m.spare[0])...))
			m.spare = m.spare[1:]
		}
	}
	m.runConcurrently(orders)
}

// Verify sends requests with and without sessions to addr, starting with the pairs that changed in
// this round, and compares the responding workers with the model. It returns the numbers of
// requests, wrong responses and lost sessions.
func (m *Fleet) Verify(addr string, round int) (asked, wrong, lost int) {
	m.T.Helper()
	var mu sync.Mutex
	var orders []func() error
	for _, part := range []int{round, 3} { // also check pairs 3, 7, 11 and so on, which no round changes
		for pair := part; pair < FleetPairs; pair += 4 {
			for _, n := range []int{0, FleetContexts, FleetContexts - 1} {
				path := fleetPath(pair, n)
				may := m.serve[path]
				if may == nil {
					continue
				}
				for _, session := range []int{-1, 2 * pair, 2*pair + 1} {
					want, cookie := may, ""
					if session >= 0 {
						cookie = "C0FFEE." + fleetWorkerName(session)
					}
					stays := slices.Contains(may, session)
					if stays {
						want = []int{session}
					}
					orders = append(orders, func() error {
						var status int
						var by string
						ctx, cancel := TimeoutContext()
						defer cancel()
						err := localcluster.Wait(ctx, "an answer", func() (err error) { // retry: connecting can time out on a busy host
							status, by, err = Get(addr, path+"/", cookie)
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
	m.runConcurrently(orders)
	return asked, wrong, lost
}
