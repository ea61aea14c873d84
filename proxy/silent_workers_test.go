package proxy

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/testenv"
)

func TestUnreachableWorkersAreCandidatesOnlyIfAllAre(t *testing.T) {
	r, x := routedExchange(t, 3)
	for _, step := range []struct {
		fails fsm.JVMRoute
		want  string
	}{{"w1", "[w2 w3]"}, {"w2", "[w3]"}, {"w3", "[w2 w3]"}} {
		r.workers.targetOf(step.fails).health.Suspect(syscall.EHOSTUNREACH)
		var got []string
		for _, n := range x.dispatch.candidates(x.attempt.target.node) {
			got = append(got, n.Route)
		}
		if slices.Sort(got); fmt.Sprint(got) != step.want {
			t.Errorf("after %s has failed: got %v, want %s", step.fails, got, step.want)
		}
	}
}

func TestSessionsWorkerIsRecheckedOnceAfterARoutingError(t *testing.T) {
	r, x := routedExchange(t, 1)
	d := &x.attempt.decision
	x.attempt.target.health.Suspect(syscall.EHOSTUNREACH)
	x.dispatch.excludeFailedWorker(d, &attemptError{kind: failedDial, dial: health.Refused})
	if x.dispatch.recheckBeforeFailover(d) {
		t.Error("a recheck is still due")
	}
	if route.Decide(r.Table(), &x.facts).Node != nil {
		t.Error("the only worker is tried again")
	}
}

func TestRetryAfterSilenceConnectsToTheOtherWorkersFirst(t *testing.T) {
	r, x := routedExchange(t, 2)
	other := startWorker(t, respondWithName("w3"))
	r.register("w3", other)
	x.attempt.decision.Sticky = false
	x.dispatch.excludeFailedWorker(&x.attempt.decision, &attemptError{kind: failedDial, dial: health.Late})
	testenv.Eventually(t, "a connection to w3", func() bool { return other.connections() == 1 })
}

func TestRemovedCandidateIsNotWaitedFor(t *testing.T) {
	r, x := routedExchange(t, 2)
	candidates := x.dispatch.candidates(x.attempt.target.node)
	r.Reset(0, fsm.New())
	synctest.Test(t, func(t *testing.T) {
		if got := x.dispatch.avoidSilentWorkers(candidates); len(candidates) != 1 || got != nil {
			t.Errorf("%d of %d candidates accept connections", len(got), len(candidates))
		}
	})
}

func TestSessionStaysIfNoOtherWorkerAccepts(t *testing.T) {
	r, x := routedExchange(t, 1)
	r.register("w2", closedPort(t))
	x.dispatch.excludeFailedWorker(&x.attempt.decision, &attemptError{kind: failedDial, dial: health.Late})
	if route.Decide(r.Table(), &x.facts).Node != x.attempt.target.node {
		t.Error("the session leaves its worker")
	}
	if x.dispatch.nextDecision().Node != nil {
		t.Error("the refusing worker is not excluded")
	}
}

func TestOnlySilenceOfASessionsWorkerIsRechecked(t *testing.T) {
	late, silent := attemptError{kind: failedDial, dial: health.Late}, attemptError{kind: failedClosed, err: errHostUnreachable}
	for _, c := range []struct {
		f                      attemptError
		sticky, repeated, want bool
	}{
		{f: late},
		{f: late, sticky: true, repeated: true, want: true},
		{f: silent, sticky: true, want: true},
		{f: silent, sticky: true, repeated: true},
		{f: attemptError{kind: failedDial, dial: health.Refused}, sticky: true},
	} {
		_, x := routedExchange(t, 1)
		x.attempt.decision.Sticky, x.attempt.repeated = c.sticky, c.repeated
		x.dispatch.excludeFailedWorker(&x.attempt.decision, &c.f)
		if x.dispatch.rechecked != c.want {
			t.Errorf("%+v: got %t", c, x.dispatch.rechecked)
		}
	}
}
