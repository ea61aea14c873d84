package route

import (
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/internal/outlier"
	"github.com/quorate/quorate/proxy/route/internal/trialstats"
)

var checkedApplication = fsm.Application{HealthCheck: fsm.HealthCheck{Path: "/up", Interval: 1000, Timeout: 1000, Rise: 1, Fall: 1}}

// contextOf returns a context of a worker.
func (w *fixture) contextOf(route string, path fsm.Path) (found *Context) {
	w.table.eachContext(fsm.JVMRoute(route), appid.ID{Path: path}, func(c *Context) { found = c })
	return found
}

// workersInStates starts one worker with /shop for each of the states, which are separated by
// spaces. A state consists of conditions that are joined by plus signs.
func workersInStates(t *testing.T, app fsm.Application, states string) *fixture {
	w := newFixture()
	w.configureShop(t, app)
	for i, state := range strings.Fields(states) {
		route := w.start(t, i+1, "localhost", 100, "/shop")
		n, c := w.table.Node(route), w.contextOf(route, "/shop")
		c.SetChecked(!strings.Contains(state, "unchecked"))
		for condition := range strings.SplitSeq(state, "+") {
			switch condition {
			case "up", "unchecked":
			case "returning":
				c.SetChecked(false)
			case "standby":
				w.apply(t, statusCommand(route, 0))
			case "down":
				w.apply(t, statusCommand(route, -1))
			case "disabled":
				w.apply(t, appCommand(fsm.OpDisable, route, "localhost", "/shop"))
			case "stopped":
				w.apply(t, appCommand(fsm.OpStop, route, "localhost", "/shop"))
			case "slow":
				n.SetSlow(true)
			case "unreachable":
				n.Doubt("refused", false)
			case "erring":
				for range historyLength/5 + 1 {
					c.addNewSession(Result{Kind: outcome.WorkerError, HasContent: true})
				}
			case "empty":
				for range historyLength/3 + 1 {
					c.addNewSession(Result{Kind: outcome.ClientError})
				}
			case "full":
				n.inFlight.Add(1)
			default:
				c.SetHealth(&Health{State: condition, Reason: "errors"})
			}
		}
	}
	return w
}

// receivers returns the workers that receive some of 12 requests for /shop. A worker is full with
// one request.
func (w *fixture) receivers(cookies ...string) string {
	routes := map[string]bool{}
	for range 12 {
		f := pathRequest("/shop", cookies...)
		f.MaxConnections = 1
		routes[w.complete(f, false).Node.Route] = true
	}
	return strings.Join(slices.Sorted(maps.Keys(routes)), " ")
}

func TestHealthAndCapacityDecideWhoReceivesNewSessions(t *testing.T) {
	for states, want := range map[string]string{
		"up up":                    "w1 w2",
		"failing up":               "w2",
		"returning unchecked":      "w1",
		"returning up":             "w2",
		"returning failing":        "w1",
		"unchecked up":             "w2",
		"failing standby":          "w2",
		"failing failing":          "w1 w2",
		"failing unchecked":        "w1 w2",
		"unchecked unchecked":      "w1 w2",
		"failing unreachable":      "w1",
		"unreachable failing":      "w2",
		"unreachable failing up":   "w3",
		"outlier up":               "w1 w2",
		"ejected up up":            "w2 w3",
		"ejected standby":          "w2",
		"ejected unreachable":      "w1",
		"full up up":               "w2 w3",
		"full standby":             "w1",
		"full+standby standby":     "w2",
		"ejected full up":          "w3",
		"full ejected":             "w1",
		"full+failing failing":     "w2",
		"ejected+standby standby":  "w2",
		"ejected+standby disabled": "w1",
	} {
		if got := workersInStates(t, checkedApplication, states).receivers(); got != want {
			t.Errorf("%s: got %s, want %s", states, got, want)
		}
	}
}

func TestOnlyAFailingCheckMovesASession(t *testing.T) {
	for states, want := range map[string]string{
		"failing up":      "w2",
		"failing failing": "w1",
		"unchecked up":    "w1",
		"ejected up":      "w1",
		"full up":         "w1",
		"down full":       "w2",
	} {
		if got := workersInStates(t, checkedApplication, states).receivers("JSESSIONID=a.w1"); got != want {
			t.Errorf("%s: got %s, want %s", states, got, want)
		}
	}
}

