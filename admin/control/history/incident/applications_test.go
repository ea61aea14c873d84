package incident

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
)

func TestSurgeIsNewOrTenfoldTraffic(t *testing.T) {
	for _, c := range []struct {
		requests []uint64
		want     bool
	}{
		{[]uint64{20, 20, 20, 20}, true},
		{[]uint64{20, 10, 99, 20, 20}, false},
		{[]uint64{20, 10, 100, 20, 20}, true},
	} {
		minutes := make([]Minute, len(c.requests))
		for i, n := range c.requests {
			minutes[i].Requests = n
		}
		wantEqual(t, fmt.Sprint(c.requests), isSurge(minutes), c.want)
	}
}

func TestEpisodeEndsWithAPauseOrAnotherSymptom(t *testing.T) {
	dir := newHistory(t)
	failing := observation.Traffic{Context: "/shop", Requests: 10, ServerErrors: 10}
	historytest.Observe(t, dir, "lb1", "21:00:00").Count("21:00:00", failing).Count("21:02:00", failing).
		Count("21:03:00", observation.Traffic{Context: "/shop", Requests: 10, ClientErrors: 10}).
		See("21:05:00", 1, api.Event{Op: observation.Unavailable, Context: "/shop", Detail: "w1 slow", Flapping: true}).Stop("21:06:00", 1)
	wantText(t, build(t, dir, "21:00:00", "21:06:00"),
		"21:00:00 to 21:01:00 (1m): many failed requests In those minutes, 10 of 10 requests failed Before and in its first minute:",
		"21:02:00 to 21:03:00 (1m): many failed requests",
		"21:03:00 to 21:04:00 (1m): many 4xx responses In those minutes, 0 of 10 requests failed, and 10 got 4xx",
		"since 21:05:00 (at least 1m): intermittently unavailable: w1 slow (seen by lb1) In those minutes, no requests were recorded")
}

func TestPrecedentsAreTheListedEventsUpToTheEnd(t *testing.T) {
	seen := func(clock, op, code string) api.Event {
		return api.Event{Time: historytest.At(clock), Op: op, Code: code, Route: "w1", Replica: "lb1", Position: -1}
	}
	registered := fsm.New().PreviewAll([]fsm.Command{historytest.Config("w1", "", "http://10.0.0.1:80")})
	deployed := registered.PreviewAll([]fsm.Command{historytest.Enable("w1", "/shop")})
	b := builder{states: []*fsm.State{deployed, registered}, events: []api.Event{
		seen("21:00:01", observation.Lost, ""),
		seen("21:00:02", observation.Lost, ""),
		seen("21:00:03", observation.Checked, ""),
		seen("21:00:04", observation.Problem, problem.ApplicationFailing),
		seen("21:00:06", observation.Back, ""),
	}}
	got := b.precedents(Interval{historytest.At("21:00:00"), historytest.At("21:00:05")}, b.relevanceFor(appid.ID{Path: "/shop"}))
	wantEqual(t, "precedents", got, []Precedent{{b.events[0], []string{"lb1"}}, {b.events[1], []string{"lb1"}}})
}
