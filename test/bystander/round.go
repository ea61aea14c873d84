package bystander

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
)

// A round is one disturbance and the bystanders' requests around it.
type round struct {
	*site
	name     string
	requests int // of bystanders

	mu         sync.Mutex
	violations []violation
}

// A visit is a bystander's request in progress.
type visit struct {
	user     *user
	request  request
	gate     *gate // nil unless the application holds the request
	cancel   func()
	done     chan struct{}
	response response // valid once done is closed
}

func (s *site) runRound(what disturbance) *round {
	r := &round{site: s, name: what.name}
	held := r.startVisits(s.heldUsers)
	for _, v := range held {
		select {
		case <-v.gate.reached:
		case <-v.done:
		case <-time.After(s.stallTimeout):
			r.report(v.String(), violationf(stalled, "it did not reach the application"))
		}
	}

	ctx, end := context.WithCancel(s.t.Context())
	d := &disturber{round: r, ctx: ctx, protocol: what.protocol}
	what.begin(d)
	r.finishVisits("during", r.startVisits(s.quickUsers))
	end()
	d.running.Wait()
	r.finishVisits("after", r.startVisits(s.quickUsers))

	for _, v := range held {
		v.gate.open()
	}
	r.finishVisits("across", held)
	return r
}

func (r *round) startVisits(users []*user) (visits []*visit) {
	for _, u := range users {
		ctx, cancel := context.WithCancel(r.t.Context())
		v := &visit{user: u, request: u.nextRequest(), cancel: cancel, done: make(chan struct{})}
		if before, after, isHeld := strings.Cut(v.request.script, "HOLD"); isHeld {
			v.gate = r.gates.newGate(ctx)
			v.request.script = before + v.gate.step + after
		}
		go func() {
			defer close(v.done)
			v.response = u.fetch(ctx, v.request)
		}()
		visits = append(visits, v)
	}
	r.requests += len(visits)
	return visits
}

// finishVisits waits for the responses and checks them. when relates them to the disturbance.
func (r *round) finishVisits(when string, visits []*visit) {
	timeout := time.AfterFunc(r.stallTimeout, func() {
		for _, v := range visits {
			v.cancel()
		}
	})
	defer timeout.Stop()
	for _, v := range visits {
		<-v.done
		v.cancel()
		r.report(fmt.Sprintf("%s, %s the disturbance", v, when), v.check())
	}
}

func (v *visit) check() *violation {
	if errors.Is(v.response.err, context.Canceled) {
		return violationf(stalled, "no complete response")
	}
	found := checkResponse(&v.user.client, v.request, v.response)
	isPost := v.request.body != "" || v.user.protocol == GRPC
	if found == nil && isPost && v.gate != nil && v.gate.arrivals.Load() > 1 {
		return violationf(failed, "the application received the POST more than once")
	}
	return found
}

func (v *visit) String() string { return v.user.activity.name + " on " + v.user.worker }

// report records v, unless it is nil.
func (r *round) report(subject string, v *violation) {
	if v == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.violations = append(r.violations, violation{v.kind, subject + ": " + v.detail})
}

// String names the disturbance and lists its violations.
func (r *round) String() string {
	lines := []string{"disturbance " + r.name + ":"}
	for _, v := range r.violations {
		lines = append(lines, fmt.Sprintf("%s: %s", v.kind, v.detail))
	}
	return strings.Join(lines, "\n")
}
