package archive

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// A history is a test generator of applied entries, in the form in which raftnode passes them to a
// Writer.
type history struct {
	state *fsm.State
	last  uint64
	time  int64
	count int
}

func newHistory() *history { return &history{state: fsm.New(), time: 1_700_000_000_000} }

// next applies commands as one entry. It occasionally skips an index, as Raft's internal entries
// do.
func (h *history) next(commands ...fsm.Command) (Record, *fsm.State, *fsm.State) {
	h.time += 10
	h.count++
	e := fsm.Entry{Schema: fsm.SchemaVersion, Time: h.time, Commands: commands}
	before, previous := h.state, h.last
	after, results, err := fsm.Apply(before, e)
	if err != nil {
		panic(err)
	}
	h.state, h.last = after, previous+1
	if h.count%50 == 1 {
		h.last++
	}
	return Record{Index: h.last, Term: 2, Previous: previous, Entry: e, Results: results}, before, after
}

// nthCommand returns the n-th command of a history.
func nthCommand(n int) fsm.Command {
	route := fsm.JVMRoute(fmt.Sprintf("w%d", n%20))
	c := fsm.Command{Origin: fsm.FromWorker, Replica: "lb1", Source: "10.0.1.23", Route: route, Op: fsm.OpStatus, Load: n * 7 % 100}
	c.ID[0], c.ID[1], c.ID[2], c.ID[3] = byte(n), byte(n>>8), byte(n>>16), 1
	switch {
	case n < 20:
		c.Op, c.Config = fsm.OpConfig, &fsm.NodeConfig{Balancer: "blue", Type: "ajp", Host: "10.0.1.23", Port: 8009 + n, MaxAttempts: 1}
	case n%10 == 3:
		c.Op, c.Aliases, c.Contexts = fsm.OpEnable, []string{"localhost"}, []fsm.Path{"/shop", fsm.Path(fmt.Sprintf("/a%d", n%7))}
	}
	return c
}

// writeEntries appends n entries of h to an archive and closes it.
func writeEntries(c Config, h *history, n int) error {
	w := New(c)
	for range n {
		w.Append(h.next(nthCommand(h.count)))
	}
	stopped, stop := context.WithCancel(context.Background())
	stop()
	return w.Run(stopped)
}

func mustWrite(t testing.TB, c Config, h *history, n int) {
	t.Helper()
	if err := writeEntries(c, h, n); err != nil {
		t.Fatal(err)
	}
}

func mustOpen(t testing.TB, dirs ...string) *Reader {
	t.Helper()
	r, err := OpenReader(dirs...)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// Every appended entry can be read and every state can be rebuilt, across restarts of the Writer.
func TestWrittenIsRead(t *testing.T) {
	c := Config{Dir: t.TempDir(), Replica: "lb1"}
	h := newHistory()
	var states []Record
	for range 3 {
		mustWrite(t, c, h, 400)
		states = append(states, Record{Index: h.last, Hash: h.state.Hash(), Entry: fsm.Entry{Time: h.time}})
	}
	r := mustOpen(t, c.Dir)
	count, last := 0, uint64(0)
	for rec, err := range r.Records(0, 0) {
		if err != nil {
			t.Fatal(err)
		}
		if rec.Previous != last {
			t.Fatalf("entry %d follows %d, want %d", rec.Index, rec.Previous, last)
		}
		last = rec.Index
		count++
	}
	if count != 1200 || last != h.last {
		t.Fatalf("%d entries up to %d, want 1200 up to %d", count, last, h.last)
	}
	for _, want := range states {
		s, rec, err := r.StateAt(want.Index)
		if err != nil || rec.Index != want.Index || s.Hash() != want.Hash {
			t.Errorf("state at %d: entry %d, %v", want.Index, rec.Index, err)
		}
		if i, err := r.IndexAt(time.UnixMilli(want.Entry.Time + 5)); err != nil || i != want.Index {
			t.Errorf("index at the time of %d: %d, %v", want.Index, i, err)
		}
	}
	if s, rec, err := r.StateAt(0); err != nil || rec.Index != 0 || s.Hash() != fsm.New().Hash() {
		t.Errorf("before the first entry: index %d, %v", rec.Index, err)
	}
	info := r.Info()[0]
	if info.Replica != "lb1" || info.First != 2 || info.Last != h.last || info.Entries != 1200 || len(info.Gaps) != 0 {
		t.Errorf("info: %+v", info)
	}
}

func TestFollowYieldsNewEntries(t *testing.T) {
	testenv.SkipIfShort(t)
	c := Config{Dir: t.TempDir(), Replica: "lb1"}
	h := newHistory()
	mustWrite(t, c, h, 10)
	r := mustOpen(t, c.Dir)
	w := New(c)
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- w.Run(ctx) }()
	seen := 0
	for rec, err := range r.Follow(ctx, 1) {
		if err != nil {
			t.Fatal(err)
		}
		if seen++; seen == 40 {
			stop()
		}
		if seen < 10 || seen >= 40 {
			continue
		}
		if rec.Index != h.last {
			t.Fatalf("entry %d, want %d", rec.Index, h.last)
		}
		w.Append(h.next(nthCommand(h.count)))
	}
	if err := <-ended; err != nil || seen < 40 {
		t.Fatalf("%d entries seen, %v", seen, err)
	}
}

