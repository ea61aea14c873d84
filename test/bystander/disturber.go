package bystander

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"
)

// settleTimeout limits the wait for the outcome of a disturbing request, which may have none. The
// round then continues with that request in progress.
const settleTimeout = time.Second

// A disturbance is something unusual that one client, or the application for that client, does.
type disturbance struct {
	name     string
	protocol Protocol // the client's
	// begin returns once the disturbance is in effect. What it leaves open lasts until d.ctx ends.
	begin func(d *disturber)
}

// disturbances returns all disturbances of a run.
func disturbances(t testing.TB, cfg Config) (all []disturbance) {
	add := func(protocol Protocol, group string, list []disturbance) {
		for _, d := range list {
			all = append(all, disturbance{string(protocol) + "/" + group + "/" + d.name, protocol, d.begin})
		}
	}
	// The application may not serve the foreign protocol, but nothing keeps a client from using it.
	served, foreign := []Protocol{HTTP2, HTTP1}, GRPC
	if cfg.Protocol == GRPC {
		served, foreign = []Protocol{GRPC}, HTTP2
	}
	if cfg.Short {
		served = served[:1]
	} else {
		add(foreign, "request", unusualRequests(foreign))
	}
	for _, protocol := range served {
		add(protocol, "request", unusualRequests(protocol))
		add(protocol, "response", unusualResponses())
		add(protocol, "behavior", unusualBehaviors())
	}
	return append(all, corpusDisturbances(t, cfg)...)
}

// A disturber is the client that causes a round's disturbance.
type disturber struct {
	*round
	ctx      context.Context // ends with the disturbance
	protocol Protocol
	running  sync.WaitGroup
}

// An exchange is a disturbing request in progress, on a connection of its own.
type exchange struct {
	cancel    func()
	read      func()        // lets the client read the response body
	responded chan struct{} // closed after the response headers or a failure
	outcome   string        // describes those headers or that failure
	done      chan struct{}
}

// start sends q to a worker.
func (d *disturber) start(worker string, q request) *exchange {
	ctx, cancel := context.WithCancel(d.ctx)
	paused, read := context.WithCancel(ctx)
	x := &exchange{cancel: cancel, read: read, responded: make(chan struct{}), done: make(chan struct{})}
	d.running.Go(func() {
		defer close(x.done)
		c := &client{address: d.address, protocol: d.protocol, tag: disturberTag, worker: worker}
		defer c.disconnect()
		resp, err := c.send(ctx, q)
		if err != nil {
			x.outcome = err.Error()
		} else {
			x.outcome = fmt.Sprintf("%s %.200q", resp.Status, resp.Header)
		}
		close(x.responded)
		if err == nil {
			<-paused.Done()
			d.checkReceived(readResponse(resp).text())
		}
	})
	return x
}

// startHeld sends q, and returns once the application waits at a gate before the script.
func (d *disturber) startHeld(worker string, q request) (*exchange, *gate) {
	g := d.gates.newGate(d.ctx)
	q.script = g.step + ";" + q.script
	x := d.start(worker, q)
	// The request is ordinary so far. If it were lost, the round would test nothing.
	select {
	case <-g.reached:
	case <-x.responded:
		d.report("the disturber's request", violationf(failed, "it did not reach the application: %s", x.outcome))
	case <-time.After(d.stallTimeout):
		d.report("the disturber's request", violationf(stalled, "it did not reach the application"))
	}
	return x, g
}

func (d *disturber) checkReceived(text string) {
	d.report("the disturber", checkTags(disturberTag, text))
}

// settle reads the response, and waits for its end for up to settleTimeout.
func (x *exchange) settle() {
	x.read()
	await(x.done, settleTimeout)
}

// leave cancels the request and closes its connection.
func (x *exchange) leave() {
	x.cancel()
	<-x.done
}

// await reports whether the event occurs within the timeout.
func await(event <-chan struct{}, timeout time.Duration) bool {
	select {
	case <-event:
		return true
	case <-time.After(timeout):
		return false
	}
}

// onEachWorker returns a disturbance that runs count concurrent calls of begin for each worker.
func onEachWorker(name string, count int, begin func(d *disturber, worker string)) disturbance {
	return disturbance{name: name, begin: func(d *disturber) {
		var calls sync.WaitGroup
		for _, worker := range Workers {
			for range count {
				calls.Go(func() { begin(d, worker) })
			}
		}
		calls.Wait()
	}}
}