func TestExplainDescribesHealthAndCapacity(t *testing.T) {
	for states, want := range map[string][]string{
		"failing":              {"no reachable worker passes the health check, so it is ignored; weighted round-robin: w1"},
		"unreachable+failing":  {"all workers are unreachable; weighted round-robin: w1"},
		"unreachable disabled": {"disabled on w2; the other workers are unreachable; weighted round-robin: w1"},
		"slow":                 {"only slow and standby workers are left; round-robin: w1"},
		"full+standby":         {"only standby workers are left; w1 is full, and no equally eligible worker has capacity; round-robin: w1"},
		"full up":              {"full workers are skipped; weighted round-robin: w2"},
		"ejected standby":      {"skipping w1, which is ejected", "only standby workers are left; round-robin: w2"},
	} {
		f := pathRequest("/shop")
		f.MaxConnections = 1
		wantSteps(t, workersInStates(t, checkedApplication, states).table, f, "choose", want...)
	}
	for states, want := range map[string]string{
		"failing up":             "w1 fails the health check of /shop",
		"failing+standby up":     "w1 fails the health check of /shop",
		"failing+unreachable up": "w1 is unreachable: refused",
	} {
		table := workersInStates(t, checkedApplication, states).table
		wantSteps(t, table, pathRequest("/shop", "JSESSIONID=a.w1"), "route", want+"; StickySessionForce is off: sessions can fail over")
	}
}

func TestCandidatesShowTheHealthOfEnabledContexts(t *testing.T) {
	w := workersInStates(t, checkedApplication, "failing outlier+standby ejected+slow failing+down failing+disabled")
	x := Explain(w.table, pathRequest("/shop"))
	var got []string
	for _, c := range x.Candidates(w.now) {
		got = append(got, c.Status)
	}
	if want := []string{HealthUnhealthy, HealthOutlier, HealthEjected, StatusDown, StatusUp}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestExperimentTakesOnlyNewSessions(t *testing.T) {
	w := workersInStates(t, fsm.Application{}, "up standby")
	w.contextOf("w1", "/shop").SetHealth(&Health{State: HealthOutlier, Experiment: new(outlier.Experiment)})
	if d := Decide(w.table, pathRequest("/shop")); d.Node.Route != "w1" || d.group != nil {
		t.Errorf("without an equal worker: got %s in the group %v", d.Node.Route, d.group)
	}

	w.apply(t, statusCommand("w2", 100))
	groups := map[string]*outlier.Group{}
	for i := 0; len(groups) < 2 && i < 1000; i++ {
		if d := w.complete(pathRequest("/shop"), false); d.group != nil {
			groups[d.Node.Route] = d.group
		}
	}
	if len(groups) != 2 || groups["w1"] == groups["w2"] {
		t.Errorf("got the groups %v", groups)
	}
	for range 4 {
		f := pathRequest("/shop")
		if x := Explain(w.table, f); x.Decision.group != nil {
			t.Error("an explanation takes part in the experiment")
		}
		f.PartialBody = true
		if w.complete(f, false).group != nil {
			t.Error("an incomplete request takes part in the experiment")
		}
	}
}

func TestOutcomesOfNewSessionsAreCountedSeparatelyAndOnce(t *testing.T) {
	w := workersInStates(t, fsm.Application{}, "up down")
	retry, partial := pathRequest("/shop"), pathRequest("/shop")
	retry.Avoid(w.table.Node("w2"))
	partial.PartialBody = true
	for _, f := range []*Request{retry, partial, pathRequest("/shop", "JSESSIONID=a.w1"), pathRequest("/shop", "JSESSIONID=a.w2")} {
		w.complete(f, false)
	}
	d := w.complete(pathRequest("/shop"), true)
	d.RecordOutcome(outcome.NoResponse)
	others, fresh := d.Context.TakeOutcomes()
	if others != (outlier.Counts{Requests: 4}) || fresh != (outlier.Counts{Requests: 1, Failures: 1}) {
		t.Errorf("got %v for new sessions and %v for others", fresh, others)
	}
}

func TestDeploymentsListTheContextsThatCanReceiveRequests(t *testing.T) {
	w := workersInStates(t, fsm.Application{}, "up disabled stopped down unreachable")
	w.start(t, 6, "Shop.example,*.b.example", 100, "/a", "/b")
	w.start(t, 7, "*", 100, "/c")
	var got []string
	for x := range w.table.Deployments() {
		got = append(got, fmt.Sprint(x.Node.Route, x.Context.Path, " ", x.Enabled, " ", x.Balancer(), x.Aliases(), len(x.Hosts()), " ", x.PublicHost()))
	}
	slices.Sort(got)
	want := []string{
		"w1/shop true mycluster[localhost] 1 ",
		"w2/shop false mycluster[localhost] 1 ",
		"w5/shop true mycluster[localhost] 1 ",
		"w6/a true mycluster[Shop.example *.b.example] 2 shop.example",
		"w6/b true mycluster[Shop.example *.b.example] 2 shop.example",
		"w7/c true mycluster[*] 0 ",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	for range w.table.Deployments() {
		break // panics if the iterator continues
	}
}

func TestAbandonedRequestsOfSessionsCountOnlyWhileNothingSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := workersInStates(t, fsm.Application{}, "up")
		for i, step := range []struct {
			after time.Duration
			kind  outcome.Kind
			want  outlier.Counts
		}{
			{0, outcome.Served, outlier.Counts{Requests: 1}},
			{trialstats.MinHang - 1, outcome.Abandoned, outlier.Counts{}},
			{1, outcome.Abandoned, outlier.Counts{Requests: 1, Failures: 1}},
			{0, outcome.ClientLeft, outlier.Counts{}},
		} {
			time.Sleep(step.after)
			d := w.begin("w1", "/shop")
			d.RecordOutcome(step.kind)
			d.End()
			if got, _ := d.Context.TakeOutcomes(); got != step.want {
				t.Errorf("step %d: got %v, want %v", i, got, step.want)
			}
		}
	})
}

