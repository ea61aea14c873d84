package eventlog

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/raftnode/archive"
)

// viewAt returns a view in which the given workers are unreachable, and all but "gone" are registered.
func viewAt(clock string, conditions []api.Event, unreachable ...fsm.JVMRoute) *View {
	return &View{At: historytest.At(clock), Index: 6, Conditions: conditions, Unreachable: unreachable,
		Cause:        func(fsm.JVMRoute) string { return "timeout" },
		RegisteredAt: func(fsm.JVMRoute) time.Time { return time.Time{} },
		Registered:   func(r fsm.JVMRoute) bool { return r != "gone" }}
}

func TestObservationsSurviveARestart(t *testing.T) {
	dir := historytest.Incident(t)
	a, err := archive.OpenReader(dir)
	if err != nil {
		t.Fatal(err)
	}
	state, _, _ := a.StateAt(6)
	// lb7 is new, and has only the copies of the others' files.
	for replica, want := range map[string]string{
		"lb2": "LOST lb2, LOST lb2, UNAVAILABLE lb2, BACK lb2, BACK lb2, AVAILABLE lb2, HOLD lb1, UNAVAILABLE lb2, RELEASE lb1, AVAILABLE lb2, SHUTDOWN lb2, START lb2",
		"lb7": "LOST lb1, LOST lb1, UNAVAILABLE lb1, BACK lb1, BACK lb1, AVAILABLE lb1, HOLD lb1, UNAVAILABLE lb1, RELEASE lb1, AVAILABLE lb1, START lb7",
	} {
		l := New(dir, replica, slog.New(slog.DiscardHandler))
		l.Reset(6)
		news := l.Observe(viewAt("21:20:00", nil))
		historytest.Observe(t, dir, replica, "21:20:00") // the same start on disk must not be listed twice
		events, err := l.Stream(t.Context(), api.Since{Moment: "2026-11-24T21:02:00Z", Seen: true}, 6)
		if err != nil || len(news) != 1 {
			t.Fatal(news, err)
		}
		var got []string
		for e := range events {
			got = append(got, e.Op+" "+e.Replica)
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%s: %s\nwant %s", replica, strings.Join(got, ", "), want)
		}
		h, err := l.History(raftnode.Applied{Index: 6, State: state}, api.HistoryQuery{Until: "2026-11-24T21:09:00Z"})
		if err != nil || !slices.ContainsFunc(h.Lost, func(s api.Span) bool { return s.Name == "app-2" && s.To != nil && s.To.Sub(s.From) == 70*time.Second }) {
			t.Errorf("%s: %+v, %v", replica, h.Lost, err)
		}
		all, _ := l.History(raftnode.Applied{Index: 6, State: state}, api.HistoryQuery{Until: "2026-11-24T21:09:00Z", Observations: true})
		isOutage := func(h api.Happening) bool { return h.Op == observation.Unavailable }
		if slices.ContainsFunc(h.Events, isOutage) || !slices.ContainsFunc(all.Events, isOutage) {
			t.Errorf("%s: outages must be listed only on request", replica)
		}
	}
}

func TestConditionsBeginAndEndOnce(t *testing.T) {
	o := observer{name: "lb1", seen: true}
	full := api.Event{Op: observation.Problem, Code: "disk_full", Peer: "lb2", Detail: "1% free"}
	fuller := full
	fuller.Detail = "0% free"
	refused := api.Event{Op: observation.Problem, Code: "worker_refused", Route: "gone"}
	for _, c := range []struct {
		view *View
		want string
	}{
		{viewAt("21:00:00", []api.Event{full, fuller}, "gone"), "LOST gone timeout; PROBLEM lb2 1% free"},
		{viewAt("21:01:00", []api.Event{fuller}), "GONE gone "},
		{viewAt("21:02:00", []api.Event{refused}), "PROBLEM gone ; SOLVED lb2 after 2m"},
		{viewAt("21:03:00", []api.Event{refused}), ""}, // a problem can concern a worker that is not registered
	} {
		if got := formatEvents(o.record(c.view)); got != c.want {
			t.Errorf("%v: %q, want %q", c.view.At, got, c.want)
		}
	}
	if left := o.recorded.Sorted(); len(left) != 1 || left[0].Code != refused.Code {
		t.Errorf("left: %+v", left)
	}
}

