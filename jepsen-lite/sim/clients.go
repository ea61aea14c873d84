package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// httpClient sends requests to a replica, whose routing table selects the worker.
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
		app := shopPath
		if rng.IntN(5) == 0 {
			app, _ = sr.deployerServers[rng.IntN(len(sr.deployerServers))].app.Load().(string)
		}
		if i%3 == 0 || rng.IntN(20) == 0 {
			delete(hc.sessions, app)
		}
		q := clientRequest{method: "GET", host: feature.Host, target: app + "/", id: fmt.Sprintf("%s-%d", hc.name, n), session: hc.sessions[app]}
		if q.session != "" {
			q.cookie = "JSESSIONID=" + q.session
		}
		if rng.IntN(5) == 0 {
			q.method = "POST"
		}
		o := history.Operation{Kind: history.Request, Who: hc.name, Via: r.Name, What: q.method + " " + q.target, ID: q.id,
			Session: q.session, Began: time.Now(), Outcome: history.OK}
		long := 20 // one in this many requests is slow
		if app != shopPath {
			long = 3 // more slow requests, so that some are in flight when a deployer stops the application
		}
		q.takes = randomServiceTime(rng, long)
		session, err := r.forward(q)
		if _, refused := errors.AsType[refusal](err); refused {
			o.Outcome, o.Note = history.Refused, err.Error()
		} else if err != nil {
			o.Outcome, o.Note = history.Unknown, err.Error()
		} else {
			o.Worker = history.SessionWorker(session) // the selected worker could be wrong, because two workers may have swapped addresses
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
