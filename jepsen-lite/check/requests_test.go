package check

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// fail is a request without an answer.
func (s *story) fail(what, via string, how history.Outcome) {
	s.add(history.Operation{Kind: history.Request, Who: "user1", What: what, Via: via, Outcome: how, Note: "503"})
}

// stopWith is a request that breaks off now. It came some seconds ago, and some seconds ago its replica
// was asked to end.
func (s *story) stopWith(came, stopped int) {
	s.since(came, history.Operation{Kind: history.Request, Who: "user1", What: "GET /shop/", Via: "lb2", ID: "r1", Outcome: history.Unknown})
	s.since(came+1, history.Operation{Kind: history.Arrival, Who: "w1", ID: "r1"})
	s.since(stopped+2, history.Operation{Kind: history.Down, Who: "lb2", What: history.InOrder})
}

func TestRequests(t *testing.T) {
	good := func(s *story) { s.ask("user1", "GET /shop/", "lb1", "", "w1") }
	for _, x := range []tale{
		{name: "answered", happened: good},
		{"refused", "user1 GET /shop/ through lb2 at 12:00:10.000: 503", func(s *story) { s.fail("GET /shop/", "lb2", history.Refused) }, nil},
		{"another replica was down", "through lb2", func(s *story) { s.fail("GET /shop/", "lb2", history.Refused); s.down("lb1", 5) }, nil},
		{name: "the replica was down", happened: func(s *story) { good(s); s.fail("GET /shop/", "lb2", history.Refused); s.down("lb2", 5) }},
		{"the replica was stopped in order with the request", "through lb2", func(s *story) { s.stopWith(2, 1) }, nil},
		{name: "the replica was stopped in order before the request", happened: func(s *story) { good(s); s.stopWith(2, 3) }},
		{name: "the replica was stopped in order, and the user read for too long", happened: func(s *story) { good(s); s.stopWith(8, 7) }},
		{name: "the user was cut off", happened: func(s *story) {
			good(s)
			s.fail("GET /shop/", "lb2", history.Unknown)
			s.since(5, history.Operation{Kind: history.Cut, Who: "lb2", Via: history.Users})
		}},
		{name: "the user gave up", happened: func(s *story) { good(s); s.fail("GET /shop/", "lb2", history.GaveUp) }},
		{"a worker was down, and nobody tried another one", "GET /shop/", func(s *story) { s.fail("GET /shop/", "lb2", history.Refused); s.down("w1", 5) }, nil},
		{name: "a worker was killed in the middle of its answer", happened: func(s *story) { good(s); s.fail("GET /shop/", "lb2", history.Unknown); s.down("w1", 5) }},
		{name: "a worker was killed with a POST", happened: func(s *story) { good(s); s.fail("POST /shop/", "lb2", history.Refused); s.down("w1", 5) }},
		{name: "nobody has the application", happened: func(s *story) { good(s); s.fail("GET /blog/", "lb2", history.Refused) }},
		{name: "everybody has stopped the application", happened: func(s *story) {
			good(s)
			for _, w := range []string{"w1", "w2", "w3"} {
				s.say(w, "STOP /shop", "lb1")
			}
			s.fail("GET /shop/", "lb2", history.Refused)
		}},
		{name: "a replica without a leader has stopped the application by itself", happened: func(s *story) {
			good(s)
			for _, w := range []string{"w1", "w2", "w3"} {
				s.add(history.Operation{Kind: history.Message, Who: w, What: "STOP /shop", Via: "lb2", Outcome: history.Refused})
			}
			s.fail("GET /shop/", "lb2", history.Refused)
		}},
		{"another replica has stopped the application by itself", "GET /shop/", func(s *story) {
			for _, w := range []string{"w1", "w2", "w3"} {
				s.add(history.Operation{Kind: history.Message, Who: w, What: "STOP /shop", Via: "lb1", Outcome: history.Refused})
			}
			s.fail("GET /shop/", "lb2", history.Refused)
		}, nil},
	} {
		x.try(t, requests)
	}
	quietly(t, requests, Inconclusive)
}

func TestLeaderless(t *testing.T) {
	leader := func(s *story) { s.since(1, history.Operation{Kind: history.Leader, Who: "lb1"}) }
	gap := func(request func(*story)) func(*story) {
		return func(s *story) { leader(s); request(s); s.wait(2); leader(s) }
	}
	for _, x := range []tale{
		{name: "answered", happened: gap(func(s *story) { s.ask("user1", "GET /shop/", "lb1", "", "w1") })},
		{"refused", "user1 GET /shop/ through lb2 at 12:00:11.000: 503", gap(func(s *story) { s.fail("GET /shop/", "lb2", history.Refused) }), nil},
	} {
		x.try(t, leaderless)
	}
	quietly(t, leaderless, LeftOut)
	s := begun()
	gap(func(*story) {})(s)
	if v := leaderless(study(s.end(t))); v.Result != Inconclusive {
		t.Errorf("nobody asked while there was no leader: %s, want %s", v.Result, Inconclusive)
	}
}

func TestRecovery(t *testing.T) {
	after := func(how history.Outcome) func(*story) {
		return func(s *story) {
			s.since(5, history.Operation{Kind: history.Recovery, What: history.LeaderAgain + " after kill-all", Outcome: how})
		}
	}
	tale{name: "in time", happened: after(history.OK)}.try(t, recovery)
	tale{"too late", "not within 5 s:  a leader after kill-all", after(history.Refused), nil}.try(t, recovery)
	quietly(t, recovery, Inconclusive)
}

func TestResources(t *testing.T) {
	measured := func(name string, before, after float64) func(*story) {
		return func(s *story) {
			s.add(history.Operation{Kind: history.Measure, Who: "lb1", What: history.Before, Values: map[string]float64{name: before}})
			s.add(history.Operation{Kind: history.Measure, Who: "lb1", What: history.After, Values: map[string]float64{name: after}})
		}
	}
	for _, x := range []tale{
		{name: "a little more", happened: measured(history.Memory, 50*mib, 100*mib)},
		{"memory", "lb1 uses more memory than before the faults: 200 MiB (was 50 MiB, limit 139 MiB)", measured(history.Memory, 50*mib, 200*mib), nil},
		{"goroutines", "lb1 uses more goroutines than before the faults: 400 (was 100, limit 175)", measured(history.Goroutines, 100, 400), nil},
		{"descriptors", "more descriptors", measured(history.Descriptors, 100, 400), nil},
		{"disk", "more disk", measured(history.Disk, 10*mib, 100*mib), nil},
	} {
		x.try(t, resources)
	}
	quietly(t, resources, LeftOut)
}

func TestEnough(t *testing.T) {
	s := begun()
	s.add(history.Operation{Kind: history.Fault, What: "freeze", Who: "lb1", Outcome: history.Unknown, Note: "it still answered"})
	s.add(history.Operation{Kind: history.Measure, Who: "lb2", What: history.After, Outcome: history.Unknown, Note: "no metrics"})
	r := s.end(t)
	r.About = history.About{Faults: []string{"freeze", "transfer"}, Makes: []history.Kind{history.Look, history.Message}}
	r.Operations = r.Operations[:len(r.Operations)-1]
	v := enough(study(r))
	text := strings.Join(v.Findings, "\n")
	for _, want := range []string{"it still answered", "no metrics", "this fault was never injected: transfer", "the run did not finish", "the history has no look operation", "9 messages were acknowledged, want 100", "0 requests"} {
		if v.Result != Inconclusive || !strings.Contains(text, want) {
			t.Errorf("%s without %q:\n%s", v.Result, want, text)
		}
	}
}
