package eventlog

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/raftnode/archive"
)

// newTestLog returns a Log with the entries up to 6 in the archive, and entry 8 also in memory.
func newTestLog(t *testing.T) (*Log, *fsm.State) {
	w := historytest.New(t)
	w.Add(2, "20:00:00", historytest.Config("w1", "", "http://10.0.0.1:80"), historytest.Enable("w1", "/a"))
	w.Add(3, "20:00:10", historytest.Load("w1", 90))
	w.Add(4, "20:10:00", historytest.Load("w1", 80))
	w.Add(6, "20:20:00", fsm.Command{Origin: fsm.FromOperator, Source: "cli:ops", Op: fsm.OpDrain, Route: "w1"})
	late := w.Add(8, "20:30:00", historytest.Load("w1", -1))
	l := New(w.Close(), "lb1", slog.New(slog.DiscardHandler))
	l.Reset(6)
	l.Append(late)
	at := func(clock string) time.Time {
		at, err := time.Parse(time.DateTime, "2026-11-24 "+clock)
		if err != nil {
			t.Fatal(err)
		}
		return at
	}
	l.entries.addObservations([]api.Event{
		{Index: 6, Position: -1, Replica: "lb1", Op: "LEADER", Peer: "lb1", Detail: "leads, term 4", Term: 4, Time: at("20:21:00")},
		{Index: 6, Position: -1, Replica: "lb1", Op: "LOST", Route: "w1", Detail: "timeout", Time: at("20:22:00")},
		{Index: 6, Position: -1, Replica: "lb1", Op: "BACK", Route: "w1", Detail: "after 1m", Time: at("20:23:00")},
		{Index: 8, Position: -1, Replica: "lb1", Op: "LEADER", Peer: "lb2", Detail: "leads, term 5", Term: 5, Time: at("20:31:00")},
	})
	return l, w.State
}

// runQuery runs a history query at the given index and time of day.
func runQuery(l *Log, state *fsm.State, index uint64, at string, q api.HistoryQuery) api.History {
	until := &HistoricalState{Index: index, State: state}
	until.Instant, _ = time.Parse(time.DateTime, "2026-11-24 "+at)
	if q.Limit == 0 {
		q.Limit = defaultHistoryLimit
	}
	news := l.eventCache.snapshot()
	x := historyQuery{log: l, q: q, now: q.Until == "", until: until, wanted: history.WantedBy(q, state)}
	if q.Since != "" {
		m, _ := history.ParseMoment(q.Since, time.Now())
		x.since = m.Time
	}
	return x.run(&news)
}

func formatHistory(p api.History) string {
	var list []string
	for _, h := range p.Events {
		list = append(list, strings.TrimSpace(fmt.Sprintf("%s %s%s", h.Op, strings.Join(h.Workers, ","), h.Peer)))
	}
	return strings.Join(list, "; ")
}

func TestHistoryReturnsMatchingEvents(t *testing.T) {
	l, state := newTestLog(t)
	for _, x := range []struct {
		name  string
		index uint64
		at    string
		q     api.HistoryQuery
		want  string
	}{
		{"now", 8, "21:00:00", api.HistoryQuery{}, "LEADER lb2; STATUS w1; BACK w1; LOST w1; LEADER lb1; DRAIN w1; STATUS w1; ENABLE w1; CONFIG w1"},
		{"operators", 8, "21:00:00", api.HistoryQuery{By: "operator"}, "DRAIN w1"},
		{"a replica", 8, "21:00:00", api.HistoryQuery{About: "lb2"}, "LEADER lb2"},
		{"an application", 8, "21:00:00", api.HistoryQuery{About: "a", By: "worker"}, "STATUS w1; STATUS w1; ENABLE w1; CONFIG w1"},
		{"since", 8, "21:00:00", api.HistoryQuery{Since: "2026-11-24T20:22:30Z"}, "LEADER lb2; STATUS w1; BACK w1"},
		{"loads in memory", 8, "21:00:00", api.HistoryQuery{Loads: true, By: "worker"}, "STATUS w1"},
		{"then", 6, "20:22:10", api.HistoryQuery{Until: "20:22:10"}, "LOST w1; LEADER lb1; DRAIN w1; STATUS w1; ENABLE w1; CONFIG w1"},
		{"then with loads", 6, "20:20:00", api.HistoryQuery{Until: "6", Loads: true}, "DRAIN w1; STATUS w1; STATUS w1; ENABLE w1; CONFIG w1"},
		{"the first ones", 3, "20:00:10", api.HistoryQuery{Until: "3"}, "STATUS w1; ENABLE w1; CONFIG w1"},
	} {
		if got := formatHistory(runQuery(l, state, x.index, x.at, x.q)); got != x.want {
			t.Errorf("%s: %s\nwant %s", x.name, got, x.want)
		}
	}
}

