package history

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/history/historytest"
	"github.com/quorate/quorate/internal/testutil/testenv"
	"github.com/quorate/quorate/raftnode/archive"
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
