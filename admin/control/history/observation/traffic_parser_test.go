package observation

import (
	"bytes"
	"encoding/json"
	"math"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/worker/outcome"
)

var usualTraffic = Traffic{Host: "a.example", Context: "/", Requests: 90, ClientErrors: 1, ServerErrors: 2, Abandoned: 3, Slow: 4,
	Outcomes: outcome.Counts{outcome.Served: 80, outcome.WorkerError: 10}, Latency: []uint64{0, 70, 20}}

func TestTrafficParserAgreesWithPackageJSON(t *testing.T) {
	want := []Traffic{usualTraffic, {}, {Context: `/a"},{`}, {Context: "/é<"}, {Requests: math.MaxUint64},
		{Requests: 1, Standouts: []Standout{{Worker: "w1"}}}, usualTraffic}
	text, err := json.Marshal(want)
	mustSucceed(t, err)
	got, rest, ok := parseTraffic(append(text, "rest"...))
	wantEqual(t, "counts", got, want)
	wantEqual(t, "complete", ok && string(rest) == "rest", true)
	for length := range len(text) {
		if _, _, ok := parseTraffic(text[:length]); ok {
			t.Errorf("%s was accepted", text[:length])
		}
	}
}

func TestFastParsersReadTheFilesOfAllReleases(t *testing.T) {
	places, err := filepath.Glob("testdata/release-*")
	mustSucceed(t, err)
	for _, f := range NewReader(places...).files {
		content, err := f.read()
		mustSucceed(t, err)
		var want []Minute
		for line := range bytes.Lines(content) {
			r, _ := parseRecord(line)
			if r.Traffic != nil {
				want = append(want, Minute{time.UnixMilli(r.Minute).UTC(), r.Traffic})
			}
			r.Traffic = nil
			r.Minute = 0
			outline, _ := parseOutline(line)
			wantEqual(t, f.path(), outline, r)
		}
		wantEqual(t, f.path(), slices.Collect(minutesIn(content)), want)
	}
}

func TestUsualCountsNeedFewAllocations(t *testing.T) {
	const items = 100
	line := (&record{Time: 1, Minute: 1, Traffic: slices.Repeat([]Traffic{usualTraffic}, items)}).appendTo(nil)
	for what, c := range map[string]struct {
		do    func()
		limit float64
	}{
		"reading": {func() { wantEqual(t, "items", len(slices.Collect(minutesIn(line))[0].Traffic), items) }, 4 * items},
		"masking": {func() { wantEqual(t, "masked", maskFile(line), line) }, items / 2},
	} {
		if n := testing.AllocsPerRun(1, c.do); n > c.limit {
			t.Errorf("%s: %.0f allocations", what, n)
		}
	}
}
