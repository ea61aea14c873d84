package check

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/cutkind"
)

// addFailedRequest adds a request with the given unsuccessful outcome.
func (s *runBuilder) addFailedRequest(what, via string, how history.Outcome) {
	s.add(history.Operation{Kind: history.Request, Who: "user1", What: what, Via: via, Outcome: how, Note: "503"})
}

// addFailedSession adds a failed request for a session of w1, during a cut of the given kind between the
// replicas and a worker.
func (s *runBuilder) addFailedSession(worker, cut string) {
	s.add(history.Operation{Kind: history.Request, Who: "user1", What: "GET /shop/", Via: "lb2", Session: "a.w1", Outcome: history.Refused, Note: "502"})
	s.addSince(5, history.Operation{Kind: history.Cut, What: cut, Who: history.Replicas, Via: worker})
}

// addSessionAtHeal adds a failed request of a session, during which a cut of the session's worker heals.
func (s *runBuilder) addSessionAtHeal(cutFor time.Duration) {
	s.addFailedSession("w1", "")
	request, cut := &s.history[len(s.history)-2], &s.history[len(s.history)-1]
	cut.Ended = request.Ended.Add(-step / 2)
	cut.Began = cut.Ended.Add(-cutFor)
}

// addRequestDuringStop adds a request that fails now. The arguments are how many seconds ago the
// request started, and how many seconds ago its replica began a graceful shutdown.
func (s *runBuilder) addRequestDuringStop(came, stopped int) {
	s.addSince(came, history.Operation{Kind: history.Request, Who: "user1", What: "GET /shop/", Via: "lb2", ID: "r1", Outcome: history.Unknown})
	s.addSince(came+1, history.Operation{Kind: history.Arrival, Who: "w1", ID: "r1"})
	s.addSince(stopped+2, history.Operation{Kind: history.Down, Who: "lb2", What: history.InOrder})
}

