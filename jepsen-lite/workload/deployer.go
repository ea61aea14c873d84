// Package workload generates MCMP messages and records observations of the replicas. The local
// runner and the simulation both use it.
package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// Patience is how long a Deployer retries an unacknowledged message before it gives up.
const Patience = time.Minute

// Replica is the name and MCMP address of a replica.
type Replica struct{ Name, MCMP string }

// Send sends an MCMP message to an address like localcluster.Send, but over the sender's own
// network.
type Send func(ctx context.Context, address, command, target, body string) (localcluster.Answer, error)

// Deployer is a worker that continually deploys and undeploys applications. Each of its messages
// changes the state, and is sent only after the previous one was acknowledged. It never repeats an
// acknowledged message, so the log must contain each message exactly once.
type Deployer struct {
	Name     string
	Rand     *rand.Rand
	Replicas []Replica
	Record   *history.Writer
	Send     Send

	apps []app
	next int // number of the next application
}

type app struct{ path, status string }

// Register sends the worker's address and the load factor of an idle worker. It reports whether
// both messages were acknowledged.
func (d *Deployer) Register(ctx context.Context, host string, port int) bool {
	// Session settings apply to the whole balancer, so they must match those of the other workers.
	return d.sendUntilAcked(ctx, "CONFIG", "", fmt.Sprintf("JVMRoute=%s&Host=%s&Port=%d&StickySessionForce=No&Type=http", d.Name, host, port)) &&
		d.sendUntilAcked(ctx, "STATUS", "", fmt.Sprintf("JVMRoute=%s&Load=%d", d.Name, idleLoad))
}

const idleLoad = 100 // the load factor of an idle worker

// App returns the path of the oldest enabled application. If none is enabled, it returns the path
// of any application, or "" if there is none.
func (d *Deployer) App() string {
	at := slices.IndexFunc(d.apps, func(a app) bool { return a.status == "ENABLE" })
	if len(d.apps) == 0 {
		return ""
	}
	return d.apps[max(at, 0)].path
}

// Deploy sends one change and reports whether it was acknowledged.
func (d *Deployer) Deploy(ctx context.Context) bool {
	op, path := d.nextChange()
	if !d.sendUntilAcked(ctx, op, path, fmt.Sprintf("JVMRoute=%s&Alias=localhost,%s,%s.example&Context=%s", d.Name, feature.Host, d.Name, path)) {
		return false
	}
	d.applyChange(op, path)
	return true
}

// nextChange chooses the next message.
func (d *Deployer) nextChange() (op, path string) {
	roll := d.Rand.IntN(10)
	if (roll < 4 && len(d.apps) < 20) || len(d.apps) == 0 {
		return "ENABLE", fmt.Sprintf("/%s-%d", d.Name, d.next)
	}
	a := d.apps[d.Rand.IntN(len(d.apps))]
	switch {
	case a.status == "STOP":
		return "REMOVE", a.path
	case a.status == "ENABLE" && roll < 8:
		return "DISABLE", a.path
	}
	return "STOP", a.path
}

// applyChange updates the list of applications after an acknowledged message.
func (d *Deployer) applyChange(op, path string) {
	at := slices.IndexFunc(d.apps, func(a app) bool { return a.path == path })
	switch op {
	case "ENABLE":
		d.apps = append(d.apps, app{path, op})
		d.next++
	case "REMOVE":
		d.apps = slices.Delete(d.apps, at, at+1)
	default:
		d.apps[at].status = op
	}
}

// sendUntilAcked sends a message to each replica in turn, starting with a random one, until one
// acknowledges it. It returns false if none does within Patience.
func (d *Deployer) sendUntilAcked(ctx context.Context, op, path, body string) bool {
	command := op
	if path != "" {
		command += "-APP"
	}
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	for at := d.Rand.IntN(len(d.Replicas)); ; at = (at + 1) % len(d.Replicas) {
		r := d.Replicas[at]
		// Without a leader, STATUS is acknowledged but not logged, so it is not an exactly-once
		// message.
		o := history.Operation{Kind: history.Message, Who: d.Name, Via: r.Name, Once: op != "STATUS", Began: time.Now(), Outcome: history.OK,
			What: history.MessageText(op, false, []string{path}, idleLoad)}
		a, err := d.Send(ctx, r.MCMP, command, "/", body)
		switch {
		case err != nil:
			o.Outcome, o.Note = history.Unknown, err.Error()
		case a.Status != http.StatusOK:
			o.Outcome, o.Note = history.Refused, a.String()
		case a.Age != "" && op != "STATUS":
			o.Outcome, o.Note = history.Unknown, "no quorum has confirmed the response"
		case op == "STOP":
			_, o.Saw, _ = strings.Cut(strings.TrimSpace(a.Body), "&Requests=")
		}
		o.Ended = time.Now()
		d.Record.Add(o)
		if o.Outcome == history.OK {
			return true
		}
		if syncutil.Sleep(ctx, 20*time.Millisecond) != nil {
			return false
		}
	}
}
