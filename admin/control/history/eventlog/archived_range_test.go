package eventlog

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/fsm"
)

func TestSettingsAfterFailsAtGapsAndUnexplainedCommands(t *testing.T) {
	w := historytest.New(t)
	w.Add(2, "20:00:00", historytest.Config("w1", "", "http://10.0.0.1:80"))
	w.Add(4, "20:00:01", historytest.Load("w1", 90))
	w.Add(5, "20:00:02", fsm.Command{Origin: fsm.FromOperator, Op: fsm.OpSettings, Settings: w.State.Settings()}) // has no event
	w.Add(6, "20:00:03", historytest.Load("w1", 80))
	w.Lose(7, "20:00:04", historytest.Load("w1", 70))
	w.Add(8, "20:00:05", historytest.Load("w1", 60))
	l := New(w.Close(), "lb1", slog.New(slog.DiscardHandler))
	for between, want := range map[[2]uint64]bool{{2, 4}: true, {2, 5}: false, {5, 6}: true, {5, 7}: false, {5, 8}: false, {7, 9}: false} {
		if _, ok := l.SettingsAfter(fsm.New(), between[0], between[1]); ok != want {
			t.Errorf("%v: want %t", between, want)
		}
	}
}

func TestCachesSeeFetchedEntries(t *testing.T) {
	for _, queriedBeforeJoining := range []bool{false, true} {
		w := historytest.New(t)
		w.Add(2, "20:00:00", historytest.Config("w1", "", "http://10.0.0.1:80"))
		w.Lose(3, "20:00:01", historytest.Load("w1", 90)) // starts a second segment
		w.Add(4, "20:00:02", historytest.Config("w2", "", "http://10.0.0.2:80"))
		dir := w.Close()
		first := filepath.Join(dir, "000000000001.seg")
		rename := func(from, to string) {
			err := os.Rename(from, to)
			if err != nil {
				t.Fatal(err)
			}
		}
		rename(first, first+".new")
		l := New(dir, "lb1", slog.New(slog.DiscardHandler))
		if queriedBeforeJoining {
			l.eventCache.snapshot()
		}
		l.Reset(4)
		if start := l.HistoryStart(); start == nil || start.Index != 3 || len(l.eventCache.snapshot().events) != 1 {
			t.Fatalf("the history starts at %+v, with %+v", start, l.eventCache.snapshot())
		}
		rename(first+".new", first)
		if start := l.HistoryStart(); start != nil || len(l.eventCache.snapshot().events) != 2 {
			t.Errorf("after fetching, the history starts at %+v, with %+v", start, l.eventCache.snapshot())
		}
	}
}

func TestMissingArchiveProvesNothing(t *testing.T) {
	l := New(t.TempDir(), "lb1", slog.New(slog.DiscardHandler))
	_, ok := l.SettingsAfter(fsm.New(), 1, 2)
	wantEqual(t, "knows the settings", ok, false)
	wantEqual(t, "has earlier entries", l.archive.startsBefore(5), false)
}
