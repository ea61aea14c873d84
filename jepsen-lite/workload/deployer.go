// Package workload is what workers say to replicas, and what a watcher sees of these. It is the same for
// real processes and in virtual time.
package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// Patience is how long a Deployer tries to have one message acknowledged.
const Patience = time.Minute

// Replica is one that takes messages.
type Replica struct{ Name, MCMP string }

// Send sends a message to an address. It is localcluster.Send, on the sender's own network.
type Send func(ctx context.Context, address, command, target, body string) (localcluster.Answer, error)

// Deployer is a worker whose applications change all the time. Each of its messages changes
// something, and it sends the next one only when the last was acknowledged. It never says the same
// thing again later, so the log must have each message once.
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

// Register tells where the worker serves, and that it has nothing to do. It returns false if nobody
// acknowledged that.
func (d *Deployer) Register(ctx context.Context, host string, port int) bool {
	// Settings of sessions belong to the balancer: these are what the other workers say, too.
	return d.say(ctx, "CONFIG", "", fmt.Sprintf("JVMRoute=%s&Host=%s&Port=%d&StickySessionForce=No&Type=http", d.Name, host, port)) &&
		d.say(ctx, "STATUS", "", fmt.Sprintf("JVMRoute=%s&Load=%d", d.Name, idle))
}

const idle = 100 // as a load

// App is the path of an application that takes requests, the same one until it takes none any more. If
// there is no such one, it is any application, or "".
func (d *Deployer) App() string {
	at := slices.IndexFunc(d.apps, func(a app) bool { return a.status == "ENABLE" })
	if len(d.apps) == 0 {
		return ""
	}
	return d.apps[max(at, 0)].path
}

// Deploy tells one change. It returns false if nobody acknowledged that.
func (d *Deployer) Deploy(ctx context.Context) bool {
	op, path := d.think()
	if !d.say(ctx, op, path, fmt.Sprintf("JVMRoute=%s&Alias=localhost,%s.example&Context=%s", d.Name, d.Name, path)) {
		return false
	}
	d.learn(op, path)
	return true
}

// think chooses the next message.
func (d *Deployer) think() (op, path string) {
	dice := d.Rand.IntN(10)
	if dice < 4 && len(d.apps) < 20 || len(d.apps) == 0 {
		return "ENABLE", fmt.Sprintf("/%s-%d", d.Name, d.next)
	}
	a := d.apps[d.Rand.IntN(len(d.apps))]
	switch {
	case a.status == "STOP":
		return "REMOVE", a.path
	case a.status == "ENABLE" && dice < 8:
		return "DISABLE", a.path
	}
	return "STOP", a.path
}

// learn takes note of an acknowledged message.
func (d *Deployer) learn(op, path string) {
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

// say tells one replica after the other, beginning with any, until one acknowledges the message.
func (d *Deployer) say(ctx context.Context, op, path, body string) bool {
	command := op
	if path != "" {
		command += "-APP"
	}
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	for at := d.Rand.IntN(len(d.Replicas)); ; at = (at + 1) % len(d.Replicas) {
		r := d.Replicas[at]
		// Without a leader a load is acknowledged, too, and not written.
		o := history.Operation{Kind: history.Message, Who: d.Name, Via: r.Name, Once: op != "STATUS", Began: time.Now(), Outcome: history.OK,
			What: history.MessageText(op, false, []string{path}, idle)}
		a, err := d.Send(ctx, r.MCMP, command, "/", body)
		switch {
		case err != nil:
			o.Outcome, o.Note = history.Unknown, err.Error()
		case a.Status != http.StatusOK:
			o.Outcome, o.Note = history.Refused, a.String()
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
