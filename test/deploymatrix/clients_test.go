package deploymatrix

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/overload"
	kinds "github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/route"
)

const (
	requestsPerVisit = 5
	thinkTime        = 2 * time.Second
	scannerShare     = 0.3 // of the visitors' rate
	otherShare       = 0.3
)

// A client is a visitor, or the scanner.
type client struct {
	id        int
	address   netip.Addr
	isScanner bool
	usesOther bool     // it sends one request to the second application
	left      int      // requests
	cookies   []string // NAME=VALUE

	// Its session is on this worker in this life, if it has one.
	worker          *worker
	life            int
	mustKeepSession bool
}

func (c *client) setCookie(cookie string) {
	name, _, _ := strings.Cut(cookie, "=")
	c.cookies = append(slices.DeleteFunc(c.cookies, func(old string) bool { return strings.HasPrefix(old, name+"=") }), cookie)
}

// repeatAtRandom calls f at the given average rate per second.
func (w *world) repeatAtRandom(rate float64, f func()) {
	next := time.Now()
	var schedule func()
	schedule = func() {
		next = next.Add(time.Duration(w.ExpFloat64() / rate * float64(time.Second)))
		w.after(time.Until(next), func() {
			f()
			schedule()
		})
	}
	schedule()
}

func (w *world) startClients() {
	addressOf := func(id int) netip.Addr {
		if w.oneAddress {
			id = 0
		}
		return netip.AddrFrom4([4]byte{10, byte(id >> 16), byte(id >> 8), byte(id)})
	}
	w.repeatAtRandom(w.rate/requestsPerVisit, func() {
		w.visitors++
		w.request(&client{id: w.visitors, address: addressOf(w.visitors), left: requestsPerVisit})
	})
	if w.version.breaksOther {
		w.repeatAtRandom(w.rate*otherShare, func() {
			w.visitors++
			w.request(&client{id: w.visitors, address: addressOf(w.visitors), usesOther: true, left: 1})
		})
	}
	if w.version.hasScanner {
		w.repeatAtRandom(w.rate*scannerShare, func() { w.request(&client{address: addressOf(0), isScanner: true, left: 1}) })
	}
}

// A request follows the steps of proxy/dispatch.go and proxy/queue.go.
type request struct {
	client   *client
	facts    route.Request
	decision route.Decision
	ticket   overload.Ticket
	deadline time.Time // of its wait in the queue
	isQueued bool
	worker   *worker // while it is in flight
}

var shopPath, _ = route.ParsePath(path+"/", route.PathOptions{})

func (w *world) request(c *client) {
	c.left--
	var cookies []string
	if len(c.cookies) > 0 {
		cookies = []string{strings.Join(c.cookies, "; ")}
	}
	r := &request{client: c, facts: route.NewFacts("localhost", shopPath, cookies)}
	r.facts.Client = c.address
	if c.usesOther {
		r.facts.Path, _ = route.ParsePath(otherPath, route.PathOptions{})
	}
	r.ticket.Wake = func() { w.after(0, func() { w.resume(r) }) }
	w.dispatch(r)
}

func (w *world) resume(r *request) {
	if r.isQueued {
		r.isQueued = false
		w.dispatch(r)
	}
}

func (w *world) dispatch(r *request) {
	for d := &r.decision; ; {
		d.Decide(w.table, &r.facts)
		if d.Node == nil {
			r.ticket.Release()
			w.deliver(r, nil, 503)
			return
		}
		switch outcome, isFinal := w.acquire(r); {
		case outcome == overload.Queued:
			return
		case outcome == overload.Refused && isFinal:
			d.RecordRejection()
			w.deliver(r, nil, 503)
			return
		case outcome == overload.Refused:
			continue
		}
		d.Begin()
		x := w.workers[d.Node.Route]
		if x.isUp {
			w.forward(r, x)
			return
		}
		d.End() // the connection is refused
		w.table.SetSuspect(d.Node, true)
		r.facts.Avoid(d.Node)
	}
}

