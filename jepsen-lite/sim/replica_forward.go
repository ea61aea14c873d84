package sim

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/panics"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/route"
)

// The real proxy needs real sockets. This file stands in for it, and calls package route in the
// same order: it matches the rules once, decides for each attempt, and keeps using the decision
// until the response has arrived, however the routing table has changed by then.

// clientRequest is a request to a replica.
type clientRequest struct {
	method, host, target string
	cookie               string // the Cookie header, if any
	request                     // what the worker receives
}

// match returns the routing inputs of the request, and the rules of t that match it.
func (q *clientRequest) match(t *route.Table) (*route.Request, *route.Matched, error) {
	var cookies []string
	if q.cookie != "" {
		cookies = []string{q.cookie}
	}
	facts, matched := &route.Request{Method: q.method}, new(route.Matched)
	scratch := facts.Reuse(q.host, cookies, nil)
	if _, why := t.ParseTarget(facts, matched, q.target, route.PathOptions{}, scratch); why != route.None {
		return nil, nil, refusal{400, why}
	}
	t.Match(facts, matched)
	return facts, matched, nil
}

// refusal is a response that the replica itself generated.
type refusal struct {
	status int
	why    route.Reason
}

func (r refusal) Error() string { return fmt.Sprint(r.status, " ", r.why) }

// forward sends a request through the replica to a worker, and returns the session ID.
func (r *Replica) forward(q clientRequest) (session string, err error) {
	if !r.Runs() {
		return "", syscall.ECONNREFUSED
	}
	defer func() {
		if value := recover(); value != nil {
			panics.Report(r.Log, panics.Proxy, value, "request", q.id)
			err = errors.New("the request panicked")
		}
	}()
	p := r.process.Load()
	session, err = p.router.forward(&q)
	if r.process.Load() != p || !r.Runs() {
		return "", syscall.ECONNRESET // the replica died during the request
	}
	return session, err
}

// forward selects a worker and sends it the request. It retries on another worker if that is safe.
func (r *router) forward(q *clientRequest) (session string, err error) {
	facts, matched, err := q.match(r.table.Load())
	if err != nil {
		return "", err
	}
	for {
		t := r.table.Load()
		d := route.Decide(t, facts)
		if d.Node == nil && err != nil {
			return "", fmt.Errorf("%s, after %w", d.Why, err)
		} else if d.Node == nil {
			return "", refusal{d.Status, d.Why}
		}
		d.Begin()
		if r.table.Load() != t {
			d.End()
			continue
		}
		var sent bool
		if session, sent, err = r.attempt(&d, facts, matched, q.request); err == nil {
			return session, nil
		}
		if sent && q.method != "GET" {
			return "", err // do not retry, because the worker may have received the request
		}
		facts.Avoid(d.Node)
	}
}

// attempt sends a request to the selected worker, and ends the decision. The results are those of
// roundTrip. The simulated protocol has no headers, so the values for them are computed and dropped.
func (r *router) attempt(d *route.Decision, facts *route.Request, matched *route.Matched, q request) (session string, sent bool, err error) {
	defer d.End()
	d.AppendCookies(nil, facts, route.Response{})
	session, sent, err = r.roundTrip(d.Node, q)
	if err == nil && matched.Any() && matched.RewritesResponse() {
		d.SessionCookie()
	}
	if sent {
		result := outcome.Served
		if err != nil {
			result = outcome.NoResponse
		}
		d.RecordOutcome(result)
		d.Context.Ended(time.Since(r.born))
	}
	return session, sent, err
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
