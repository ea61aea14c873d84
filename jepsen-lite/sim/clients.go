package sim

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/proxy/route"
)

// httpClient sends requests to a replica, whose routing table selects the worker. The real proxy
// needs real sockets, so Replica.forward stands in for it and implements only the behavior that
// matters to the cluster.
type httpClient struct {
	name     string
	sessions map[string]string // session IDs by application
}

// runClient runs the ith client until the workload stops. Of every three clients, one has no
// sessions, one uses its sessions at a single replica, and one uses them at random replicas.
func (sr *simRunner) runClient(i int) {
	hc, rng := &httpClient{fmt.Sprintf("user%d", i+1), map[string]string{}}, sr.newRand(fmt.Sprint("user ", i))
	r := sr.replicas[i/3%len(sr.replicas)]
	began := time.Now()
	for n := 0; sr.workload.AwaitDue(began, n*clientCount+i, requestRate); n++ {
		if i%3 == 2 {
			r = sr.randomReplica(rng)
		}
		app := "/shop"
		if rng.IntN(5) == 0 {
			app, _ = sr.deployerServers[rng.IntN(len(sr.deployerServers))].app.Load().(string)
		}
		if i%3 == 0 || rng.IntN(20) == 0 {
			delete(hc.sessions, app)
		}
		o := history.Operation{Kind: history.Request, Who: hc.name, Via: r.Name, What: "GET " + app + "/", ID: fmt.Sprintf("%s-%d", hc.name, n),
			Session: hc.sessions[app], Began: time.Now(), Outcome: history.OK}
		if rng.IntN(5) == 0 {
			o.What = "POST " + app + "/"
		}
		long := 20 // one in this many requests is slow
		if app != "/shop" {
			long = 3 // more slow requests, so that some are in flight when a deployer stops the application
		}
		session, err := r.forward(&o, randomServiceTime(rng, long))
		if _, refused := errors.AsType[refusal](err); refused {
			o.Outcome, o.Note = history.Refused, err.Error()
		} else if err != nil {
			o.Outcome, o.Note = history.Unknown, err.Error()
		} else {
			// A client that uses random replicas keeps its first session, so that the checkers can
			// compare the replicas' failover choices.
			if i%3 != 2 || o.Session == "" {
				hc.sessions[app] = session
			}
		}
		o.Ended = time.Now()
		sr.record.Add(o)
	}
}

// randomServiceTime returns how long a worker takes for a request: up to a second with probability
// 1/long, and up to 20 ms otherwise.
func randomServiceTime(rng *rand.Rand, long int) time.Duration {
	if rng.IntN(long) == 0 {
		return time.Duration(rng.IntN(1000)) * time.Millisecond
	}
	return time.Duration(rng.IntN(20)) * time.Millisecond
}

// refusal is an error response that the replica itself generated.
type refusal string

func (r refusal) Error() string { return string(r) }

// forward sends a request through the replica to a worker. It sets o.Worker and returns the session
// ID.
func (r *Replica) forward(o *history.Operation, takes time.Duration) (session string, err error) {
	if !r.Runs() {
		return "", syscall.ECONNREFUSED
	}
	p := r.process.Load()
	session, err = p.router.forward(o, takes)
	if r.process.Load() != p || !r.Runs() {
		return "", syscall.ECONNRESET // the replica died during the request
	}
	return session, err
}

// forward selects a worker and sends it the request. It retries on another worker if that is safe.
func (r *router) forward(o *history.Operation, takes time.Duration) (session string, err error) {
	method, target, _ := strings.Cut(o.What, " ")
	path, _ := route.ParsePath(target, route.PathOptions{})
	var cookies []string
	if o.Session != "" {
		cookies = []string{"JSESSIONID=" + o.Session}
	}
	facts := route.NewFacts("localhost", path, cookies)
	for {
		t := r.table.Load()
		d := route.Decide(t, &facts)
		if d.Node == nil && err != nil {
			return "", fmt.Errorf("%s, after %w", d.Why, err)
		} else if d.Node == nil {
			return "", refusal(fmt.Sprint(d.Status, " ", d.Why))
		}
		d.Begin()
		if r.table.Load() != t {
			d.End()
			continue
		}
		var sent bool
		session, sent, err = r.roundTrip(d.Node, request{o.ID, takes, o.Session})
		d.End()
		if err == nil {
			o.Worker = history.SessionWorker(session) // d.Node could be wrong, because two workers may have swapped addresses
			return session, nil
		}
		if sent && method != "GET" {
			return "", err // do not retry, because the worker may have received the request
		}
		facts.Avoid(d.Node)
	}
}

// roundTrip sends a request to a worker. The sent result is true if the worker may have received
// the request.
func (r *router) roundTrip(n *route.Node, q request) (session string, sent bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	conn, err := r.net.Dial(ctx, addressOf(n.Record()))
	r.table.Load().SetSuspect(n, err != nil)
	if err != nil {
		return "", false, err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(30 * time.Second))
	if _, err := fmt.Fprintln(conn, q); err != nil {
		return "", true, err
	}
	answer, err := bufio.NewReader(conn).ReadString('\n')
	return strings.TrimSpace(answer), true, err
}

func addressOf(n *fsm.Node) string { return hostPort(n.Config.Host, n.Config.Port) }
