package eventlog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
)

// A client receives every event exactly once, whether the entry is in the archive or in memory.
func TestEventsFromArchiveAndMemory(t *testing.T) {
	w := historytest.New(t)
	w.Add(2, "20:00:00", historytest.Config("w1", "", "http://10.0.0.1:80"), historytest.Enable("w1", "/a"))
	w.Add(3, "20:00:01", historytest.Load("w1", 90))
	late := w.Add(5, "20:00:02", historytest.Load("w1", -1)) // in both the archive and memory
	e := entryBuffer{dir: w.Close(), stored: new(storedObservations), log: slog.New(slog.DiscardHandler)}
	e.reset(3)
	e.add(late)
	clock := time.Date(2026, 11, 24, 20, 0, 1, 5e8, time.UTC)
	e.addObservations([]api.Event{{Index: 3, Position: -1, Op: "LOST", Time: clock}, {Index: 5, Position: -1, Op: "BACK", Time: clock.Add(time.Second)}})

	read := func(since api.Since) string {
		t.Helper()
		events, err := e.stream(t.Context(), since, 5)
		if err != nil {
			t.Fatalf("%+v: %v", since, err)
		}
		var got []string
		for v := range events {
			got = append(got, fmt.Sprintf("%d.%d %s", v.Index, v.Position, v.Op))
		}
		return strings.Join(got, ", ")
	}
	for _, x := range []struct {
		since api.Since
		want  string
	}{
		{api.Since{Moment: "0"}, "2.0 CONFIG, 2.1 ENABLE, 3.0 STATUS, 5.0 STATUS"},
		{api.Since{Moment: "2"}, "3.0 STATUS, 5.0 STATUS"},
		{api.Since{Moment: "2026-11-24T20:00:01Z"}, "3.0 STATUS, 5.0 STATUS"},
		{api.Since{ID: "2.0"}, "2.1 ENABLE, 3.0 STATUS, 5.0 STATUS"},
		{api.Since{ID: "3.0"}, "5.0 STATUS"},
		{api.Since{}, ""},
		{api.Since{Moment: "0", Seen: true}, "2.0 CONFIG, 2.1 ENABLE, 3.0 STATUS, 3.-1 LOST, 5.0 STATUS, 5.-1 BACK"},
		{api.Since{Moment: "2026-11-24T20:00:02Z", Seen: true}, "5.0 STATUS, 5.-1 BACK"},
		{api.Since{ID: "5.0", Seen: true}, "5.-1 BACK"},
		{api.Since{Seen: true}, ""},
	} {
		if got := read(x.since); got != x.want {
			t.Errorf("%+v: %s, want %s", x.since, got, x.want)
		}
	}
	for _, since := range []api.Since{{ID: "x"}, {ID: "0.1"}, {Moment: "yesterday"}} {
		var wrong api.InvalidRequestError
		if _, err := e.stream(t.Context(), since, 5); !errors.As(err, &wrong) || wrong.Field == "" {
			t.Errorf("%+v: %v, want the wrong field", since, err)
		}
	}
}

// A client that streams with Follow set receives an empty event once it has caught up, and then the
// newly applied events.
func TestEventsFollow(t *testing.T) {
	e := entryBuffer{dir: t.TempDir(), stored: new(storedObservations), log: slog.New(slog.DiscardHandler)}
	e.reset(7)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	events, err := e.stream(ctx, api.Since{Follow: true}, 7)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for v := range events {
		got = append(got, fmt.Sprint(v.Index, v.Op))
		switch len(got) {
		case 1:
			e.add(archive.Record{Index: 8, Results: []fsm.Result{{Events: []fsm.Event{{Op: "DRAIN"}}}}})
		case 3:
			stop()
		}
	}
	if want := "0,8DRAIN,0"; strings.ReplaceAll(strings.Join(got, ","), " ", "") != want {
		t.Errorf("%q, want %s", got, want)
	}
}

func TestEntryBufferKeepsNoSettings(t *testing.T) {
	var e entryBuffer
	commands := []fsm.Command{{Settings: new(fsm.Settings), Reason: "release"}}
	e.add(archive.Record{Index: 1, Entry: fsm.Entry{Commands: commands}})
	if kept := e.records[0].Entry.Commands[0]; kept.Settings != nil || kept.Reason != "release" {
		t.Errorf("kept %+v, want only the reason", kept)
	}
	if commands[0].Settings == nil {
		t.Error("the caller's command, which the archive shares, was modified")
	}
}

// The buffer evicts old entries but always keeps the newest one.
func TestEntryBufferEvictsOldEntries(t *testing.T) {
	var e entryBuffer
	e.reset(1)
	for index := uint64(2); index <= 5; index++ {
		e.add(archive.Record{Index: index, Entry: fsm.Entry{Commands: []fsm.Command{{Page: strings.Repeat("x", maxBufferedBytes/3)}}}})
	}
	if records, base, _ := e.recordsAfter(3); len(records) != 2 || base != 3 || records[0].Previous != 3 {
		t.Errorf("after 3: %d entries, base %d; want 4 and 5", len(records), base)
	}
	if records, base, _ := e.recordsAfter(2); records != nil || base != 3 {
		t.Errorf("after 2: %d entries, base %d; want none, because 3 is no longer there", len(records), base)
	}
	e.add(archive.Record{Index: 6, Results: []fsm.Result{{Events: []fsm.Event{{Detail: strings.Repeat("x", maxBufferedBytes)}}}}})
	if records, _, _ := e.recordsAfter(5); len(records) != 1 || e.base != 5 {
		t.Errorf("the newest entry is not there: %d entries", len(records))
	}
	for index := uint64(7); index <= 20; index++ { // add large entries, each with thousands of aliases
		e.add(archive.Record{Index: index, Entry: fsm.Entry{Commands: []fsm.Command{{Aliases: make([]string, 50_000)}}}})
	}
	if len(e.records) > 2 {
		t.Errorf("%d large entries are kept", len(e.records))
	}
}
