package history

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
	"github.com/quorate/quorate/test/testenv"
)

// archiveWithWorkers returns an archive in which n workers register, each with one context.
func archiveWithWorkers(t testing.TB, n int) *archive.Reader {
	t.Helper()
	p := historytest.New(t)
	unlimited := fsm.DefaultSettings()
	unlimited.MaxWorkers = 0
	p.Add(1, "20:00:00", fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &unlimited})
	for i := range n {
		w := fmt.Sprintf("w%d", i)
		p.Add(uint64(i+2), "20:00:00", historytest.Config(w, "", fmt.Sprintf("ajp://10.0.%d.%d:8009", i/250, i%250)), historytest.Enable(w, fsm.Path(fmt.Sprintf("/a%d", i))))
	}
	a, err := archive.OpenReader(p.Close())
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// The cost of a full scan is linear in the number of workers. The test measures allocations, which
// do not depend on the load of the host.
func TestBisectCostIsLinear(t *testing.T) {
	testenv.SkipIfShort(t)
	cost := func(workers int) float64 {
		a := archiveWithWorkers(t, workers)
		never, err := ParseCondition(`workers < 0 || contexts < 0 || holds > 0 || usable("/a1") > 1`)
		if err != nil {
			t.Fatal(err)
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err = Bisect(t.Context(), a, nil, Search{Condition: never, First: 2, Last: uint64(workers + 1)})
		runtime.ReadMemStats(&after)
		if err == nil || !strings.HasPrefix(err.Error(), "never true from 2 to ") {
			t.Fatal(err)
		}
		return float64(after.TotalAlloc - before.TotalAlloc)
	}
	cost(10) // warm up the pools
	if few, many := cost(500), cost(4000); many > 12*few {
		t.Errorf("%.1f MB for 500 workers, %.1f MB for 4000", few/1e6, many/1e6)
	}
}

// Bisect identifies the command within an entry, and finds conditions that are true only briefly.
func TestBisectFindsTheCausingCommand(t *testing.T) {
	p := historytest.New(t)
	p.Add(2, "20:00:00", historytest.Config("w1", "", "ajp://10.0.1.21:8009"), historytest.Enable("w1", "/a"), historytest.Load("w1", 50))
	p.Add(3, "20:00:01", historytest.Config("w2", "", "ajp://10.0.1.22:8009"), historytest.Enable("w2", "/a"), historytest.Load("w2", 50), historytest.Load("w1", 40))
	for i := range 20 {
		p.Add(uint64(i+4), "20:00:02", historytest.Load("w1", 41+i))
	}
	p.Add(24, "20:00:03", historytest.Load("w2", -1), historytest.Load("w1", 7))
	p.Add(25, "20:00:04", historytest.Load("w2", 50))
	for i := range 20 {
		p.Add(uint64(i+26), "20:00:05", historytest.Load("w1", 41+i))
	}
	a, err := archive.OpenReader(p.Close())
	if err != nil {
		t.Fatal(err)
	}
	for when, want := range map[string]string{
		`usable("/a") == 2`:             "first true at 3, 20:00:01 UTC: STATUS w2 ",
		`usable("/a") < 2 && holds < 0`: "never true from 2 to 45",
		`worker("w1").load == 7`:        "first true at 24, 20:00:03 UTC: STATUS w1 ",
		`workers == 2 && contexts == 2`: "first true at 3, 20:00:01 UTC: ENABLE w2 /a",
		`workers % holds == 0`:          "at character 9: ",
	} {
		holds, err := ParseCondition(when)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if found, err := Bisect(t.Context(), a, nil, Search{Condition: holds, First: 2, Last: 45}); err != nil {
			got = err.Error()
		} else {
			got = found.String()
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s, want %s", when, got, want)
		}
	}
}

func openArchive(t *testing.T, dir string) *archive.Reader {
	t.Helper()
	entries, err := archive.OpenReader(dir)
	if err != nil {
		t.Fatal(err)
	}
	return entries
}

func mustParseCondition(t *testing.T, text string) Condition {
	t.Helper()
	condition, err := ParseCondition(text)
	if err != nil {
		t.Fatal(err)
	}
	return condition
}

// describeSearch returns the result or the error of a search in a data directory.
func describeSearch(t *testing.T, dir, when string, s Search) string {
	t.Helper()
	s.Condition = mustParseCondition(t, when)
	found, err := Bisect(t.Context(), openArchive(t, dir), observation.NewReader(dir), s)
	if err != nil {
		return err.Error()
	}
	return found.String()
}

// The samples are 4,096 entries apart, so a search takes 9 samples, 12 halvings and a scan of 2 states.
func TestBisectSamplesALongHistory(t *testing.T) {
	const last = 1 + 8*linearScanLimit
	p := historytest.New(t)
	p.Add(1, "20:00:00", historytest.Config("w1", "", "http://10.0.0.1:80"), historytest.Load("w1", 10))
	p.Add(24000, "20:01:00", historytest.Load("w1", 20))
	p.Add(56000, "20:02:00", historytest.Load("w1", 10))
	p.Add(88000, "20:03:00", historytest.Load("w1", 30))
	p.Add(last, "20:04:00", historytest.Load("w1", 40))
	dir := p.Close()
	falseAgain := func(index int) string {
		return fmt.Sprintf("\nthe condition is false again at index %d, so this may not be the first time that it was true", index)
	}
	for _, c := range []struct {
		load        string
		needsChange bool
		want        string
	}{
		{">= 30", false, "first true at 88000, 20:03:00 UTC: STATUS w1 load 10 -> 30 (26 steps)"},
		{"!= 10", false, "first true at 24000, 20:01:00 UTC: STATUS w1 load 10 -> 20 (26 steps)" + falseAgain(65537)},
		{"== 10", false, "already true at the start of the range, at 1 (1 step)"},
		{"== 10", true, "first true at 56000, 20:02:00 UTC: STATUS w1 load 20 -> 10 (26 steps)" + falseAgain(98305)},
		{"> 0", true, "already true at the start of the range, at 1 (15 steps)"},
		{"< 30", true, "true only at the start of the history; never true from 88000 to 131073; " +
			"no replica was observing for some of that time, so crashes may be missing"},
	} {
		got := describeSearch(t, dir, `worker("w1").load `+c.load, Search{First: 1, Last: last, NeedsChange: c.needsChange})
		wantEqual(t, c.load, got, c.want)
	}
	early := describeSearch(t, dir, `worker("w1").load == 10`, Search{First: 55000, Last: last})
	wantEqual(t, "an early match", early, "first true at 56000, 20:02:00 UTC: STATUS w1 load 20 -> 10 (2 steps)")
}

func TestBisectFindsTheCausingObservation(t *testing.T) {
	dir := historytest.Incident(t)
	for when, want := range map[string]string{
		`usable("/shop") == 0`: "first true at 4, 21:03:12 UTC: LOST app-2 connection refused, seen by lb2 (5 steps)",
		`unavailable("/shop")`: "first true at 4, 21:03:10 UTC: UNAVAILABLE /shop app-1 unreachable, app-2 unreachable, seen by lb1 (2 steps)",
		`unavailable("/wiki")`: "never true from 4 to 6",
		`workers == 3`:         "already true at the start of the range, at 4 (15 steps)",
		`1 % (1 - holds) == 1`: "at character 3: runtime error: integer divide by zero",
	} {
		s := Search{First: 4, Last: 6, Since: historytest.At("21:02:00"), Until: historytest.At("21:05:00"), NeedsChange: true}
		wantEqual(t, when, describeSearch(t, dir, when, s), want)
	}
}

func TestBisectFailsIfCanceledOrWithoutAState(t *testing.T) {
	p := historytest.New(t)
	p.Lose(5, "20:00:00", historytest.Config("w1", "", "http://10.0.0.1:80"))
	p.Add(6, "20:00:01", historytest.Load("w1", 10))
	p.Add(7, "20:00:02", historytest.Load("w1", 20))
	entries, never := openArchive(t, p.Close()), mustParseCondition(t, "false")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := Bisect(ctx, entries, nil, Search{Condition: never, First: 6, Last: 7})
	wantEqual(t, "canceled", err, context.Canceled)

	_, _, tooEarly := entries.StateAt(1)
	_, err = Bisect(t.Context(), entries, nil, Search{Condition: never, First: 1, Last: 2})
	wantEqual(t, "before the history", err, tooEarly)
}
