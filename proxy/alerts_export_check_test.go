//go:build check

package proxy

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
)

// Sockets do not work in virtual time, so Play replaces the two connections of a request. Its parsing, rules,
// routing, classification and counting are real.

// A Reply is what a worker does with a request.
type Reply struct {
	Status   int // 0 closes the connection without a response
	After    time.Duration
	IsStream bool // an event stream, which lasts until the client leaves
}

// A Call is a request, and what its client does.
type Call struct {
	Headers  string
	Client   netip.Addr
	Patience time.Duration
	Pause    time.Duration // the client stops reading for this long, and the worker then closes the connection
}

// A playedClient discards its response.
type playedClient struct {
	stubClient
	pause time.Duration
}

func (*playedClient) protocol() string                                        { return "HTTP/1.1" }
func (*playedClient) abort()                                                  {}
func (*playedClient) withdraw() bool                                          { return false }
func (*playedClient) end(*http1.Chunked) error                                { return nil }
func (*playedClient) WriteHeaders(*http1.Response, []byte, int64, bool) error { return nil }
func (c *playedClient) WriteBody([]byte, bool) error {
	time.Sleep(c.pause)
	return nil
}

// Play handles one request. The worker function is called with the name of the selected worker.
func (p *Proxy) Play(c Call, worker func(name string) Reply) {
	x := p.getExchange()
	defer p.putExchange(x)
	x.tuning, x.l, x.downstream = p.tuning.Load(), new(listener), &playedClient{pause: c.Pause}
	x.peer = &forwarded.Peer{Addr: c.Client, Address: c.Client.String()}
	x.req.buffered = copy(x.req.buf, c.Headers)
	n, bad := x.req.Parse(x.req.buf[:x.req.buffered], http1.Limits{Line: 8192, Header: 8192})
	if n == 0 || bad != nil {
		panic(fmt.Sprintf("%q: %v", c.Headers, bad))
	}
	x.req.headerLen = n
	x.prepareRequest()
	if r := x.admit(); r != nil {
		x.response.writeLocal(r)
	} else if x.dispatch.beginAttempt() {
		x.dispatch.endAttempt(x.attempt.play(c, worker(x.result.worker)))
	}
	x.finishRequest()
}

// play replaces attempt.forward. None of its errors allows a retry.
func (a *attempt) play(c Call, reply Reply) *attemptError {
	x, w := a.x, &a.x.trip
	*w = roundTrip{x: x, u: a.upstream(), timeout: time.Minute, began: time.Now(), since: time.Now()}
	a.logStart(w.u)
	wait := min(reply.After, c.Patience, w.timeout)
	time.Sleep(min(wait, w.overdueAfter()))
	w.noteIfOverdue(w.since)
	time.Sleep(wait - time.Since(w.since))
	switch {
	case wait == c.Patience:
		return w.classifyWaitError(errClientGone)
	case wait == w.timeout:
		return w.classifyWaitError(errResponseTimeout)
	case reply.Status == 0:
		return a.fail(attemptError{kind: failedResponse, err: errClosedBeforeResponse})
	}
	w.since, x.resp.Status, x.result.status, a.logged().Status = time.Time{}, reply.Status, reply.Status, reply.Status
	a.recordResponse()
	x.response.write(nil, true)
	switch {
	case c.Pause > 0:
		x.response.abort("worker", errTruncated)
	case reply.IsStream:
		w.beginStream()
		time.Sleep(c.Patience)
		x.response.abort("client", errClientGone)
		w.endStream()
	}
	return nil
}

// RunApplicationMonitor runs outlier detection and the applications' health checks, which all have the result of probe.
func (p *Proxy) RunApplicationMonitor(ctx context.Context, probe func() error) {
	p.workers.applications.Probe = func(context.Context, *route.Deployment, *fsm.HealthCheck) error { return probe() }
	p.workers.applications.Run(ctx)
}
