package proxy

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/route"
)

// A WaitExplanation describes what a request does while a worker is expected back. It is empty if none is.
type WaitExplanation struct {
	Detail  string
	Waits   bool
	Refusal string // the outcome that replaces that of the decision, if the request gets 503 instead
}

// ExplainWait describes whether and how long the inspected request, which has the decision d, would wait for a
// worker. Only the current table of a running replica has waiting requests. f must have its original path.
func (in *Inspection) ExplainWait(t *route.Table, f route.Request, d *route.Decision) (w WaitExplanation) {
	x := in.x
	if x == nil || x.p.cfg.running == nil {
		return w
	}
	p := x.p.cfg.running
	t.Match(&f, new(route.Matched))
	last := *d
	for last.Node != nil && last.Node.Suspect() { // a last resort, whose connection will probably fail
		f.Avoid(last.Node)
		last = route.Decide(t, &f)
	}
	e := p.expectationFor(t, &f, &last)
	left := time.Until(e.deadline())
	if left <= 0 {
		return w
	}
	subject, hasLeft := e.application.String(), e.application.Path != ""
	if !hasLeft {
		subject = "a worker"
		e.application = t.ApplicationOf(&f, &last)
	}
	isReturning := p.isReturning(&e)
	if obstacle := x.obstacleToWaiting(p, &e, isReturning); obstacle != "" {
		w.Detail = subject + " is expected back, but " + obstacle
		if hasLeft {
			w.Refusal = "503, no available worker"
		}
		return w
	}
	w.Waits = true
	limit := textfmt.Duration(max(left.Round(time.Second), time.Second))
	w.Detail = fmt.Sprintf("%s is expected back, so the request waits for up to %s (wait_worker)", subject, limit)
	if !e.Limit.IsSet && !isReturning {
		w.Detail += ", unless it comes through an HTTP front end"
	}
	return w
}

// obstacleToWaiting returns why an inspected request would not wait on the running replica p, or "".
func (x *exchange) obstacleToWaiting(p *Proxy, e *expectation, isReturning bool) string {
	r := waitingRequest{e.application, x.sender(p.Table(), e.application, e.Limit.IsSet, isReturning), x.body.memoryWhileWaiting()}
	switch {
	case x.mayHideDisconnect():
		return "an HTTP/1.1 body of more than 64 KiB does not wait"
	case r.sender.maxWaiting == 0:
		return "a request from an HTTP front end does not wait, unless you set wait_worker"
	case !p.waiting.wouldAdmit(&r, x.tuning.Limits.Connections):
		return "too many requests are waiting already"
	}
	return ""
}
