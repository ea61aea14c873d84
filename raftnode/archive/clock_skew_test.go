package archive

import (
	"testing"
	"time"
)

const month = 30 * 24 * time.Hour

// A clock that is temporarily a month ahead does not expire any segments.
func TestWrongClockRemovesNothing(t *testing.T) {
	c := Config{Dir: t.TempDir(), Replica: "lb1", MaxAge: 7 * 24 * time.Hour}
	h := newHistory()
	w := New(c)
	for i := range 6 {
		for range 20 {
			w.Append(h.next(nthCommand(h.count)))
		}
		w.drainQueue(nil)
		h.time += []int64{1, -1}[i%2] * month.Milliseconds()
		w.removeOld(time.UnixMilli(h.time))
	}
	if err := w.close(); err != nil {
		t.Fatal(err)
	}
	if i := mustOpen(t, c.Dir).Info()[0]; i.Entries != h.count || len(i.Gaps) != 0 {
		t.Errorf("%+v, want all %d entries", i, h.count)
	}
}

// After the clock is set back, the affected entries are reported and later ones can be found by
// time.
func TestClockSetbackIsReported(t *testing.T) {
	c := Config{Dir: t.TempDir(), Replica: "lb1"}
	h := newHistory()
	mustWrite(t, c, h, 100)
	right, begin := h.time, h.last
	h.time += month.Milliseconds()
	mustWrite(t, c, h, 10)
	wrong := h.last
	h.time = right + time.Minute.Milliseconds()
	mustWrite(t, c, h, 10)
	r := mustOpen(t, c.Dir)
	list, err := r.Misdated()
	if err != nil || len(list) != 1 {
		t.Fatalf("%v, %v", list, err)
	}
	m := list[0]
	hasRightRange := (m.From == begin+1 || m.From == begin+2) && m.To == wrong
	if !hasRightRange || !m.After.Equal(time.UnixMilli(right)) ||
		m.By.Round(time.Hour) != month || m.Before.Sub(m.After).Round(time.Second) != time.Minute || m.Last.Sub(m.First) != 90*time.Millisecond {
		t.Errorf("%+v", m)
	}
	for _, test := range []struct {
		after time.Duration // time since the last correct timestamp
		want  uint64
	}{{0, begin}, {30 * time.Second, begin}, {2 * time.Minute, h.last}, {2 * month, h.last}} {
		if i, err := r.IndexAt(time.UnixMilli(right).Add(test.after)); err != nil || i != test.want {
			t.Errorf("%s later: %d, want %d, %v", test.after, i, test.want, err)
		}
	}
	checkVerifies(t, r, 120)
}
