package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// readAll returns all records, and fails the test on corruption.
func readAll(t interface {
	Fatal(...any)
	Helper()
}, dir string) []Record {
	t.Helper()
	r, err := OpenReader(dir)
	if errors.Is(err, ErrNone) {
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	var list []Record
	for rec, err := range r.Records(0, 0) {
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, rec)
	}
	return list
}

func segmentFiles(t interface{ Fatal(...any) }, dir string) []string {
	list, err := filepath.Glob(filepath.Join(dir, "*.seg"))
	if err != nil || len(list) == 0 {
		t.Fatal("no segment", err)
	}
	return list
}

// A crash at any byte leaves a valid prefix of the history, from which the next Writer continues.
func TestKilledAtAnyByte(t *testing.T) {
	testenv.SkipIfShort(t)
	base := t.TempDir()
	runs := 0
	rapid.Check(t, func(t *rapid.T) {
		runs++
		c := Config{Dir: filepath.Join(base, fmt.Sprint(runs)), Replica: "lb1"}
		h := newHistory()
		for range rapid.IntRange(1, 4).Draw(t, "starts") {
			if err := writeEntries(c, h, rapid.IntRange(1, 60).Draw(t, "entries")); err != nil {
				t.Fatal(err)
			}
		}
		before := readAll(t, c.Dir)
		file := segmentFiles(t, c.Dir)[0]
		info, err := os.Stat(file)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(file, rapid.Int64Range(0, info.Size()).Draw(t, "cut")); err != nil {
			t.Fatal(err)
		}
		left := readAll(t, c.Dir)
		if len(left) > len(before) {
			t.Fatalf("%d entries of %d", len(left), len(before))
		}
		for i, r := range left {
			if r.Index != before[i].Index || r.Hash != before[i].Hash {
				t.Fatalf("entry %d is another one", r.Index)
			}
		}
		if err := writeEntries(c, h, 5); err != nil {
			t.Fatal(err)
		}
		after := readAll(t, c.Dir)
		if n := len(after); n != len(left)+5 || after[n-1].Hash != h.state.Hash() {
			t.Fatalf("%d entries after 5 more, there were %d", n, len(left))
		}
	})
}

// Verify detects every flipped bit and reports a position at or before it.
func TestFlippedBit(t *testing.T) {
	c := Config{Dir: t.TempDir(), Replica: "lb1"}
	for h := newHistory(); h.count < 120; {
		mustWrite(t, c, h, 30)
	}
	file := segmentFiles(t, c.Dir)[0]
	good, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if v, err := mustOpen(t, c.Dir).Verify(); err != nil || len(v[0].Findings) != 0 || v[0].Agree != 120 || len(v[0].Unproved) != 0 {
		t.Fatalf("whole: %+v, %v", v, err)
	}
	rapid.Check(t, func(t *rapid.T) {
		at := rapid.IntRange(0, len(good)-1).Draw(t, "at")
		bad := bytes.Clone(good)
		bad[at] ^= 1 << rapid.IntRange(0, 7).Draw(t, "bit")
		if err := os.WriteFile(file, bad, 0o600); err != nil {
			t.Fatal(err)
		}
		r, err := OpenReader(c.Dir)
		if err != nil {
			return // the bit was in the version number, so the error is an unsupported version
		}
		v, err := r.Verify()
		if err != nil {
			t.Fatal(err)
		}
		if len(v[0].Findings) == 0 || v[0].Findings[0].Byte > int64(at) {
			t.Fatalf("byte %d: %+v", at, v[0])
		}
		for rec, err := range r.Records(0, 0) {
			if err == nil && rec.Hash == (fsm.Hash{}) {
				t.Fatalf("byte %d: entry %d", at, rec.Index)
			}
		}
	})
}

// generate returns n new entries, and also appends them to list, which stands in for the Raft log.
func (h *history) generate(list *[]Record, n int) (records []queuedRecord) {
	for range n {
		r, before, after := h.next(nthCommand(h.count))
		*list = append(*list, r)
		records = append(records, queuedRecord{Record: r, before: before, after: after})
	}
	return records
}