// Paging backwards with History.Earlier and forwards with History.Next visits every event.
func TestHistoryPaginationMissesNothing(t *testing.T) {
	l, state := newTestLog(t)
	whole := runQuery(l, state, 8, "21:00:00", api.HistoryQuery{})
	if whole.Earlier != "" || whole.Next != "" {
		t.Errorf("all: earlier %q, next %q", whole.Earlier, whole.Next)
	}
	moments := map[string]struct {
		index uint64
		at    string
	}{}
	for _, h := range whole.Events {
		moments[h.At] = struct {
			index uint64
			at    string
		}{h.Index, h.Time.Format(time.TimeOnly)}
	}
	var back []string
	q := api.HistoryQuery{Limit: 2}
	index, at := uint64(8), "21:00:00"
	for range 20 {
		p := runQuery(l, state, index, at, q)
		for _, h := range p.Events {
			if name := h.At + " " + h.Op; !slices.Contains(back, name) {
				back = append(back, name)
			}
		}
		if p.Earlier == "" {
			break
		}
		m, known := moments[p.Earlier]
		if !known {
			t.Fatalf("earlier is %q, where nothing happened", p.Earlier)
		}
		q.Until, index, at = p.Earlier, m.index, m.at
	}
	var want, on []string
	for _, h := range whole.Events {
		want = append(want, h.At+" "+h.Op)
	}
	if !slices.Equal(back, want) {
		t.Errorf("back: %v\nwant %v", back, want)
	}
	for next := "3"; next != ""; {
		m := moments[next]
		on = append(on, next)
		next = runQuery(l, state, m.index, m.at, api.HistoryQuery{Until: next}).Next
	}
	slices.Reverse(on)
	var steps []string
	for _, h := range whole.Events {
		if !slices.Contains(steps, h.At) {
			steps = append(steps, h.At)
		}
	}
	if !slices.Equal(on, steps[:len(steps)-1]) { // paging forwards visits every step except the oldest, index 2
		t.Errorf("on: %v\nwant %v", on, steps)
	}
}

// The cache picks up new entries without modifying the snapshots that readers hold.
func TestEventCacheUpdatesIncrementally(t *testing.T) {
	l, _ := newTestLog(t)
	before := l.eventCache.snapshot()
	if !before.whole || before.to != 8 || len(before.events) != 5 { // excludes the load factor change in entry 4
		t.Errorf("%d events up to %d, whole %t", len(before.events), before.to, before.whole)
	}
	kept := slices.Clone(before.events)
	w := historytest.New(t)
	for i := range 3 {
		rec := w.Add(uint64(9+i), "20:40:00", historytest.Config(fmt.Sprintf("w%d", i), "", fmt.Sprintf("http://10.0.0.%d:80", i+1)), historytest.Load("w2", 50+i))
		l.Append(rec)
		if now := l.eventCache.snapshot(); now.to != rec.Index || len(now.events) < len(before.events)+i+1 {
			t.Errorf("entry %d: %d events up to %d", rec.Index, len(now.events), now.to)
		}
	}
	if !slices.Equal(before.events, kept) {
		t.Error("a reader's events have changed")
	}
	if n := before.countUpTo(3); n != 3 || before.events[n].Index != 6 {
		t.Errorf("%d events until entry 3", n)
	}
}

// An unreachable span ends when the worker or replica recovers, or when the worker is removed.
func TestSpansEndOnRecoveryOrRemoval(t *testing.T) {
	at := func(minute int) time.Time { return time.Date(2026, 11, 24, 21, minute, 0, 0, time.UTC) }
	seen := []api.Event{
		{Op: "LEADER", Peer: "lb1", Time: at(0)}, {Op: "LOST", Route: "w1", Time: at(1)}, {Op: "LOST", Route: "w2", Time: at(2)},
		{Op: "LOST", Peer: "lb3", Time: at(3)}, {Op: "LEADER", Time: at(4)}, {Op: "LEADER", Peer: "lb2", Time: at(5)}, {Op: "BACK", Route: "w1", Time: at(6)},
	}
	news := []api.Event{{Op: "CONFIG", Route: "w2", Time: at(1)}, {Op: "STOP", Route: "w2", Context: "/a", Time: at(3)}, {Op: "EXPIRE", Route: "w2", Time: at(7)}}
	show := func(list []api.Span) string {
		var out []string
		for _, s := range list {
			end := "…"
			if s.To != nil {
				end = s.To.Format("04")
			}
			out = append(out, fmt.Sprintf("%s %s-%s", s.Name, s.From.Format("04"), end))
		}
		return strings.Join(out, ", ")
	}
	if got := show(leaderSpans(seen, at(0), at(9))); got != "lb1 00-04,  04-05, lb2 05-…" {
		t.Error("leaders:", got)
	}
	if got := show(unreachableSpans(seen, news, at(0), at(9))); got != "w1 01-06, w2 02-07, lb3 03-…" {
		t.Error("lost:", got)
	}
	if got := show(unreachableSpans(seen, news, at(8), at(9))); got != "lb3 03-…" {
		t.Error("lost lately:", got)
	}
}

