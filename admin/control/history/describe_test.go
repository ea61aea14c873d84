package history

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
)

// formatHappening formats a Happening as one line.
func formatHappening(h api.Happening) string {
	list := func(names []string, more int) string {
		if more > 0 {
			names = append(slices.Clone(names), fmt.Sprintf("+%d", more))
		}
		return strings.Join(names, ",")
	}
	words := []string{list(h.Workers, h.MoreWorkers) + h.Peer, h.What, list(h.Contexts, h.MoreContexts)}
	s := strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), " ")
	if h.Detail != "" {
		s += ": " + h.Detail
	}
	return fmt.Sprintf("%s (%s, %d)", s, h.Who, h.Events)
}

func TestTellDescribesEvents(t *testing.T) {
	clock := time.Date(2026, 11, 24, 21, 0, 0, 0, time.UTC)
	for _, x := range []struct {
		e    api.Event
		want string
	}{
		{api.Event{Op: "CONFIG", Route: "app-1", Source: "10.0.1.21", Detail: "ajp://10.0.1.21:8009"}, "app-1 registered: ajp://10.0.1.21:8009 (the worker (10.0.1.21), 1)"},
		{api.Event{Op: "CONFIG", Route: "app-1", Source: "fe80::1", Detail: "ajp://[fe80::1]:8009: Domain, ttl"}, "app-1 changed: Domain, ttl (the worker (fe80::1), 1)"},
		{api.Event{Op: "STOP", Route: "app-2", Context: "/api", Alias: "localhost", Source: "10.0.1.22", Detail: "localhost"}, "app-2 stopped /api (the worker (10.0.1.22), 1)"},
		{api.Event{Op: "DISABLE", Route: "app-2", Source: "10.0.1.22", Detail: "3 contexts"}, "app-2 disabled all applications (the worker (10.0.1.22), 1)"},
		{api.Event{Op: "REMOVE", Route: "app-2", Source: "10.0.1.22", Detail: "ajp://10.0.1.22:8009"}, "app-2 left (the worker (10.0.1.22), 1)"},
		{api.Event{Op: "STATUS", Route: "app-4", Source: "10.0.1.24", Detail: "load 94 -> -1"}, "app-4 went out of service (the worker (10.0.1.24), 1)"},
		{api.Event{Op: "STATUS", Route: "app-4", Source: "10.0.1.24", Detail: "load -1 -> 94, told to deploy again"}, "app-4 came into service: load factor 94 (the worker (10.0.1.24), 1)"},
		{api.Event{Op: "STATUS", Route: "app-4", Source: "10.0.1.24", Detail: "told to deploy again"}, "app-4 was asked to re-register its applications (the worker (10.0.1.24), 1)"},
		{api.Event{Op: "STATUS", Route: "app-4", Source: "10.0.1.24", Detail: "load 94 -> 80"}, "app-4 load factor: 94 -> 80 (the worker (10.0.1.24), 1)"},
		{api.Event{Op: "CONFIG", Route: "app-5", Source: "10.0.1.24", Refused: true, Brief: "Another for the same worker already exist"}, "app-5 CONFIG refused: Another for the same worker already exist (the worker (10.0.1.24), 1)"},
		{api.Event{Op: "HOLD", Route: "app-3", Context: "/api", Alias: "a.example", Source: "manager:ops", Detail: `"update"`}, `app-3 put on hold /api: only a.example: "update" (ops (manager page), 1)`},
		{api.Event{Op: "DRAIN", Context: "/api", Source: "console:ops"}, "set to drain /api (ops (console), 1)"},
		{api.Event{Op: "EXPIRE", Route: "app-9", Source: "system", Detail: "unreachable for 5m"}, "app-9 removed: unreachable for 5m (quorate, 1)"},
		{api.Event{Op: "SETTINGS", Source: "cli:root", Detail: "voters 3 -> 5"}, "shared settings changed: voters 3 -> 5 (root (command line), 1)"},
		{api.Event{Op: "BAR", Source: "api:ops", Peer: "lb3", Detail: "5c0e0000-0000"}, "lb3 removed from the cluster: 5c0e0000 (ops (API), 1)"},
		{api.Event{Op: "LEADER", Position: -1, Replica: "lb1", Peer: "lb2", Brief: "term 3"}, "lb2 became leader: term 3 (seen by lb1, 1)"},
		{api.Event{Op: "LEADER", Position: -1, Replica: "lb1", Brief: "election in progress or quorum lost"}, "no leader: election in progress or quorum lost (seen by lb1, 1)"},
		{api.Event{Op: "TRANSFER", Position: -1, Replica: "lb1", Peer: "lb2", Source: "console:ops", Detail: `"new disk"`}, `lb2 received leadership: "new disk" (ops (console), 1)`},
		{api.Event{Op: "START", Position: -1, Replica: "lb1", Brief: "version 1.0.0"}, "lb1 started: version 1.0.0 (seen by lb1, 1)"},
		{api.Event{Op: "MEMBER", Position: -1, Replica: "lb1", Peer: "lb4", Detail: "joined"}, "lb4 joined (seen by lb1, 1)"},
		{api.Event{Op: "LOST", Position: -1, Replica: "lb1", Route: "app-4", Detail: "timeout"}, "app-4 became unreachable: timeout (seen by lb1, 1)"},
		{api.Event{Op: "NEWER", Route: "app-4", Source: "system"}, "app-4 newer (quorate, 1)"},
	} {
		x.e.Time = clock
		got := Tell([]api.Event{x.e})
		if len(got) != 1 || formatHappening(got[0]) != x.want {
			t.Errorf("%s %s: %s, want %s", x.e.Op, x.e.Detail, formatHappening(got[0]), x.want)
		}
	}
}

