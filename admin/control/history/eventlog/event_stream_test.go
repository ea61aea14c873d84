package eventlog

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
)

func TestStreamStartsAtAnIndexAndStopsAnywhere(t *testing.T) {
	l, _ := newTestLog(t)
	historytest.Observe(t, l.archive.dir, "lb1", "20:08:00").
		See("20:08:30", 4, api.Event{Op: observation.Overload}). // earlier than clock skew explains
		See("20:09:10", 3, api.Event{Op: observation.Relieved}).
		See("20:09:50", 4, api.Event{Op: observation.Slow}).Stop("20:10:10", 4)
	want := []string{"SLOW", "SHUTDOWN", "DRAIN", "LEADER", "LOST", "BACK", "STATUS", "LEADER", ""}
	for last := range want {
		events, err := l.Stream(t.Context(), api.Since{Moment: "4", Seen: true, Follow: true}, 8)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for e := range events {
			got = append(got, e.Op)
			if len(got) > last {
				break
			}
		}
		wantEqual(t, "events", got, want[:last+1])
	}
}

func TestStreamIncludesTheObservationsBeforeItsFirstEntry(t *testing.T) {
	w := historytest.New(t)
	w.Add(1, "20:00:00", historytest.Config("w1", "", "http://10.0.0.1:80"))
	w.Add(2, "20:10:00", historytest.Load("w1", 50))
	dir := w.Close()
	historytest.Observe(t, dir, "lb1", "19:58:00").Stop("20:01:00", 1)
	l := New(dir, "lb1", slog.New(slog.DiscardHandler))
	l.Reset(2)
	l.Observe(viewAt("21:00:00", nil))
	for since, want := range map[string]string{"0": "START CONFIG SHUTDOWN STATUS START", "1": "SHUTDOWN STATUS START"} {
		events, err := l.Stream(t.Context(), api.Since{Moment: since, Seen: true}, 2)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for e := range events {
			got = append(got, e.Op)
		}
		wantEqual(t, since, strings.Join(got, " "), want)
	}
}

// A new replica has entries in memory before it has written the first one to its archive.
func TestStreamStartsInMemoryWhileTheArchiveHasNoEntry(t *testing.T) {
	dir := t.TempDir()
	writer := archive.New(archive.Config{Dir: dir, Replica: "lb1"})
	writer.Jump(1, 1, fsm.New())
	stopped, stop := context.WithCancel(t.Context())
	stop()
	if err := writer.Run(stopped); err != nil {
		t.Fatal(err)
	}
	l := New(dir, "lb1", slog.New(slog.DiscardHandler))
	l.Append(historytest.New(t).Add(1, "20:00:00", historytest.Config("w1", "", "http://10.0.0.1:80")))
	events, err := l.Stream(t.Context(), api.Since{Moment: "2026-01-01"}, 1)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for e := range events {
		got = append(got, e.Op)
	}
	wantEqual(t, "events", got, []string{"CONFIG"})
}

func TestStreamSkipsTheOnlyArchivedEntryIfItPrecedesTheStartTime(t *testing.T) {
	w := historytest.New(t)
	w.Add(1, "20:00:00", historytest.Config("w1", "", "http://10.0.0.1:80"))
	l := New(w.Close(), "lb1", slog.New(slog.DiscardHandler))
	l.Reset(1)
	events, err := l.Stream(t.Context(), api.Since{Moment: "2026-11-24T20:00:01Z"}, 1)
	if err != nil {
		t.Fatal(err)
	}
	for e := range events {
		t.Errorf("got %s from before the start time", e.Op)
	}
}