// Finishing a segment and merging its blocks is invisible to readers.
func TestBlockMergingIsInvisibleToReaders(t *testing.T) {
	testenv.SkipIfShort(t)
	c := Config{Dir: filepath.Join(t.TempDir(), "of [lb1] *"), Replica: "lb1"}
	h := newHistory()
	const n = segmentCommands + 5000
	for h.count < n {
		mustWrite(t, c, h, 200+h.count/2)
	}
	r := mustOpen(t, c.Dir)
	if i := r.Info()[0]; i.Segments != 1+(h.count-1)/segmentCommands || i.Entries != h.count || len(i.Gaps) != 0 {
		t.Errorf("%+v, want %d entries", i, h.count)
	}
	first := r.copies[0].segments[0]
	if len(first.blocks) > 2*segmentCommands/blockCommands {
		t.Errorf("%d blocks were not joined", len(first.blocks))
	}
	for _, at := range []uint64{2, first.lastIndex() - 1, first.lastIndex(), first.lastIndex() + 1, h.last} {
		if _, rec, err := r.StateAt(at); err != nil || (rec.Index != at && rec.Index+1 != at) || len(rec.Entry.Commands) != 1 {
			t.Errorf("state at %d: entry %d, %v", at, rec.Index, err)
		}
	}
}

// Segments are deleted by age and by size, and the remaining history is intact.
func TestRetentionDeletesOldSegments(t *testing.T) {
	c := Config{Dir: t.TempDir(), Replica: "lb1"}
	h := newHistory()
	w := New(c)
	defer w.close()
	for range 5 {
		for range 100 {
			w.Append(h.next(nthCommand(h.count)))
		}
		w.drainQueue(nil)
		w.finishLive()
	}
	last := time.UnixMilli(h.time)
	w.cfg.MaxBytes = w.totalBytes() / 2
	w.removeOld(last)
	left := mustOpen(t, c.Dir)
	if i := left.Info()[0]; i.Segments != 2 || i.Bytes > w.cfg.MaxBytes || i.Last != h.last {
		t.Errorf("by size: %+v", i)
	}
	if _, _, err := left.StateAt(5); err == nil {
		t.Error("a state from before the history")
	}
	w.cfg.MaxBytes, w.cfg.MaxAge = 0, 7*time.Minute
	w.removeOld(last.Add(30 * 24 * time.Hour))
	if i := mustOpen(t, c.Dir).Info()[0]; i.Segments != 2 {
		t.Errorf("nothing has happened since, or the clock is wrong: %+v", i)
	}
	oldest := h.last
	for range 12 {
		h.time += 50_000
		w.Append(h.next(nthCommand(h.count)))
	}
	w.drainQueue(nil)
	w.removeOld(time.UnixMilli(h.time))
	if i := mustOpen(t, c.Dir).Info()[0]; i.First <= oldest || i.Last != h.last {
		t.Errorf("by age: %+v, want what is behind %d", i, oldest)
	}
}
