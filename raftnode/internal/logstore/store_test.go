package logstore

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/test/testenv"
	"pgregory.net/rapid"
)

// The Store must implement every interface that Raft uses.
var (
	_ raft.LogStore          = (*Store)(nil)
	_ raft.StableStore       = (*Store)(nil)
	_ raft.MonotonicLogStore = (*Store)(nil)
)

func entries(first, last, term uint64) []*raft.Log {
	var logs []*raft.Log
	for i := first; i <= last; i++ {
		logs = append(logs, &raft.Log{Index: i, Term: term, Type: raft.LogCommand, Data: []byte{byte(i)}})
	}
	return logs
}

// createSnapshot creates an empty snapshot that ends at index.
func createSnapshot(t interface{ Fatal(...any) }, s raft.SnapshotStore, index, term uint64) {
	_, trans := raft.NewInmemTransport("")
	sink, err := s.Create(1, index, term, raft.Configuration{}, 1, trans)
	if err == nil {
		err = sink.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
}

func openTestStore(t testing.TB, dir string) *Store {
	t.Helper()
	s, err := Open(Config{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// formatLog formats the entries 1 to 60 as index:term pairs, such as "3:1 4:1 5:2". Placeholders
// appear in brackets.
func formatLog(t interface{ Fatal(...any) }, s *Store) string {
	var parts []string
	first, _ := s.FirstIndex()
	last, _ := s.LastIndex()
	for i := uint64(1); i <= 60; i++ {
		var l raft.Log
		err := s.GetLog(i, &l)
		if errors.Is(err, raft.ErrLogNotFound) {
			continue
		}
		if err != nil || l.Index != i {
			t.Fatal("GetLog", i, "gives", l.Index, err)
		}
		text := fmt.Sprintf("%d:%d", i, l.Term)
		if i < first || i > last {
			if !IsPlaceholder(&l) {
				t.Fatal("made-up entry", i, "is a", l.Type)
			}
			text = "[" + text + "]"
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, " ")
}

func TestStoreDeleteRange(t *testing.T) {
	type step func(t *testing.T, s *Store)
	put := func(first, last, term uint64) step {
		return func(t *testing.T, s *Store) {
			if err := s.StoreLogs(entries(first, last, term)); err != nil {
				t.Fatal(err)
			}
		}
	}
	snap := func(index, term uint64) step {
		return func(t *testing.T, s *Store) { createSnapshot(t, s.Snapshots, index, term) }
	}
	del := func(min, max uint64) step {
		return func(t *testing.T, s *Store) {
			if err := s.DeleteRange(min, max); err != nil {
				t.Fatal(err)
			}
		}
	}
	refuse := func(f func(s *Store) error) step {
		return func(t *testing.T, s *Store) {
			if err := f(s); err == nil {
				t.Fatal("not refused")
			}
		}
	}
	for _, c := range []struct {
		name  string
		steps []step
		want  string
	}{
		{"install, divergent and longer", []step{put(1, 3, 1), put(4, 8, 2), snap(6, 3), del(1, 8)},
			"[6:3] [7:0] [8:0]"},
		{"install, then the leader's entries", []step{put(1, 3, 1), put(4, 8, 2), snap(6, 3), del(1, 8), put(7, 7, 3)},
			"[6:3] 7:3"},
		{"install, divergent and shorter", []step{put(1, 3, 1), put(4, 5, 2), snap(7, 3), del(1, 5)},
			"[7:3]"},
		{"install twice", []step{put(1, 8, 1), snap(4, 2), del(1, 8), snap(6, 3), del(0, 0)},
			"[6:3] [7:0] [8:0]"},
		{"install, the log agrees", []step{put(1, 8, 1), snap(6, 1), del(1, 8)},
			"[6:1] 7:1 8:1"},
		{"install, the log agrees and ends there", []step{put(1, 6, 1), snap(6, 1), del(1, 6)},
			"[6:1]"},
		{"install, the log agrees, then a divergent one", []step{put(1, 8, 1), snap(6, 1), del(1, 8), snap(7, 2), del(7, 8)},
			"[7:2] [8:0]"},
		{"the same snapshot again keeps what follows it", []step{put(1, 8, 1), snap(6, 1), del(1, 6), snap(6, 1), del(7, 8)},
			"[6:1] 7:1 8:1"},
		{"other entries from the first one on", []step{put(1, 8, 1), snap(6, 1), del(1, 6), del(7, 8), put(7, 7, 2)},
			"[6:1] 7:2"},
		{"other entries from index 1 on", []step{put(1, 3, 1), del(1, 3), put(1, 1, 2)},
			"1:2"},
		{"compaction", []step{put(1, 8, 1), snap(6, 1), del(1, 4)},
			"[4:1] 5:1 6:1 7:1 8:1"},
		{"compaction of entry 1, which raft would send", []step{put(1, 3, 1), snap(2, 1), del(1, 1)},
			"2:1 3:1"},
		{"suffix", []step{put(1, 8, 1), del(5, 8)},
			"1:1 2:1 3:1 4:1"},
		{"suffix beyond the end", []step{put(1, 8, 1), del(5, 20)},
			"1:1 2:1 3:1 4:1"},
		{"an append ends the log", []step{put(1, 8, 1), put(5, 6, 2)},
			"1:1 2:1 3:1 4:1 5:2 6:2"},
		{"a hole is refused", []step{put(1, 8, 1), refuse(func(s *Store) error { return s.DeleteRange(3, 4) })},
			"1:1 2:1 3:1 4:1 5:1 6:1 7:1 8:1"},
		{"a gap is refused", []step{put(1, 2, 1), refuse(func(s *Store) error { return s.StoreLogs(entries(4, 4, 1)) })},
			"1:1 2:1"},
		{"what was made up cannot be built on", []step{put(1, 8, 1), snap(6, 2), del(1, 8), refuse(func(s *Store) error { return s.StoreLogs(entries(9, 9, 2)) })},
			"[6:2] [7:0] [8:0]"},
		{"an old log that could not be deleted ends with the next append", []step{put(1, 5, 1), snap(8, 2), put(9, 9, 2)},
			"[8:2] 9:2"},
		{"nothing to delete", []step{del(1, 8)}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := openTestStore(t, t.TempDir())
			for _, step := range c.steps {
				step(t, s)
			}
			if got := formatLog(t, s); got != c.want {
				t.Errorf("the log is %q, want %q", got, c.want)
			}
		})
	}
}

func TestStoreContradictsSnapshot(t *testing.T) {
	for _, c := range []struct {
		name        string
		first, last uint64 // range of the log, all in term 1
		snap        position
		want        string
	}{
		{"ends below it", 1, 4, position{6, 1}, "[6:1]"},
		{"another term there", 1, 8, position{6, 2}, "[6:2]"},
		{"agrees", 3, 8, position{6, 1}, "3:1 4:1 5:1 6:1 7:1 8:1"},
		{"follows", 7, 8, position{6, 1}, "[6:1] 7:1 8:1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			s := openTestStore(t, dir)
			if err := s.StoreLogs(entries(1, c.last, 1)); err != nil {
				t.Fatal(err)
			}
			if c.first > 1 {
				if err := s.DeleteRange(1, c.first-1); err != nil {
					t.Fatal(err)
				}
			}
			createSnapshot(t, s.Snapshots, c.snap.index, c.snap.term)
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			if got := formatLog(t, openTestStore(t, dir)); got != c.want {
				t.Errorf("the log is %q, want %q", got, c.want)
			}
		})
	}
}

func TestStoreReportsTruncations(t *testing.T) {
	s := openTestStore(t, t.TempDir())
	var cuts []truncation
	s.OnCut(func(from, command uint64) { cuts = append(cuts, truncation{from: from, command: command}) })
	s.OnReplaced(func(from uint64) { cuts[len(cuts)-1].replaced = from })
	logs := entries(1, 8, 1)
	logs[4].Type = raft.LogNoop // the entry at index 5 is not a command
	for _, err := range []error{
		s.StoreLogs(logs),
		s.DeleteRange(6, 8),           // the last remaining command is 4
		s.StoreLogs(entries(6, 8, 2)), // no truncation
		s.StoreLogs(entries(8, 8, 3)), // overwrites entry 8
		s.DeleteRange(1, 2),           // compaction is not reported
		func() error { createSnapshot(t, s.Snapshots, 7, 9); return s.DeleteRange(3, 8) }(),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if got, want := fmt.Sprint(cuts), fmt.Sprint([]truncation{{6, 4, 6}, {8, 7, 0}, {3, 0, 0}}); got != want {
		t.Errorf("cuts %v, want %v", got, want)
	}
}

func TestStoreWatchesTheDisk(t *testing.T) {
	var took []time.Duration
	s, err := Open(Config{Dir: t.TempDir(), Wrote: func(d time.Duration) { took = append(took, d) }})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if _, ok := s.Writing(); ok {
		t.Error("writing before the first write")
	}
	var during bool
	if err := s.withWriteLock(func() (truncation, error) { _, during = s.Writing(); return truncation{}, nil }); err != nil || !during {
		t.Errorf("a write under way is not seen (%v)", err)
	}
	if err := s.StoreLogs(entries(1, 3, 1)); err != nil {
		t.Fatal(err)
	}
	if _, ok := s.Writing(); ok || len(took) != 1 || took[0] <= 0 {
		t.Errorf("after one append: writing %v, observed %v", ok, took)
	}
	if _, err := s.Get([]byte("absent")); err == nil || err.Error() != "not found" {
		t.Errorf("an absent key gives %v; raft looks for the text \"not found\"", err)
	}
}

// After a truncation, Raft relies on the deleted entries until the next append. If that append
// fails, the replica must restart.
func TestStoreFailedAppendAfterCut(t *testing.T) {
	var fatal []error
	s, err := Open(Config{Dir: t.TempDir(), Fatal: func(err error) { fatal = append(fatal, err) }})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.StoreLogs(entries(1, 5, 1)); err != nil {
		t.Fatal(err)
	}
	if err := s.DeleteRange(4, 5); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil { // simulates a failed disk
		t.Fatal(err)
	}
	if err := s.StoreLogs(entries(4, 4, 2)); err == nil || len(fatal) != 1 {
		t.Errorf("append gives %v, fatal %v", err, fatal)
	}
}

func TestStoreOpenTwice(t *testing.T) {
	dir := t.TempDir()
	openTestStore(t, dir)
	if _, err := Open(Config{Dir: dir}); err == nil || !strings.Contains(err.Error(), "in use by another process") {
		t.Errorf("a second open gives %v", err)
	}
}

// logModel is a simple, slice-based reference implementation of the log.
type logModel struct {
	logs   []position
	base   position // the entry before the first one
	forgot bool     // a restart lost the position of the entry before the first one
	snap   position // newest snapshot
	ghost  uint64   // Raft's cached last index after the log was emptied
}

func (w *logModel) term(i uint64) (uint64, bool) {
	for _, l := range append([]position{w.base}, w.logs...) {
		if l.index == i && i != 0 {
			return l.term, true
		}
	}
	return 0, false
}

func (w *logModel) agrees() bool {
	term, ok := w.term(w.snap.index)
	return ok && term == w.snap.term
}

// split returns the entries below index and the others.
func (w *logModel) split(index uint64) (below, rest []position) {
	for i, l := range w.logs {
		if l.index >= index {
			return w.logs[:i:i], w.logs[i:]
		}
	}
	return w.logs, nil
}

// dropUpTo removes entries from the beginning.
func (w *logModel) dropUpTo(index uint64) {
	gone, rest := w.split(index + 1)
	if len(gone) != 0 {
		w.base, w.forgot = gone[len(gone)-1], false
	}
	w.logs = rest
}

func (w *logModel) show() string {
	var parts []string
	if len(w.logs) == 0 && w.snap.index != 0 {
		parts = append(parts, fmt.Sprintf("[%d:%d]", w.snap.index, w.snap.term))
		for i := w.snap.index + 1; i <= w.ghost; i++ {
			parts = append(parts, fmt.Sprintf("[%d:0]", i))
		}
	}
	if len(w.logs) != 0 && w.base.index > 1 && !w.forgot {
		parts = append(parts, fmt.Sprintf("[%d:%d]", w.base.index, w.base.term))
	}
	for _, l := range w.logs {
		parts = append(parts, fmt.Sprintf("%d:%d", l.index, l.term))
	}
	return strings.Join(parts, " ")
}

// For any sequence of Raft operations and restarts, the Store has the same entries as the model.
func TestStoreMatchesModel(t *testing.T) {
	testenv.SkipIfShort(t)
	dir, files := t.TempDir(), 0
	rapid.Check(t, func(t *rapid.T) {
		files++
		path := filepath.Join(dir, fmt.Sprint(files))
		snapshots := raft.NewInmemSnapshotStore()
		open := func() *Store {
			// No fsync, because only the logic is tested here.
			bolt, err := raftboltdb.New(raftboltdb.Options{Path: path, NoSync: true})
			if err != nil {
				t.Fatal(err)
			}
			s, err := newStore(bolt, snapshots, Config{Cache: 4})
			if err != nil {
				t.Fatal(err)
			}
			return s
		}
		s, w, term := open(), logModel{}, uint64(1)
		defer func() { _ = s.Close() }()
		index := func(label string, from, to uint64) uint64 { return rapid.Uint64Range(from, to).Draw(t, label) }
		last := func() uint64 {
			if len(w.logs) == 0 {
				return w.snap.index
			}
			return w.logs[len(w.logs)-1].index
		}
		do := func(err error) {
			if err != nil {
				t.Fatal(err)
			}
		}
		write := func(from, to uint64) {
			if len(w.logs) == 0 {
				w.base, w.forgot = w.snap, false
			}
			w.logs, _ = w.split(from)
			for i := from; i <= to; i++ {
				w.logs = append(w.logs, position{i, term})
			}
			if from <= to {
				w.ghost = 0
			}
			do(s.StoreLogs(entries(from, to, term)))
		}
		t.Repeat(map[string]func(*rapid.T){
			"": func(*rapid.T) {
				if got, want := formatLog(t, s), w.show(); got != want {
					t.Fatalf("the log is %q, want %q", got, want)
				}
			},
			"append": func(t *rapid.T) {
				if last() > 40 {
					t.Skip("long enough")
				}
				term += index("term", 0, 1)
				write(last()+1, last()+index("n", 1, 5))
			},
			"conflict": func(t *rapid.T) {
				// A leader's entries never conflict at or below a snapshot that the log matches.
				lowest := w.base.index + 1
				if w.agrees() {
					lowest = max(lowest, w.snap.index+1)
				}
				if len(w.logs) == 0 || lowest > last() || w.snap.index > last() {
					t.Skip("nothing to differ in")
				}
				from := index("from", lowest, last())
				term++
				do(s.DeleteRange(from, last()))
				write(from, from+index("n", 0, 3))
			},
			"compact": func(t *rapid.T) {
				if len(w.logs) == 0 {
					t.Skip("empty")
				}
				at := index("at", max(w.logs[0].index, w.snap.index), max(last(), w.snap.index))
				terms, ok := w.term(at)
				if !ok || (!w.agrees() && w.snap.index != 0) {
					t.Skip("the log does not hold it")
				}
				w.snap = position{at, terms}
				createSnapshot(t, snapshots, at, terms)
				upTo := index("up to", w.logs[0].index, at)
				do(s.DeleteRange(w.logs[0].index, upTo))
				if end := last(); upTo == end {
					w.ghost = end
				}
				w.dropUpTo(upTo)
			},
			"install": func(t *rapid.T) {
				if w.snap.index > 40 {
					t.Skip("far enough")
				}
				at := index("at", w.snap.index+1, w.snap.index+8)
				of, ok := w.term(at)
				if !ok || rapid.Bool().Draw(t, "diverges") {
					term++
					of = term
				}
				w.snap = position{at, of}
				createSnapshot(t, snapshots, at, of)
				if len(w.logs) == 0 {
					return // Raft deletes nothing from an empty log
				}
				do(s.DeleteRange(w.logs[0].index, last()))
				agrees, end := w.agrees(), last()
				if agrees {
					w.dropUpTo(at)
				} else {
					w.logs = nil
				}
				if len(w.logs) == 0 {
					w.ghost = end
				}
			},
			"restart": func(t *rapid.T) {
				do(s.Close())
				s = open()
				w.ghost, w.forgot = 0, w.base != w.snap
				if len(w.logs) != 0 && w.logs[0].index <= w.snap.index && !w.agrees() {
					w.logs = nil
				}
			},
		})
	})
}

func TestStoreReportsFailedAppend(t *testing.T) {
	var below fullDisk
	s, err := Open(Config{Dir: t.TempDir(), Disk: func(d Disk) Disk { below.Disk = d; return &below }})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, full := range []bool{false, true, false} {
		below.full = full
		next, _ := s.LastIndex()
		last := next + 1
		if full {
			last = next + 3
		}
		err := s.StoreLogs(entries(next+1, last, 1))
		if (err != nil) != full {
			t.Errorf("disk full %v: append gives %v", full, err)
		}
		told := s.Unwritten()
		if errors.Is(told, ErrUnwritable) != full || oserr.Is(told, syscall.ENOSPC) != full {
			t.Errorf("disk full %v: told %v", full, told)
		}
	}
	if at, err := s.bolt.LastIndex(); err != nil || at != 2 {
		t.Errorf("the log ends at %d, %v: what was not written is in it", at, err)
	}
}

func TestSnapshotEndsAWriteFailureFromItsFirstEntry(t *testing.T) {
	var below fullDisk
	s, err := Open(Config{Dir: t.TempDir(), Disk: func(d Disk) Disk { below.Disk = d; return &below }})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.StoreLogs(entries(1, 2, 1)); err != nil {
		t.Fatal(err)
	}
	below.full = true
	if err := s.StoreLogs(entries(3, 3, 1)); err == nil {
		t.Fatal("an append to a full disk has succeeded")
	}
	createSnapshot(t, s.Snapshots, 2, 1)
	if s.Unwritten() == nil {
		t.Error("a snapshot without the entry has ended the failure")
	}
	createSnapshot(t, s.Snapshots, 3, 1)
	if err := s.Unwritten(); err != nil {
		t.Errorf("after a snapshot that ends with the entry: %v", err)
	}
}

// The entries of an append whose fsync has failed stay in the file. If they outlasted a snapshot, the
// next start would take them for the beginning of the log.
func TestEntriesOfAFailedAppendDoNotOutlastASnapshot(t *testing.T) {
	for name, snapshot := range map[string]uint64{"among them": 5, "after them": 10} {
		t.Run(name, func(t *testing.T) {
			var below fullDisk
			dir := t.TempDir()
			s, err := Open(Config{Dir: dir, Disk: func(d Disk) Disk { below.Disk = d; return &below }})
			if err != nil {
				t.Fatal(err)
			}
			if err := s.StoreLogs(entries(1, 3, 1)); err != nil {
				t.Fatal(err)
			}
			below.full = true
			if err := s.StoreLogs(entries(4, 6, 1)); err == nil {
				t.Fatal("an append to a full disk has succeeded")
			}
			below.full = false
			createSnapshot(t, s.Snapshots, snapshot, 2)
			if err := errors.Join(s.DeleteRange(1, 3), s.StoreLogs(entries(snapshot+1, snapshot+2, 2)), s.Close()); err != nil {
				t.Fatal(err)
			}

			s, err = Open(Config{Dir: dir})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			if first, last := s.Range(); first != snapshot+1 || last != snapshot+2 {
				t.Errorf("the log has entries %d to %d, want the two after %d", first, last, snapshot)
			}
		})
	}
}

// Raft panics if it cannot store its term, so the Store retries and reports a write in progress.
func TestStoreRetriesWritingTerm(t *testing.T) {
	var below failingDisk
	s, err := Open(Config{Dir: t.TempDir(), Disk: func(d Disk) Disk { below.Disk = d; return &below }})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	var lasts bool
	below.before = func(try int) error {
		if try == 3 {
			_, lasts = s.Writing()
			return nil
		}
		return syscall.EIO
	}
	if err := s.SetUint64([]byte("CurrentTerm"), 7); err != nil || !lasts {
		t.Errorf("a term on a disk that fails twice: %v; a write that lasts was seen: %v", err, lasts)
	}
	if term, err := s.GetUint64([]byte("CurrentTerm")); term != 7 || err != nil {
		t.Errorf("the term is %d, %v, want 7", term, err)
	}
	if _, writing := s.Writing(); writing {
		t.Error("it still writes")
	}
}

// A failingDisk calls its hook before each Set. If the hook returns an error, Set fails with that
// error.
type failingDisk struct {
	Disk
	tries  int
	before func(try int) error
}

func (d *failingDisk) Set(k, v []byte) error {
	d.tries++
	if err := d.before(d.tries); err != nil {
		return err
	}
	return d.Disk.Set(k, v)
}

// A fullDisk fails appends while its full field is true.
type fullDisk struct {
	Disk
	full bool
}

func (d *fullDisk) StoreLogs(logs []*raft.Log) error {
	if d.full { // write anyway, because the data of a failed write can still reach the file
		return errors.Join(d.Disk.StoreLogs(logs), syscall.ENOSPC)
	}
	return d.Disk.StoreLogs(logs)
}

// On a conflict, Raft deletes its entries and appends the leader's. If the deletion reports an
// error but reaches the file, the append must still succeed.
func TestStoreDeletesInSpiteOfAnError(t *testing.T) {
	for _, written := range []bool{false, true} {
		s, err := Open(Config{Dir: t.TempDir(), Disk: func(d Disk) Disk { return unsyncedDisk{d, written} }})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		if err := s.StoreLogs(entries(1, 5, 1)); err != nil {
			t.Fatal(err)
		}
		if err := s.DeleteRange(4, 5); written != (err == nil) {
			t.Errorf("written %v: delete gives %v", written, err)
		}
		last, err := s.LastIndex()
		if want := map[bool]uint64{false: 5, true: 3}[written]; last != want || err != nil {
			t.Errorf("written %v: the log ends at %d, %v, want %d", written, last, err, want)
		}
		if err := s.GetLog(last, new(raft.Log)); err != nil {
			t.Errorf("written %v: entry %d: %v", written, last, err)
		}
	}
}

// An unsyncedDisk returns an error from every deletion. If its written field is true, it deletes
// the entries first.
type unsyncedDisk struct {
	Disk
	written bool
}

func (d unsyncedDisk) DeleteRange(min, max uint64) error {
	if d.written {
		if err := d.Disk.DeleteRange(min, max); err != nil {
			return err
		}
	}
	return syscall.EIO
}
