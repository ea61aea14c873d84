package incident

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/worker/outcome"
)

func minutesOf(list ...Minute) (l Minutes) {
	l.append(list)
	return l
}

func TestMinutesKeepEveryField(t *testing.T) {
	full := Minute{Start: historytest.At("21:00:00")}
	for i, n := range full.numbers() {
		*n = 1 << (i % 64)
	}
	full.Standouts = []observation.Standout{{Worker: "w1"}}
	full.Moves = []counters.Move{{Worker: "w1", Sessions: 1}}
	fields := reflect.ValueOf(full.Counts)
	for i := range fields.NumField() {
		if fields.Field(i).IsZero() {
			t.Errorf("Minutes does not store %s", fields.Type().Field(i).Name)
		}
	}
	want := []Minute{full, {Start: historytest.At("20:00:00")}, full}
	if got := slices.Collect(minutesOf(want...).All()); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
}

func TestSumsOfAWeekAreSmallAndIncludeLateCounts(t *testing.T) {
	const week = 7 * 24 * 60
	start := historytest.At("00:00:00")
	counts := countsOf(&observation.Traffic{Requests: 100, Outcomes: outcome.Counts{outcome.Served: 100}, Latency: []uint64{5, 90, 5}})
	var sums minuteSums
	for hour := 0; hour < week; hour += 60 {
		for n := range 3 * 60 { // the files of three replicas
			sums.add(start.Add(time.Duration(hour+n%60)*time.Minute), counts)
		}
	}
	sums.add(start, counts)
	if size := len(sums.earlier.packed); size > 20*week || len(sums.recent) > maxRecentMinutes {
		t.Errorf("%d bytes, and %d unpacked minutes", size, len(sums.recent))
	}
	list := sums.list()
	if len(list) != week || list[0].Requests != 400 || list[1].Requests != 300 || list[week-1].Latency.Buckets[1] != 270 {
		t.Errorf("%d minutes, starting with %+v", len(list), list[:2])
	}
}
