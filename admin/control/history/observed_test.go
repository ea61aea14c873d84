package history

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/test/statetest"
)

// shopState has /shop and /blog on w1, and /site on two virtual hosts of w2.
func shopState(t *testing.T) *fsm.State {
	return statetest.MustApply(t, statetest.Newest(t),
		historytest.Config("w1", "blue", "http://10.0.0.1:80"), historytest.Enable("w1", "/shop", "/blog"), historytest.Load("w1", 50),
		historytest.Config("w2", "blue", "http://10.0.0.2:80"),
		fsm.Command{Op: fsm.OpEnable, Route: "w2", Aliases: []string{"a.example"}, Contexts: []fsm.Path{"/site"}},
		fsm.Command{Op: fsm.OpEnable, Route: "w2", Aliases: []string{"b.example"}, Contexts: []fsm.Path{"/site"}},
		historytest.Load("w2", 50))
}

func seeing(events ...api.Event) observation.Conditions {
	return observation.Conditions{}.After(events)
}

func TestPastStatesWhatTheReplicasObserved(t *testing.T) {
	const allReached = "lb1, lb2 could reach all workers at that time"
	lost := seeing(api.Event{Op: observation.Lost, Route: "w1"})
	awaited := seeing(api.Event{Op: observation.Lost, Route: "w1"}, api.Event{Op: observation.Awaited, Route: "w1"})
	flapping := seeing(api.Event{Op: observation.Lost, Route: "w1", Flapping: true})
	unchecked := seeing(api.Event{Op: observation.Unchecked, Route: "w1"})
	failing := seeing(api.Event{Op: observation.Failing, Route: "w1", Context: "/shop", Alias: "localhost"})
	stopped := seeing(api.Event{Op: observation.Override, Route: "w1", Context: "/shop", Code: "STOP"})
	s := shopState(t)
	wantEqual(t, "without observers", NewPast(s, 1, time.Unix(1, 0), nil).Reached, NotKnown)
	for _, c := range []struct {
		lb1, lb2             observation.Conditions
		reached, status, why string
	}{
		{nil, nil, allReached, "up", ""},
		{lost, lost, "lb1, lb2 could not reach w1 at that time", "unreachable", "lb1, lb2 could not reach it"},
		{awaited, awaited, "lb1, lb2 could not reach w1 at that time", "unreachable", "lb1, lb2 could not reach it; it was not known to have sent STATUS"},
		{lost, nil, "lb1 could not reach w1 at that time", "suspect", "lb1 could not reach it"},
		{flapping, lost, "lb1, lb2 could not reach w1 steadily at that time", "suspect", "lb1, lb2 could reach it only intermittently"},
		{unchecked, unchecked, "it is unknown whether w1 could be reached", "unknown", "if it is reachable, it is up"},
		{seeing(api.Event{Op: observation.Slow, Route: "w1"}), nil, allReached, "slow", "responds slowly"},
		{failing, nil, allReached + "; unhealthy or an outlier: /shop on w1 (seen by lb1, but not by lb2)", "up", ""},
		{failing, failing, allReached + "; unhealthy or an outlier: /shop on w1", "up", ""},
		{stopped, stopped, allReached + "; applied without a quorum: STOP w1 /shop (seen by lb1, lb2)", "up", ""},
	} {
		past := NewPast(s, 1, time.Unix(1, 0), observation.Picture{"lb1": c.lb1, "lb2": c.lb2})
		wantEqual(t, c.reached, past.Workers().Workers[0].ShownStatus(), c.status)
		steps := past.Explain(api.WhyRequest{Host: "localhost", Path: "/blog/"}, &proxy.Config{}).Steps
		worker, reach := steps[len(steps)-3], steps[len(steps)-2]
		wantEqual(t, "step", reach, api.Step{Step: "reach", Detail: c.reached})
		if want := "w1 " + c.status + ": " + c.why; !strings.HasPrefix(worker.Detail, want) {
			t.Errorf("got %q, want %q", worker.Detail, want)
		}
	}
}