// A full cache stops reading older events from the archive.
func TestFullEventCacheStopsReadingBack(t *testing.T) {
	l, _ := newTestLog(t)
	const each = 900 // events per entry; eviction removes whole entries, so the cache is never exactly full
	for i := range maxCachedEvents/each + 10 {
		events := make([]fsm.Event, each)
		for k := range events {
			events[k] = fsm.Event{Op: "ENABLE", Route: "w1", Context: fsm.Path(fmt.Sprintf("/%d", k))}
		}
		l.Append(archive.Record{Index: uint64(9 + i), Results: []fsm.Result{{Events: events}}})
	}
	if news := l.eventCache.snapshot(); news.whole || len(news.events) > maxCachedEvents || len(news.events) < maxCachedEvents-each {
		t.Errorf("%d events are kept, want about %d; all that ever happened: %t", len(news.events), maxCachedEvents, news.whole)
	}
}

// BenchmarkHistory queries a log in which 1,000 workers with 50 applications each have registered
// and become unreachable.
func BenchmarkHistory(b *testing.B) {
	clock := time.Date(2026, 11, 24, 21, 0, 0, 0, time.UTC)
	l := New(b.TempDir(), "lb1", slog.New(slog.DiscardHandler))
	var seen []api.Event
	l.eventCache.recentEvents = recentEvents{since: clock, whole: true}
	news := &l.eventCache.events
	for w := range 1000 {
		name, address := fmt.Sprintf("app-%d", w), fmt.Sprintf("10.0.%d.%d", w/200, w%200+1)
		for c := range 51 {
			clock = clock.Add(time.Millisecond)
			e := api.Event{Index: uint64(len(*news) + 2), Time: clock, Source: address, Op: "CONFIG", Route: name, Detail: "http://" + address + ":8080"}
			if c > 0 {
				e.Op, e.Context, e.Detail = "ENABLE", fmt.Sprintf("/ctx-%d", c), "localhost"
			}
			*news = append(*news, e)
		}
		seen = append(seen, api.Event{Index: 60_000, Position: -1, Replica: "lb1", Op: "LOST", Route: name, Detail: "timeout", Time: clock.Add(time.Hour)})
	}
	l.entries.addObservations(seen)
	*news = (*news)[len(*news)-maxCachedEvents:]
	l.eventCache.to = 60_000
	until := &HistoricalState{Index: 60_000, State: fsm.New(), Instant: clock.Add(2 * time.Hour)}
	for b.Loop() {
		recent := l.eventCache.snapshot()
		x := historyQuery{log: l, q: api.HistoryQuery{Limit: 50}, now: true, until: until}
		if p := x.run(&recent); len(p.Events) > 5 {
			b.Fatal(formatHistory(p))
		}
	}
}

// The exported methods work together on a Log that has an archive, entries in memory and
// observations.
func TestLogServesHistoricalQueries(t *testing.T) {
	l, state := newTestLog(t)
	current := raftnode.Applied{Index: 8, State: state}
	if first := l.FirstIndex(); first != 2 {
		t.Errorf("FirstIndex() = %d, want 2", first)
	}
	then, err := l.StateAt(current, "at", "4")
	if err != nil || then.Index != 4 || then.State.Node("w1").Load != 80 {
		t.Errorf("StateAt(4) = %+v, %v; want the state with load factor 80", then, err)
	}
	if _, err := l.StateAt(current, "at", "9"); !errors.As(err, new(api.InvalidRequestError)) {
		t.Errorf("StateAt(9) = %v, want an InvalidRequestError", err)
	}
	if events, whole := l.Between(3, 6); !whole || len(events) != 1 || events[0].Op != "DRAIN" {
		t.Errorf("Between(3, 6) = %+v, %t; want only the DRAIN", events, whole)
	}
	got, err := l.History(current, api.HistoryQuery{Until: "8", By: "operator"})
	if err != nil || formatHistory(got) != "DRAIN w1" {
		t.Errorf("History = %q, %v; want the DRAIN", formatHistory(got), err)
	}
}