func TestUnexcusedRequestFailuresAreViolations(t *testing.T) {
	good := func(s *runBuilder) { s.addRequest("user1", "GET /shop/", "lb1", "", "w1") }
	for _, x := range []checkerCase{
		{name: "answered", build: good},
		{"refused", "user1 GET /shop/ through lb2 at 12:00:10.000: 503", func(s *runBuilder) { s.addFailedRequest("GET /shop/", "lb2", history.Refused) }, nil},
		{"another replica was down", "through lb2", func(s *runBuilder) { s.addFailedRequest("GET /shop/", "lb2", history.Refused); s.addDowntime("lb1", 5) }, nil},
		{name: "the replica was down", build: func(s *runBuilder) {
			good(s)
			s.addFailedRequest("GET /shop/", "lb2", history.Refused)
			s.addDowntime("lb2", 5)
		}},
		{"the replica was stopped in order with the request", "through lb2", func(s *runBuilder) { s.addRequestDuringStop(2, 1) }, nil},
		{name: "the replica was stopped in order before the request", build: func(s *runBuilder) { good(s); s.addRequestDuringStop(2, 3) }},
		{name: "the replica was stopped in order, and the user read for too long", build: func(s *runBuilder) { good(s); s.addRequestDuringStop(8, 7) }},
		{name: "the user was cut off", build: func(s *runBuilder) {
			good(s)
			s.addFailedRequest("GET /shop/", "lb2", history.Unknown)
			s.addSince(5, history.Operation{Kind: history.Cut, Who: "lb2", Via: history.Users})
		}},
		{name: "the user gave up", build: func(s *runBuilder) { good(s); s.addFailedRequest("GET /shop/", "lb2", history.GaveUp) }},
		{"a worker was down, and nobody tried another one", "GET /shop/", func(s *runBuilder) { s.addFailedRequest("GET /shop/", "lb2", history.Refused); s.addDowntime("w1", 5) }, nil},
		{name: "a worker was killed in the middle of its answer", build: func(s *runBuilder) {
			good(s)
			s.addFailedRequest("GET /shop/", "lb2", history.Unknown)
			s.addDowntime("w1", 5)
		}},
		{name: "the connections of the session's worker were reset", build: func(s *runBuilder) { good(s); s.addFailedSession("w1", cutkind.Resets) }},
		{"the connections of another worker were reset", "GET /shop/", func(s *runBuilder) { s.addFailedSession("w2", cutkind.Resets) }, nil},
		{"the session's worker was cut off, and nobody tried another one", "GET /shop/", func(s *runBuilder) { s.addFailedSession("w1", "") }, nil},
		{name: "the cut of the session's worker healed before its health check", build: func(s *runBuilder) {
			good(s)
			s.addSessionAtHeal(6 * time.Second)
		}},
		{"the cut that healed was too short to end a connection", "GET /shop/", func(s *runBuilder) { s.addSessionAtHeal(time.Second) }, nil},
		{name: "a worker was killed with a POST", build: func(s *runBuilder) {
			good(s)
			s.addFailedRequest("POST /shop/", "lb2", history.Refused)
			s.addDowntime("w1", 5)
		}},
		{name: "nobody has the application", build: func(s *runBuilder) { good(s); s.addFailedRequest("GET /blog/", "lb2", history.Refused) }},
		{name: "everybody has stopped the application", build: func(s *runBuilder) {
			good(s)
			for _, w := range []string{"w1", "w2", "w3"} {
				s.addMessage(w, "STOP /shop", "lb1")
			}
			s.addFailedRequest("GET /shop/", "lb2", history.Refused)
		}},
		{name: "a replica without a leader has stopped the application by itself", build: func(s *runBuilder) {
			good(s)
			for _, w := range []string{"w1", "w2", "w3"} {
				s.add(history.Operation{Kind: history.Message, Who: w, What: "STOP /shop", Via: "lb2", Outcome: history.Refused})
			}
			s.addFailedRequest("GET /shop/", "lb2", history.Refused)
		}},
		{"another replica has stopped the application by itself", "GET /shop/", func(s *runBuilder) {
			for _, w := range []string{"w1", "w2", "w3"} {
				s.add(history.Operation{Kind: history.Message, Who: w, What: "STOP /shop", Via: "lb1", Outcome: history.Refused})
			}
			s.addFailedRequest("GET /shop/", "lb2", history.Refused)
		}, nil},
	} {
		x.run(t, checkRequests)
	}
	expectOnEmptyRun(t, checkRequests, Inconclusive)
}

func TestRequestsMustSucceedWithoutLeader(t *testing.T) {
	leader := func(s *runBuilder) { s.addSince(1, history.Operation{Kind: history.Leader, Who: "lb1"}) }
	gap := func(request func(*runBuilder)) func(*runBuilder) {
		return func(s *runBuilder) { leader(s); request(s); s.advanceClock(2); leader(s) }
	}
	// missesDeployment lets lb2 refuse a request for an application that was deployed through lb1,
	// the given time before the leader was lost.
	missesDeployment := func(before time.Duration) func(*runBuilder) {
		return func(s *runBuilder) {
			deployed := s.addMessage("w1", "ENABLE /new", "lb1").Ended
			s.history = append(s.history, history.Operation{Kind: history.Leader, Who: "lb1", Began: deployed.Add(-time.Second), Ended: deployed.Add(before)})
			s.addRequest("user1", "GET /shop/", "lb1", "", "w1")
			s.addFailedRequest("GET /new/", "lb2", history.Refused)
			s.advanceClock(2)
			leader(s)
		}
	}
	for _, x := range []checkerCase{
		{name: "the leader was lost before it could announce a commit", build: missesDeployment(heartbeat / 2)},
		{"the leader had time to announce a commit", "GET /new/ through lb2", missesDeployment(heartbeat + step), nil},
		{name: "answered", build: gap(func(s *runBuilder) { s.addRequest("user1", "GET /shop/", "lb1", "", "w1") })},
		{"refused", "user1 GET /shop/ through lb2 at 12:00:11.000: 503", gap(func(s *runBuilder) { s.addFailedRequest("GET /shop/", "lb2", history.Refused) }), nil},
	} {
		x.run(t, checkLeaderless)
	}
	expectOnEmptyRun(t, checkLeaderless, LeftOut)
	s := newRunBuilder()
	gap(func(*runBuilder) {})(s)
	if v := checkLeaderless(analyze(s.finish(t))); v.Result != Inconclusive {
		t.Errorf("nobody asked while there was no leader: %s, want %s", v.Result, Inconclusive)
	}
}