func TestDisputedWorkerIsSuspectOnlyWhileItServes(t *testing.T) {
	const disputed = "lb1 could not reach it: refused; lb2 could"
	lost := seeing(api.Event{Op: observation.Lost, Route: "w1", Detail: "refused"})
	for name, c := range map[string]struct {
		load int
		lb2  observation.Conditions
		want string
	}{
		"up":      {50, nil, "suspect"},
		"standby": {0, nil, "suspect"},
		"slow":    {50, seeing(api.Event{Op: observation.Slow, Route: "w1"}), "suspect"},
		"down":    {-1, nil, "down"},
	} {
		s := statetest.MustApply(t, shopState(t), historytest.Load("w1", c.load))
		past := NewPast(s, 1, time.Unix(1, 0), observation.Picture{"lb1": lost, "lb2": c.lb2})
		w := past.Workers().Workers[0]
		wantEqual(t, name, w.Status, c.want)
		wantEqual(t, w.Why, w.Why == disputed, c.want == "suspect")
		wantEqual(t, name, w.Reachable, map[string]bool{"lb1": false, "lb2": true})
		steps := past.Explain(api.WhyRequest{Host: "localhost", Path: "/blog/"}, &proxy.Config{}).Steps
		wantEqual(t, name+" in why", steps[len(steps)-3].Status, c.want)
	}
}

func TestPastAppliesOnlyAgreedAndUnambiguousOverrides(t *testing.T) {
	override := func(code, worker, path string) observation.Conditions {
		return seeing(api.Event{Op: observation.Override, Code: code, Route: worker, Context: path})
	}
	s := shopState(t)
	for name, c := range map[string]struct {
		picture observation.Picture
		want    string
	}{
		"agreed":            {observation.Picture{"lb1": override("STOP", "w1", "/shop")}, "changed w1/shop: enabled -> stopped"},
		"whole worker":      {observation.Picture{"lb1": override("STOP", "w1", "")}, "changed w1/blog: enabled -> stopped"},
		"disputed":          {observation.Picture{"lb1": override("STOP", "w1", "/shop"), "lb2": nil}, ""},
		"load factor":       {observation.Picture{"lb1": override("STATUS", "w1", "")}, ""},
		"unknown worker":    {observation.Picture{"lb1": override("STOP", "w9", "/shop")}, ""},
		"two virtual hosts": {observation.Picture{"lb1": override("STOP", "w2", "/site")}, ""},
	} {
		past := NewPast(s, 1, time.Unix(1, 0), c.picture)
		wantEqual(t, name, describeFirst(Changes(past.State, past.Table.State())), c.want)
	}
}

func TestPastKeepsSessionsDuringAGracePeriod(t *testing.T) {
	grace := observation.GraceOf("w1", []string{"localhost"}, "/shop")
	grace.Time = time.Unix(1, 0)
	past := NewPast(shopState(t), 1, grace.Time, observation.Picture{"lb1": seeing(grace)})
	for d := range past.Table.Deployments() {
		wantEqual(t, d.Node.Route, d.Node.Failure.Latest().MayKeepSessions(), d.Node.Route == "w1")
		wantEqual(t, string(d.Context.Path), d.Context.Failure.Latest().MayKeepSessions(), d.Context.Path == "/shop")
	}
}

func TestLatestPastIsAtTheLastEntryOrObservation(t *testing.T) {
	dir := historytest.Incident(t)
	entries, observations := openArchive(t, dir), observation.NewReader(dir)
	for _, c := range []struct {
		observations *observation.Reader
		isLatest     bool
		want         string
	}{
		{observations, true, "21:10:00"},
		{observations, false, "21:07:30"},
		{nil, true, "21:07:30"},
	} {
		past, err := PastAt(entries, c.observations, Moment{Index: 6}, c.isLatest)
		if err != nil {
			t.Fatal(err)
		}
		wantEqual(t, "instant", past.Instant.UTC(), historytest.At(c.want))
	}
	_, err := PastAt(entries, observations, Moment{Index: 7}, false)
	wantEqual(t, "error", fmt.Sprint(err), "index 7: the history ends at 6")
}
