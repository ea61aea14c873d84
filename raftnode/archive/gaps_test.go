package archive

import (
	"slices"
	"testing"
	"time"
)

func drainAndClose(t *testing.T, writers ...*Writer) {
	t.Helper()
	for _, w := range writers {
		w.drainQueue(nil)
		if err := w.close(); err != nil {
			t.Fatal(err)
		}
	}
}

// An archive that ends before the others has a gap, unless the difference is short enough to result
// from copying it earlier.
func TestCompareEnds(t *testing.T) {
	for name, test := range map[string]struct {
		between       time.Duration // time between entries
		missing, late []Gap
	}{
		"for long":  {2 * time.Second, []Gap{{42, 51}}, nil},
		"a moment":  {time.Second, nil, []Gap{{42, 51}}},
		"all whole": {},
	} {
		t.Run(name, func(t *testing.T) {
			one, two, h := Config{Dir: t.TempDir(), Replica: "lb1"}, Config{Dir: t.TempDir(), Replica: "lb2"}, newHistory()
			short, long := New(one), New(two)
			for n := range 50 {
				r, before, after := h.next(nthCommand(n))
				h.time += test.between.Milliseconds()
				if long.Append(r, before, after); n < 40 || test.between == 0 {
					short.Append(r, before, after)
				}
			}
			drainAndClose(t, short, long)
			r := mustOpen(t, one.Dir, two.Dir)
			v, err := r.Verify()
			if err == nil {
				err = r.CompareEnds(v)
			}
			if err != nil || !slices.Equal(v[0].Gaps, test.missing) || !slices.Equal(v[0].Later, test.late) || len(v[1].Gaps)+len(v[1].Later) != 0 {
				t.Errorf("missing %v, later %v, other copy %+v, %v; want %+v", v[0].Gaps, v[0].Later, v[1], err, test)
			}
		})
	}
}

// Replay resumes after a gap, unless another archive fills it.
func TestBehindGap(t *testing.T) {
	one, two, h := Config{Dir: t.TempDir(), Replica: "lb1"}, Config{Dir: t.TempDir(), Replica: "lb2"}, newHistory()
	short, long := New(one), New(two)
	for n := range 45 {
		r, before, after := h.next(nthCommand(n))
		if long.Append(r, before, after); n < 10 || n >= 30 {
			short.Append(r, before, after)
		}
	}
	drainAndClose(t, short, long)
	for _, test := range []struct {
		dirs            []string
		from, to, begin uint64
		gap             Gap
	}{
		{[]string{one.Dir}, 2, 46, 31, Gap{12, 31}},
		{[]string{one.Dir}, 20, 46, 31, Gap{12, 31}},
		{[]string{one.Dir}, 32, 46, 32, Gap{}},
		{[]string{one.Dir}, 2, 11, 2, Gap{}},
		{[]string{one.Dir}, 2, 20, 2, Gap{}}, // the range ends within the gap
		{[]string{one.Dir, two.Dir}, 2, 46, 2, Gap{}},
	} {
		if begin, gap := mustOpen(t, test.dirs...).BehindGap(test.from, test.to); begin != test.begin || gap != test.gap {
			t.Errorf("%d copies, %d to %d: from %d on, behind %v; want %+v", len(test.dirs), test.from, test.to, begin, gap, test)
		}
	}
}