func TestLateRecoveryIsViolation(t *testing.T) {
	after := func(how history.Outcome) func(*runBuilder) {
		return func(s *runBuilder) {
			s.addSince(5, history.Operation{Kind: history.Recovery, What: history.LeaderAgain + " after kill-all", Outcome: how})
		}
	}
	checkerCase{name: "in time", build: after(history.OK)}.run(t, checkRecovery)
	checkerCase{"too late", "not within 5 s:  a leader after kill-all", after(history.Refused), nil}.run(t, checkRecovery)
	expectOnEmptyRun(t, checkRecovery, Inconclusive)
}

func TestResourceLeaksAreViolations(t *testing.T) {
	measured := func(name string, before, after float64) func(*runBuilder) {
		return func(s *runBuilder) {
			s.add(history.Operation{Kind: history.Measure, Who: "lb1", What: history.Before, Values: map[string]float64{name: before}})
			s.add(history.Operation{Kind: history.Measure, Who: "lb1", What: history.After, Values: map[string]float64{name: after}})
		}
	}
	for _, x := range []checkerCase{
		{name: "a little more", build: measured(history.Memory, 50*mib, 100*mib)},
		{"memory", "lb1 uses more memory than before the faults: 200 MiB (was 50 MiB, limit 139 MiB)", measured(history.Memory, 50*mib, 200*mib), nil},
		{"goroutines", "lb1 uses more goroutines than before the faults: 400 (was 100, limit 175)", measured(history.Goroutines, 100, 400), nil},
		{"descriptors", "more descriptors", measured(history.Descriptors, 100, 400), nil},
		{"disk", "more disk", measured(history.Disk, 10*mib, 100*mib), nil},
		{"slots", "lb1 has 2 slots in use", func(s *runBuilder) {
			s.add(history.Operation{Kind: history.Measure, Who: "lb1", What: history.Idle, Values: map[string]float64{history.Slots: 2}})
		}, nil},
	} {
		x.run(t, checkResources)
	}
	expectOnEmptyRun(t, checkResources, LeftOut)
}

func TestInsufficientCoverageIsInconclusive(t *testing.T) {
	s := newRunBuilder()
	s.add(history.Operation{Kind: history.Fault, What: "freeze", Who: "lb1", Outcome: history.Unknown, Note: "it still answered"})
	s.add(history.Operation{Kind: history.Measure, Who: "lb2", What: history.After, Outcome: history.Unknown, Note: "no metrics"})
	r := s.finish(t)
	r.About = history.About{Faults: []string{"freeze", "transfer"}, Makes: []history.Kind{history.Look, history.Message}}
	r.Operations = r.Operations[:len(r.Operations)-1]
	v := checkCoverage(analyze(r))
	text := strings.Join(v.Findings, "\n")
	for _, want := range []string{"it still answered", "no metrics", "this fault was never injected: transfer", "the run did not finish", "the history has no look operation", "9 messages were acknowledged, want 100", "0 requests"} {
		if v.Result != Inconclusive || !strings.Contains(text, want) {
			t.Errorf("%s without %q:\n%s", v.Result, want, text)
		}
	}
}