func missingFrom(list []Record) func(context.Context, uint64, uint64) ([]Record, error) {
	return func(_ context.Context, after, to uint64) (out []Record, _ error) {
		for _, r := range list {
			if r.Index > after && r.Index <= to && len(out) < 100 {
				r.Results = nil
				out = append(out, r)
			}
		}
		return out, nil
	}
}

// While the disk is full, Append does not block. Afterwards the gap is filled.
func TestGapIsFilledAfterDiskRecovers(t *testing.T) {
	blocked := filepath.Join(t.TempDir(), "disk")
	if err := os.WriteFile(blocked, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		var log []Record
		c := Config{Dir: filepath.Join(blocked, "archive"), Replica: "lb1"}
		c.Missing = func(ctx context.Context, after, to uint64) ([]Record, error) { return missingFrom(log)(ctx, after, to) }
		w := New(c)
		h := newHistory()
		put := func(n int) {
			for _, i := range h.generate(&log, n) {
				w.Append(i.Record, i.before, i.after)
			}
		}
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- w.Run(ctx) }()
		put(50)
		time.Sleep(time.Second)
		if err := os.Remove(blocked); err != nil {
			t.Fatal(err)
		}
		time.Sleep(retryAfter)
		put(50) // the archive starts with a snapshot of the last state from the outage, then these entries
		time.Sleep(time.Second)
		first := readAll(t, c.Dir)

		if err := os.Rename(c.Dir, c.Dir+".away"); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(c.Dir, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		w.Jump(h.last+1, 2, h.state) // forces a new segment
		h.last++
		put(300)
		time.Sleep(time.Second)
		if err := os.Remove(c.Dir); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(c.Dir+".away", c.Dir); err != nil {
			t.Fatal(err)
		}
		time.Sleep(maxBackfillDelay + retryAfter)
		put(10)
		time.Sleep(time.Second)
		stop()
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
		got := readAll(t, c.Dir)
		if len(first) != 50 || got[0].Index != first[0].Index || got[len(got)-1].Hash != h.state.Hash() {
			t.Fatalf("%d entries, then %d", len(first), len(got))
		}
		if _, gaps := w.Stats(); gaps != 1 {
			t.Errorf("%d gaps seen", gaps)
		}
	})
}

// A burst that overflows the queue creates a gap, which is then filled.
func TestQueueOverflowIsBackfilled(t *testing.T) {
	var log []Record
	h := newHistory()
	c := Config{Dir: t.TempDir(), Replica: "lb1"}
	mustWrite(t, c, h, 10)
	items := h.generate(&log, 3000)
	c.Missing = missingFrom(log)
	w := New(c)
	w.queuedCommands = queueCommands - 1000
	for _, i := range items {
		w.Append(i.Record, i.before, i.after)
	}
	synctest.Test(t, func(t *testing.T) {
		w.wake, w.refill, w.calls = make(chan struct{}, 1), make(chan struct{}, 1), make(chan func())
		w.wake <- struct{}{}
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- w.Run(ctx) }()
		time.Sleep(time.Second)
		stop()
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
	})
	r := mustOpen(t, c.Dir)
	v, err := r.Verify()
	if err != nil || len(v[0].Findings)+len(v[0].Gaps) != 0 || v[0].Agree != 3010 {
		t.Fatalf("%+v, %v", v, err)
	}
	if _, gaps := w.Stats(); gaps != 1 {
		t.Errorf("%d gaps seen", gaps)
	}
}

// If the disk fails during backfilling, the gap remains until the next attempt fills it.
func TestRefillFails(t *testing.T) {
	var log []Record
	h := newHistory()
	c := Config{Dir: t.TempDir(), Replica: "lb1", Missing: func(ctx context.Context, after, to uint64) ([]Record, error) { return missingFrom(log)(ctx, after, to) }}
	mustWrite(t, c, h, 10)
	gap := Gap{From: h.last + 1}
	h.generate(&log, 150)
	gap.To = h.last
	w := New(c)
	defer w.close()
	w.loadExisting()
	if err := testenv.Symlink("nowhere", filepath.Join(c.Dir, "000000000002.seg")); err != nil { // occupy the next segment's file name, so that creating it fails
		t.Skip("cannot create symbolic links:", err)
	}
	if last, err := w.fillGap(t.Context(), gap); err == nil || last != gap.From-1 {
		t.Errorf("filled up to %d, %v", last, err)
	}
	if err := os.Remove(filepath.Join(c.Dir, "000000000002.seg")); err != nil {
		t.Fatal(err)
	}
	if last, err := w.fillGap(t.Context(), gap); err != nil || last != gap.To {
		t.Errorf("filled up to %d, %v, want %d", last, err, gap.To)
	}
}

