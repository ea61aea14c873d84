package incident

import (
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/test/testenv"
)

// The large cluster of docs/replay.md.
const (
	largeWorkers      = 1000
	largeFlapping     = 50
	largeApplications = 100
	largeWeekBytes    = 128 << 20
	week              = 7 * 24 * time.Hour
)

// observeLargeCluster writes what three replicas observe until 22:00, and returns its size. Half of the flapping
// workers change every few seconds. The others change just too slowly to be coalesced, which is the worst case.
func observeLargeCluster(t testing.TB, dir string, length time.Duration) (size int64) {
	end := historytest.At("22:00:00")
	for replica := range uint64(3) {
		random := rand.New(rand.NewPCG(1, replica))
		store := observation.NewStore(dir, fmt.Sprint("lb", replica+1), observation.Retention{}, slog.New(slog.DiscardHandler))
		var coalescer observation.Coalescer
		var nextChange [largeFlapping]time.Time
		var isLost [largeFlapping]bool
		for now := end.Add(-length); !now.After(end); now = now.Add(time.Second + time.Duration(random.IntN(3))*time.Millisecond) {
			var events []api.Event
			for i := range largeFlapping {
				if now.Before(nextChange[i]) {
					continue
				}
				e := api.Event{Op: observation.Back, Route: fmt.Sprint("app-", i), Time: now, Index: uint64(now.Unix()), Detail: "after 25s"}
				if !isLost[i] {
					e.Op, e.Detail = observation.Lost, "connection refused"
				}
				events, isLost[i] = append(events, e), !isLost[i]
				nextChange[i] = now.Add(time.Duration(2+i%2*19+random.IntN(8)) * time.Second)
			}
			store.Add(now, coalescer.Filter(now, uint64(now.Unix()), events))
			if now.Second() != 0 {
				continue
			}
			var traffic []observation.Traffic
			for i := range largeApplications {
				traffic = append(traffic, randomTraffic(random, i, now.Add(-time.Minute)))
			}
			store.AddTraffic(now, now.Truncate(time.Minute).Add(-time.Minute), traffic)
			if err := store.Flush(); err != nil {
				t.Fatal(err)
			}
		}
		store.Close()
		if err := store.Tidy(end.Add(2 * time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	files, _ := os.ReadDir(filepath.Join(dir, observation.DirName))
	for _, f := range files {
		info, _ := f.Info()
		size += info.Size()
	}
	return size
}

// randomTraffic returns a busy minute of the application with a number.
func randomTraffic(random *rand.Rand, i int, minute time.Time) observation.Traffic {
	t := observation.Traffic{Context: fmt.Sprint("/a", i), Requests: 500 + random.Uint64N(5000),
		ClientErrors: random.Uint64N(50), ServerErrors: random.Uint64N(uint64(1 + 40*max(0, largeFlapping-i)/largeFlapping))}
	t.Outcomes = outcome.Counts{outcome.Served: t.Requests - t.ClientErrors - t.ServerErrors, outcome.ClientError: t.ClientErrors, outcome.NoResponse: t.ServerErrors}
	for left := t.Requests; left > 0 && len(t.Latency) <= len(counters.LatencyBounds); {
		slower := random.Uint64N(left/2 + 1)
		t.Latency, left = append(t.Latency, left-slower), slower
	}
	if i%5 == 0 {
		cause := counters.RefusalCause{Status: 403, Setting: "shared.rules", Rule: fmt.Sprintf("shared.rules[%d]", i), RuleID: fmt.Sprintf("%08x", i)}
		t.Refusals = []counters.Refusal{{RefusalCause: cause, Requests: t.ClientErrors, First: minute.UnixMilli() + random.Int64N(60_000)}}
	}
	if i%10 == 0 {
		t.Moves = []counters.Move{{Worker: fmt.Sprint("app-", i), Sessions: 1 + random.Uint64N(20), Requests: 20 + random.Uint64N(50), First: minute.UnixMilli() + random.Int64N(60_000)}}
	}
	t.Slow = random.Uint64N(5)
	if t.ServerErrors >= 5 {
		t.Standouts = []observation.Standout{{Worker: fmt.Sprint("app-", i), Failed: t.ServerErrors}}
	}
	return t
}

func TestObservationsOfALargeClusterFitTheDocumentedSize(t *testing.T) {
	testenv.SkipIfShort(t)
	const sample = 3 * time.Hour
	size := observeLargeCluster(t, t.TempDir(), sample) * int64(week/sample)
	t.Logf("figure: a week of observations: %d MiB", size>>20)
	if size == 0 || size > largeWeekBytes {
		t.Errorf("a week needs %d MiB", size>>20)
	}
}

// BenchmarkReportInAWeek opens a week of observations, and reports on its last hour, in which each worker changes
// its load factor every ten seconds.
func BenchmarkReportInAWeek(b *testing.B) {
	p := historytest.New(b)
	settings := fsm.DefaultSettings()
	settings.MaxWorkers = 0
	p.Add(1, "20:00:00", fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
	index := uint64(1)
	for i := range largeWorkers {
		name := fmt.Sprint("app-", i)
		index++
		p.Add(index, "20:00:00", historytest.Config(name, "", fmt.Sprintf("ajp://10.0.%d.%d:8009", i/250, i%250)),
			historytest.Enable(name, fsm.Path(fmt.Sprint("/a", i%largeApplications))), historytest.Load(name, 50))
	}
	for second := range 3600 {
		var loads []fsm.Command
		for i := second % 10; i < largeWorkers; i += 10 {
			loads = append(loads, historytest.Load(fmt.Sprint("app-", i), 10+second%83))
		}
		index++
		p.Add(index, historytest.At("21:00:00").Add(time.Duration(second)*time.Second).Format(time.TimeOnly), loads...)
	}
	dir := p.Close()
	size := observeLargeCluster(b, dir, week)
	for b.Loop() {
		r := build(b, dir, "21:00:00", "21:59:59")
		if err := r.WriteHTML(io.Discard, time.UTC); err != nil || len(r.Applications) == 0 || r.Warnings != nil {
			b.Fatal(err, len(r.Applications), r.Warnings)
		}
	}
	b.ReportMetric(float64(size)/(1<<20), "MiB/week")
}
