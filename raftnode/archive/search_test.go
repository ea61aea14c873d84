package archive

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// Searching forwards or backwards, in one archive or two, gives the same result as a full scan.
func TestSearchMatchesFullScan(t *testing.T) {
	testenv.SkipIfShort(t)
	c := Config{Dir: t.TempDir(), Replica: "lb1", MaxAge: 7 * 24 * time.Hour}
	h := newHistory()
	for range 3 {
		mustWrite(t, c, h, 400)
		h.time += 25 * time.Hour.Milliseconds() // an idle period this long starts a new segment
	}
	one, two := mustOpen(t, c.Dir), mustOpen(t, c.Dir, c.Dir)
	if n := one.Info()[0].Segments; n != 3 {
		t.Fatalf("%d segments, want 3", n)
	}
	some := func(e fsm.Event) bool {
		return e.Op == "STATUS" && e.Route == "w7" && strings.HasSuffix(e.Detail, " -> 49")
	}
	var want []uint64
	for rec, err := range one.Records(50, 1100) {
		if err != nil {
			t.Fatal(err)
		}
		if rec.Did(some) {
			want = append(want, rec.Index)
		}
	}
	if len(want) < 5 {
		t.Fatalf("only %d entries are wanted", len(want))
	}
	for _, r := range []*Reader{one, two} {
		var got []uint64
		for rec, err := range r.Search(50, 1100, some) {
			if err != nil || len(rec.Entry.Commands) == 0 {
				t.Fatalf("entry %d has %d commands, %v", rec.Index, len(rec.Entry.Commands), err)
			}
			got = append(got, rec.Index)
		}
		if !slices.Equal(got, want) {
			t.Errorf("found %v, want %v", got, want)
		}
		got = nil
		pieces := 0
		for p, err := range r.SearchBack(1100, some) {
			if err != nil {
				t.Fatal(err)
			}
			pieces++
			for _, rec := range slices.Backward(p.Records) {
				if rec.Index <= p.After || rec.Entry.Time < p.Since.UnixMilli() {
					t.Errorf("entry %d is in the piece after %d, %s", rec.Index, p.After, p.Since)
				}
				if rec.Index >= 50 {
					got = append(got, rec.Index)
				}
			}
		}
		slices.Reverse(got)
		if pieces != 3 || !slices.Equal(got, want) {
			t.Errorf("found back in %d pieces %v, want %v", pieces, got, want)
		}
	}
	for rec := range one.Search(1, 0, some) {
		t.Errorf("entry %d was found before the first one", rec.Index)
	}

	// IndexAt uses block timestamps for one archive, and scans the entries for several.
	for rec := range one.Records(0, 0) {
		if rec.Index%37 > 1 {
			continue
		}
		for _, ms := range []int64{-1, 0, 5, 3_600_000} {
			at := time.UnixMilli(rec.Entry.Time + ms)
			a, errA := one.IndexAt(at)
			b, errB := two.IndexAt(at)
			if a != b || fmt.Sprint(errA) != fmt.Sprint(errB) {
				t.Errorf("%s: %d, %v in one copy, %d, %v in two", at, a, errA, b, errB)
			}
		}
	}
}

// BenchmarkSearch measures a search without matches.
func BenchmarkSearch(b *testing.B) {
	c := Config{Dir: b.TempDir(), Replica: "lb1"}
	h := newHistory()
	mustWrite(b, c, h, 16384)
	r := mustOpen(b, c.Dir)
	for b.Loop() {
		for rec := range r.Search(1, h.last, func(e fsm.Event) bool { return e.Op == "DRAIN" }) {
			b.Fatal(rec.Index)
		}
	}
}