func TestQueriesSeeFilesThatHaveGrown(t *testing.T) {
	dir := t.TempDir()
	l := New(dir, "lb1", slog.New(slog.DiscardHandler))
	around := func(clock string) string {
		return formatEvents(l.entries.stored.around(time.Time{}, historytest.At(clock), historytest.At("23:00:00")))
	}
	historytest.Observe(t, dir, "lb2", "20:00:00")
	wantEqual(t, "observers", l.PictureAt(historytest.At("20:00:00")).Replicas(), []string{"lb2"})

	const start, stop = "START  version 1", "; SHUTDOWN  terminated"
	historytest.Observe(t, dir, "lb1", "12:00:00").Stop("12:00:01", 1)
	wantEqual(t, "hours earlier", around("09:00:00"), "")
	wantEqual(t, "later", around("13:00:00"), start+stop)
	historytest.Observe(t, dir, "lb1", "12:10:00").Stop("12:10:01", 1)
	wantEqual(t, "the same time again", around("13:00:00"), start+stop+"; "+start+stop)
	historytest.Observe(t, dir, "lb1", "08:00:00").Stop("08:00:01", 1)
	wantEqual(t, "earlier again", around("09:00:00"), start+stop)
}

func TestFullPageDoesNotHideEarlierObservations(t *testing.T) {
	dir := t.TempDir()
	historytest.Observe(t, dir, "lb1", "08:00:00").Stop("08:00:01", 1)
	historytest.Observe(t, dir, "lb1", "20:00:00").See("20:00:01", 1, slices.Repeat([]api.Event{{Op: observation.Member}}, maxStoredObservations)...)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(historytest.At("21:00:00")))
		l := New(dir, "lb1", slog.New(slog.DiscardHandler))
		wantEqual(t, "now", len(l.observationsAround(time.Time{}, time.Now())), maxStoredObservations+1)
		wantEqual(t, "earlier", formatEvents(l.observationsAround(time.Time{}, historytest.At("08:00:00"))), "START  version 1; SHUTDOWN  terminated")
	})
}

func TestQueryWithAStartReadsNoEarlierFiles(t *testing.T) {
	dir := t.TempDir()
	leader := api.Event{Op: observation.Leader, Peer: "lb2", Term: 2}
	lost := api.Event{Op: observation.Lost, Route: "w1"}
	historytest.Observe(t, dir, "lb1", "08:00:00").See("08:00:01", 1, leader, lost).Stop("20:30:00", 1)
	damaged := filepath.Join(dir, observation.DirName, fmt.Sprint(historytest.At("07:00:00").UnixMilli(), "-00000000.obs"))
	if err := os.WriteFile(damaged, []byte("reading this causes a warning\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(historytest.At("21:00:00")))
		l := New(dir, "lb1", slog.New(slog.DiscardHandler))
		l.Observe(viewAt("21:00:00", nil))
		current := raftnode.Applied{Index: 6, State: fsm.New()}
		h, err := l.History(current, api.HistoryQuery{Since: "1h"})
		if err != nil || len(h.Leaders) != 1 || len(h.Lost) != 1 || !h.Lost[0].From.Equal(historytest.At("08:00:01")) {
			t.Errorf("the earlier conditions must be known: %+v, %v", h, err)
		}
		wantEqual(t, "events of the last hour", len(h.Events), 1)
		wantEqual(t, "warnings", len(l.entries.stored.reader.Warnings()), 0)

		h, _ = l.History(current, api.HistoryQuery{})
		wantEqual(t, "all events", len(h.Events), 4)
		wantEqual(t, "warnings without a start", len(l.entries.stored.reader.Warnings()), 1)
	})
}