// Related events become one line: one worker with all its applications, or many workers with the
// same applications.
func TestTellCoalescesRelatedEvents(t *testing.T) {
	clock := time.Date(2026, 11, 24, 21, 0, 0, 0, time.UTC)
	index := uint64(0)
	var events []api.Event
	happens := func(after time.Duration, source, op, route, context, detail string) {
		clock = clock.Add(after)
		index++
		events = append([]api.Event{{Index: index, Time: clock, Source: source, Op: op, Route: route, Context: context, Detail: detail}}, events...)
	}
	for w := range 8 {
		name, address := fmt.Sprintf("app-%d", w+1), fmt.Sprintf("10.0.1.%d", w+1)
		happens(time.Second, address, "CONFIG", name, "", "ajp://"+address+":8009")
		for c := range 7 {
			happens(time.Millisecond, address, "ENABLE", name, fmt.Sprintf("/c%d", c), "localhost")
		}
	}
	happens(time.Second, "10.0.1.1", "ENABLE", "app-1", "/only", "localhost")
	happens(time.Hour, "10.0.1.1", "STATUS", "app-1", "", "load 90 -> 80")
	happens(time.Second, "10.0.1.1", "STATUS", "app-1", "", "load 80 -> 70")
	happens(time.Second, "cli:ops", "DRAIN", "app-1", "", `"update"`)
	happens(time.Second, "cli:ops", "RELEASE", "app-1", "", "")
	happens(time.Second, "cli:ops", "DRAIN", "app-1", "", `"update"`)
	happens(time.Second, "cli:ops", "DRAIN", "app-2", "", `"update"`)
	happens(time.Second, "cli:ops", "DRAIN", "app-3", "", `"other"`)
	happens(time.Second, "", "LOST", "app-4", "", "timeout")
	events = append([]api.Event{{Index: index, Time: clock, Op: "LOST", Peer: "lb2", Detail: "timeout"}}, events...)

	var got []string
	for _, h := range Tell(events) {
		got = append(got, formatHappening(h))
	}
	want := []string{
		`lb2 became unreachable: timeout (quorate, 1)`,
		`app-4 became unreachable: timeout (quorate, 1)`,
		`app-3 set to drain: "other" (ops (command line), 1)`,
		`app-1,app-2 set to drain: "update" (ops (command line), 2)`,
		`app-1 released (ops (command line), 1)`,
		`app-1 set to drain: "update" (ops (command line), 1)`,
		`app-1 load factor: 90 -> 70 (the worker (10.0.1.1), 2)`,
		`app-1 enabled /c0,/c1,/c2,/c3,/c4,+3 (the worker (10.0.1.1), 8)`,
		`app-2,app-3,app-4,app-5,app-6,+2 enabled /c0,/c1,/c2,/c3,/c4,+2 (the workers, 49)`,
		`app-1,app-2,app-3,app-4,app-5,+3 registered (the workers, 8)`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// A worker's events before and after a restart are not grouped, however close together they are.
func TestTellSeparatesRestarts(t *testing.T) {
	clock := time.Date(2026, 11, 24, 21, 0, 0, 0, time.UTC)
	var events []api.Event
	for i, what := range strings.Fields("app-2:ENABLE:/api app-2:ENABLE:/shop app-2:STOP:/api app-2:REMOVE:/api app-2:STOP:/shop app-2:REMOVE:/shop app-2:REMOVE: " +
		"app-2:CONFIG: app-2:ENABLE:/shop app-2:ENABLE:/api app-1:STOP:/api app-2:STOP:/api app-1:ENABLE:/api app-2:ENABLE:/api") {
		part := strings.Split(what, ":")
		e := api.Event{Index: uint64(i), Time: clock.Add(time.Duration(i) * time.Second), Source: "10.0.0.9", Op: part[1], Route: part[0], Context: part[2]}
		events = append([]api.Event{e}, events...)
	}
	var got []string
	for _, h := range Tell(events) {
		got = append(got, formatHappening(h))
	}
	want := []string{
		"app-1,app-2 enabled /api (the workers (10.0.0.9), 2)",
		"app-1,app-2 stopped /api (the workers (10.0.0.9), 2)",
		"app-2 enabled /api,/shop (the worker (10.0.0.9), 2)",
		"app-2 registered (the worker (10.0.0.9), 1)",
		"app-2 left (the worker (10.0.0.9), 1)",
		"app-2 removed /api,/shop (the worker (10.0.0.9), 2)",
		"app-2 stopped /api,/shop (the worker (10.0.0.9), 2)",
		"app-2 enabled /api,/shop (the worker (10.0.0.9), 2)",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// Repeated outages of one worker are merged into one line. Other workers that were affected only by
// the first outage are not included in that line.
func TestTellSeparatesOutages(t *testing.T) {
	clock := time.Date(2026, 11, 24, 21, 0, 0, 0, time.UTC)
	var events []api.Event
	for _, x := range []struct {
		at        int
		op, route string
	}{{0, "LOST", "app-1"}, {1, "LOST", "app-2"}, {1, "LOST", "app-3"}, {5, "BACK", "app-1"}, {5, "BACK", "app-2"}, {6, "BACK", "app-3"}, {20, "LOST", "app-1"}} {
		e := api.Event{Position: -1, Time: clock.Add(time.Duration(x.at) * time.Second), Replica: "lb1", Op: x.op, Route: x.route}
		events = append([]api.Event{e}, events...)
	}
	var got []string
	for _, h := range Tell(events) {
		got = append(got, formatHappening(h))
	}
	want := []string{"app-1 became unreachable (seen by lb1, 2)", "app-1,app-2,app-3 became reachable (seen by lb1, 3)", "app-2,app-3 became unreachable (seen by lb1, 2)"}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestWantedFiltersEvents(t *testing.T) {
	p := historytest.New(t)
	p.Add(2, "20:00:00", historytest.Config("app-1", "", "ajp://10.0.1.21:8009"), historytest.Enable("app-1", "/shop"))
	p.Add(3, "20:00:01", historytest.Config("app-2", "", "ajp://10.0.1.22:8009"), historytest.Enable("app-2", "/api"))
	events := []api.Event{
		{Op: "DRAIN", Route: "app-1", Source: "cli:ops"}, {Op: "STOP", Route: "app-1", Context: "/shop", Source: "10.0.1.21"},
		{Op: "EXPIRE", Route: "app-2", Source: "system"}, {Op: "HOLD", Context: "/api", Source: "cli:ops"},
		{Op: "STOP", Route: "app-3", Context: "/api", Source: "10.0.1.23"}, {Op: "REMOVE", Route: "app-3", Source: "10.0.1.23"},
		{Op: "LOST", Peer: "lb2", Position: -1},
	}
	for q, want := range map[api.HistoryQuery]string{
		{}:                              "DRAIN STOP EXPIRE HOLD STOP REMOVE LOST",
		{About: "app-1"}:                "DRAIN STOP",
		{About: "/shop"}:                "DRAIN STOP",
		{About: " api "}:                "EXPIRE HOLD STOP REMOVE", // includes app-3, which had /api according to an event
		{About: "lb2"}:                  "LOST",
		{About: "nobody"}:               "",
		{By: "operator"}:                "DRAIN HOLD",
		{By: "worker", About: "/api"}:   "STOP REMOVE",
		{By: "quorate", About: "app-2"}: "EXPIRE",
	} {
		var got []string
		for _, e := range WantedBy(q, p.State).Of(events, p.State) {
			got = append(got, e.Op)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%+v: %s, want %s", q, strings.Join(got, " "), want)
		}
	}
}

func TestLoadChangesInServiceAreRoutine(t *testing.T) {
	for detail, want := range map[string]bool{
		"load 94 -> 80": true, "load 1 -> 100": true, "load 94 -> -1": false, "load -1 -> 94": false, "load 0 -> 50": false,
		"load 94 -> 80, told to deploy again": false, "told to deploy again": false, "refused: no such worker": false,
	} {
		if got := !Notable(fsm.Event{Op: "STATUS", Detail: detail}); got != want {
			t.Errorf("%s: %t, want %t", detail, got, want)
		}
	}
	if Routine("STOP", "load 94 -> 80") {
		t.Error("only STATUS is routine")
	}
}

// Each difference between two states is attributed to the event that caused it.
func TestMadeByFindsTheCause(t *testing.T) {
	p := historytest.New(t)
	p.Add(2, "20:00:00", historytest.Config("app-1", "", "ajp://10.0.1.21:8009"), historytest.Enable("app-1", "/shop", "/api"), historytest.Load("app-1", 90))
	p.Add(3, "20:00:01", historytest.Config("app-2", "", "ajp://10.0.1.22:8009"))
	before := p.State
	ops := func(op fsm.Op, c fsm.Command) fsm.Command {
		c.Origin, c.Source, c.Op = fsm.FromOperator, "cli:ops", op
		return c
	}
	var events []api.Event
	for i, c := range []fsm.Command{
		{Origin: fsm.FromWorker, Source: "10.0.1.21", Op: fsm.OpStop, Route: "app-1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/api"}},
		historytest.Load("app-1", 80),
		ops(fsm.OpDrain, fsm.Command{Route: "app-1", Reason: "update"}),
		ops(fsm.OpHold, fsm.Command{Route: "app-1", Context: "/shop"}),
		ops(fsm.OpDrop, fsm.Command{Route: "app-2"}),
		historytest.Config("app-3", "", "ajp://10.0.1.23:8009"),
	} {
		rec := p.Add(uint64(4+i), "20:01:00", c)
		events = append(events, Events(&rec, 0)...)
	}
	for _, c := range Changes(before, p.State) {
		var by []string
		for i := range events {
			if c.MadeBy(&events[i]) {
				by = append(by, events[i].Op)
			}
		}
		what := strings.TrimSpace(c.Change + " " + c.Route + " " + c.Context + " " + c.Detail)
		want := map[string]string{
			"changed app-1  load factor 90 -> 80":   "STATUS",
			`changed app-1  drain "update"`:         "DRAIN",
			"changed app-1 /api enabled -> stopped": "STOP",
			"changed app-1 /shop hold":              "DRAIN HOLD", // the latest event is the cause
			"removed app-2":                         "DROP",
			"added app-3  ajp://10.0.1.23:8009":     "CONFIG",
		}[what]
		if want == "" || strings.Join(by, " ") != want {
			t.Errorf("%s: by %s, want %s", what, by, want)
		}
		if c.IsLoad() != strings.Contains(what, "load") {
			t.Errorf("%s: is load %t", what, c.IsLoad())
		}
	}
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func TestProblemWithoutASubjectIsOneOfTheCluster(t *testing.T) {
	for e, want := range map[api.Event]string{
		{}:              "the cluster has the problem disk_full",
		{Route: "w1"}:   "has the problem disk_full",
		{Peer: "lb2"}:   "has the problem disk_full",
		{Context: "/a"}: "has the problem disk_full",
	} {
		e.Op, e.Code, e.Detail, e.Replica, e.Position = observation.Problem, "disk_full", "1% free", "lb1", -1
		what, detail, author := Describe(&e)
		wantEqual(t, "description", []string{what, detail, author}, []string{want, "1% free", "seen by lb1"})
	}
}