// acquire takes a slot. If the result is not final, another worker may have one.
func (w *world) acquire(r *request) (outcome overload.Outcome, isFinal bool) {
	d := &r.decision
	item := d.Context.Application()
	if !item.Concurrency.IsLimited() {
		return overload.Admitted, true
	}
	app := w.limits.Of(item)
	isFinal = d.Sticky || r.facts.IsFull != nil
	outcome = app.Acquire(&r.ticket, d.Node.Route, d.HasSession(), isFinal && (r.deadline.IsZero() || time.Now().Before(r.deadline)))
	if outcome != overload.Admitted {
		r.facts.IsFull = func(n *route.Node, _ *route.Context) bool { return !app.HasRoom(&r.ticket, n.Route) }
	}
	if outcome == overload.Queued {
		r.isQueued = true
		if r.deadline.IsZero() {
			r.deadline = time.Now().Add(overload.Timeout(&item.Concurrency, d.HasSession()))
		}
		w.after(min(time.Second, time.Until(r.deadline)), func() { w.resume(r) })
	}
	return outcome, isFinal
}

func (w *world) forward(r *request, x *worker) {
	r.worker, x.inFlight[r] = x, true
	status, took := w.respond(x, r.client)
	if x.hangs {
		w.after(10*time.Second, func() { w.noteFault(x) })
	}
	w.after(took, func() {
		if x.inFlight[r] {
			w.complete(r, status)
		}
	})
}

// complete ends a request that is in flight.
func (w *world) complete(r *request, status int) {
	x, d, c := r.worker, &r.decision, r.client
	delete(x.inFlight, r)
	x.lastUsed = time.Now()
	switch status {
	case connectionLost:
		d.RecordOutcome(kinds.NoResponse)
	case clientGaveUp:
		d.RecordOutcome(kinds.Abandoned)
	case cutOff:
		d.Responded(200)
		d.RecordOutcome(kinds.Incomplete)
	default:
		d.Responded(status)
		d.RecordOutcome(kinds.OfStatus(status))
	}
	d.End()
	r.ticket.Release()
	if x.slowFor == forever || status == x.status {
		w.noteFault(x)
	}
	isGateway := w.oneAddress && w.sessions == noSession
	if status != connectionLost && status != clientGaveUp && !isGateway {
		for line := range strings.Lines(string(d.AppendCookies(nil, &r.facts, route.Response{Failed: status >= 500}))) {
			cookie, _, _ := strings.Cut(line, ";")
			c.setCookie(strings.TrimSpace(cookie))
		}
	}
	w.deliver(r, x, status)
}

// deliver counts what a client has received, and lets it go on. The worker is nil if none was involved.
func (w *world) deliver(r *request, x *worker, status int) {
	c, o := r.client, w.current
	if c.isScanner {
		return
	}
	o.requests++
	isOwn := x != nil && c.worker == x && c.life == x.life
	isMishap := status == backgroundError || (status == connectionLost && x.hadMishap)
	isServed := status == 200 || status == usualRedirect
	switch {
	case !isServed && !isMishap:
		o.failed++
		if c.mustKeepSession && !c.worker.hadMishap {
			o.harmedSessions++
		}
	case isServed && !isOwn && w.sessions != noSession:
		if c.mustKeepSession && !c.worker.hadMishap {
			o.harmedSessions++
		}
		// A session that fails over between a worker's drain and its hold moves again; see docs/internals/behavior.md#rolls.
		movesAgain := c.worker != nil && c.worker.hadMishap && x.hasDrained
		c.worker, c.life, c.mustKeepSession = x, x.life, !x.isBad && !movesAgain
		if w.sessions == routeCookie {
			c.setCookie("JSESSIONID=" + strconv.Itoa(c.id) + "." + x.name)
		}
	}
	isFirst := c.left == requestsPerVisit-1
	if isFirst && x != nil && w.method != rolling && x.number != o.number && x.number != o.previousNumber {
		o.obsolete++
	}
	if c.left > 0 {
		w.after(thinkTime, func() { w.request(c) })
	}
}