func TestExperimentFollowsARequestToItsEnd(t *testing.T) {
	for kind, end := range map[outcome.Kind]func(*outlier.Group){
		outcome.Served:     func(g *outlier.Group) { g.Finish(false) },
		outcome.Incomplete: func(g *outlier.Group) { g.Finish(true) },
		outcome.Unknown:    (*outlier.Group).Abandon,
	} {
		d := Decide(workersInStates(t, fsm.Application{}, "up").table, pathRequest("/shop"))
		d.group = new(outlier.Group)
		d.Begin()
		d.Responded(200)
		d.Responded(200)
		want := new(outlier.Group)
		want.Start()
		want.AddReceiving(1)
		if !reflect.DeepEqual(d.group, want) {
			t.Errorf("after the headers: got %+v, want %+v", d.group, want)
		}

		if kind != outcome.Unknown {
			d.RecordOutcome(kind)
		}
		d.End()
		want.AddReceiving(-1)
		end(want)
		if !reflect.DeepEqual(d.group, want) {
			t.Errorf("%s: got %+v, want %+v", kind, d.group, want)
		}
	}
}

func TestCandidatesExplainWhyAWorkerThatIsUpIsPassedOver(t *testing.T) {
	for why, w := range map[string]*fixture{
		"the application has not passed its health check yet":  workersInStates(t, checkedApplication, "unchecked up"),
		"a rollout gives the worker's version no new sessions": startRollout(t, 1),
	} {
		x := Explain(w.table, pathRequest("/shop"))
		want := []Candidate{{"w1", StatusUp, why, why}, {"w2", StatusUp, "accepts new sessions", "accepts new sessions"}}
		if got := x.Candidates(w.now); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestFailuresBelongToTheSessionOrElseToTheClient(t *testing.T) {
	f := pathRequest("/shop")
	f.Client = netip.MustParseAddr("192.0.2.1")
	for name, c := range map[string]struct {
		decision Decision
		want     uint64
	}{
		"a new session":      {Decision{}, outlier.NoSession},
		"a session ID":       {Decision{hasSession: true, Session: "1.w1"}, xxhash.Sum64String("1.w1")},
		"only a route":       {Decision{hasSession: true, Session: ".w1", isOnlyRoute: true}, f.clientHash()},
		"a preferred worker": {Decision{hasSession: true}, f.clientHash()},
	} {
		if got := c.decision.sessionOf(f); got != c.want {
			t.Errorf("%s: got %x, want %x", name, got, c.want)
		}
	}
}