// An unreadable segment becomes a gap, whether it is corrupt or from a newer version.
func TestUnreadableSegmentBecomesGap(t *testing.T) {
	c := Config{Dir: t.TempDir(), Replica: "lb1"}
	var log []Record
	h := newHistory()
	w := New(c)
	for _, i := range h.generate(&log, 10) {
		w.Append(i.Record, i.before, i.after)
		w.drainQueue(nil)
		w.finishLive() // one segment per entry
	}
	third := filepath.Join(c.Dir, "000000000003.seg")
	b, err := os.ReadFile(third)
	if err != nil {
		t.Fatal(err)
	}
	b[len(titleMagic)] = '3'
	if err := os.WriteFile(third, b, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenReader(c.Dir); !errors.Is(err, ErrVersion) {
		t.Errorf("read: %v", err)
	}
	c.Missing = missingFrom(log)
	w = New(c)
	defer w.close()
	w.loadExisting()
	gaps, _ := w.Gaps()
	if len(gaps) != 1 {
		t.Fatalf("gaps: %v", gaps)
	}
	if last, err := w.fillGap(t.Context(), gaps[0]); err != nil || last != gaps[0].To {
		t.Errorf("filled up to %d, %v", last, err)
	}
	if n := len(readAll(t, c.Dir)); n != 10 {
		t.Errorf("%d entries, want 10", n)
	}
	if _, err := os.Stat(third + ".aside"); err != nil {
		t.Error(err)
	}
}

// Reading arbitrary input does not crash, and whatever was read can be written again.
func FuzzSegment(f *testing.F) {
	dir := f.TempDir()
	mustWrite(f, Config{Dir: dir, Replica: "lb1"}, newHistory(), 40)
	good, err := os.ReadFile(segmentFiles(f, dir)[0])
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good)
	f.Add(good[:len(good)-3])
	f.Add(newTitle("lb1"))
	f.Fuzz(func(t *testing.T, b []byte) {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "000000000001.seg"), b, 0o600); err != nil {
			t.Fatal(err)
		}
		r, err := OpenReader(dir)
		if err != nil {
			return
		}
		if _, err := r.Verify(); err != nil {
			t.Fatal(err)
		}
		for rec, err := range r.Records(0, 0) {
			if err != nil {
				continue
			}
			raw, err := rec.appendTo(nil)
			if err != nil {
				t.Fatal(err)
			}
			s := scanner{b: raw}
			if again, err := s.readRecord(); err != nil || again.Index != rec.Index || again.Hash != rec.Hash {
				t.Fatalf("entry %d came back as %d, %v", rec.Index, again.Index, err)
			}
		}
	})
}

// A rollback that occurs while the disk is full is completed once space is available.
func TestUndoneOnAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Config{Dir: filepath.Join(t.TempDir(), "archive"), Replica: "lb1"}
		w, h := New(c), newHistory()
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- w.Run(ctx) }()
		for range 30 {
			w.Append(h.next(nthCommand(h.count)))
		}
		time.Sleep(time.Second)
		if err := os.Rename(c.Dir, c.Dir+".away"); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(c.Dir, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		w.Undo(20, false)
		time.Sleep(time.Second)
		if err := errors.Join(os.Remove(c.Dir), os.Rename(c.Dir+".away", c.Dir)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * retryAfter)
		stop()
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
		if u := w.Undone(); len(u) != 1 || u[0].From != 20 || u[0].To != h.last {
			t.Errorf("undone: %v, the last entry was %d", u, h.last)
		}
		if left := readAll(t, c.Dir); left[len(left)-1].Index != 19 {
			t.Errorf("the history ends with %d", left[len(left)-1].Index)
		}
	})
}
