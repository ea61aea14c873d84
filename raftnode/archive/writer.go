package archive

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/quorate/quorate/fsm"
)

// Config says what a Writer needs. An optional field that is zero means its default.
type Config struct {
	Dir      string        // made with the first entry; required
	Replica  string        // its name, for people
	MaxAge   time.Duration // older segments are removed; default: never
	MaxBytes int64         // above it the oldest segments are removed; default: no limit
	Log      *slog.Logger  // default: discard

	// Missing returns entries after one index and up to another, in order. The Writer asks for
	// entries for which the disk or the queue had no room. Results and Hash may be left out. If
	// it returns none, the Writer asks again later. Default: gaps are never filled.
	Missing func(ctx context.Context, after, to uint64) ([]Record, error)
}

// queueCommands is how many commands may wait for the disk: some seconds at the highest rate.
const queueCommands = 1 << 16

// retryAfter is the pause after a failed write, because a full disk stays full for a while.
const retryAfter = 5 * time.Second

// Writer appends to an archive. There must be only one.
type Writer struct {
	c   Config
	log *slog.Logger
	enc *zstd.Encoder
	dec *zstd.Decoder

	mu       sync.Mutex // guards what follows; held for no longer than an append
	queue    []item
	load     int        // commands in it
	late     item       // the newest one for which queue or disk had no room; Index 0: none
	number   int        // of the newest file
	done     []*segment // finished, in order
	size     int64      // of the segment that is being written
	holes    []hole     // between them
	gaps     int        // seen since New
	undone   []Undone   // folders that undo has made
	undoFrom uint64     // first entry that is still to be undone; 0: none is
	ended    bool       // nothing more is taken: see Undo

	wake   chan struct{} // holds one token while the queue is not empty
	refill chan struct{} // the same for a new hole

	// Run's own.
	live  *output // nil: the next entry begins a segment
	last  uint64  // index of the last entry or state archived
	begun bool    // there is one
}

// item is a record on its way to the disk, or a state that came without records.
type item struct {
	Record
	before, after *fsm.State // before is nil for a state alone
	undoFrom      uint64     // not 0: this is what Undo was told, and nothing else
	applied       bool       // the state has what is undone: nothing more is taken
}

// New makes the Writer of an archive. Run reads and writes it.
func New(c Config) *Writer {
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Missing == nil {
		c.Missing = func(context.Context, uint64, uint64) ([]Record, error) { return nil, nil }
	}
	return &Writer{c: c, log: c.Log, enc: newEncoder(), dec: newDecoder(), wake: make(chan struct{}, 1), refill: make(chan struct{}, 1)}
}

// read surveys the existing archive. With the history of a week and a slow disk that may take seconds, so
// it is part of Run and not of New.
func (w *Writer) read() {
	half, err := matching(w.c.Dir, "*.seg.new")
	for _, path := range half {
		err = errors.Join(err, os.Remove(path))
	}
	names, wrong := matching(w.c.Dir, "*.seg")
	done, unread := segments(w.c.Dir, nil, w.setAside)
	if err = errors.Join(err, wrong, unread); err != nil {
		w.log.Warn("failed to read the archive", "error", err)
	}
	for i, s := range done {
		if i > 0 && s.base > w.last {
			w.miss(Gap{w.last + 1, s.base})
		}
		w.last = max(w.last, s.last())
	}
	w.begun = len(done) > 0
	if w.begun {
		if w.live = w.goOn(done[len(done)-1]); w.live != nil {
			done = done[:len(done)-1]
		}
	}
	w.findUndone()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.done = done
	for _, path := range names {
		n, _ := strconv.Atoi(strings.TrimSuffix(filepath.Base(path), ".seg"))
		w.number = max(w.number, n)
	}
}

// setAside renames a segment that cannot be read, so that it is no longer part of the history. The replica
// must start all the same. The entries in it are a gap that other replicas may fill.
func (w *Writer) setAside(s *segment, why error) {
	aside := s.path + ".aside"
	w.log.Error("archive segment moved aside", "file", aside, "error", errors.Join(why, os.Rename(s.path, aside)))
}

// goOn continues the newest segment if there is room in it. It cuts off a block that is not complete
// because of a crash.
func (w *Writer) goOn(newest *segment) *output {
	if newest.commands >= segmentCommands || newest.end.at >= segmentBytes {
		return nil
	}
	if torn := newest.file.Size() - newest.end.at; torn > 0 {
		w.log.Warn("archive truncated to its last complete entry", "segment", newest.name, "entry", newest.last(), "bytes", torn)
	}
	live, err := resume(newest, w.enc)
	if err != nil {
		w.log.Warn("archive continues in a new segment", "error", err)
		return nil
	}
	return live
}

// Append hands over an applied entry, with the states before and after it. It never waits. If the disk is
// too slow the entry is left out, and becomes a gap.
func (w *Writer) Append(r Record, before, after *fsm.State) {
	w.put(item{Record: r, before: before, after: after})
}

// Jump hands over a state that came as a whole, in a snapshot.
func (w *Writer) Jump(index, term uint64, state *fsm.State) {
	w.put(item{Record: Record{Index: index, Term: term}, after: state})
}

func (w *Writer) put(i item) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended {
		return
	}
	w.ended = i.applied
	if i.undoFrom != 0 && w.late.Index >= i.undoFrom {
		w.late = item{}
	}
	if i.undoFrom == 0 && (w.load >= queueCommands || w.late.Index != 0) {
		w.late = i
		return
	}
	w.queue = append(w.queue, i)
	w.load += i.commands()
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// Run writes until ctx ends and the queue is empty.
func (w *Writer) Run(ctx context.Context) error {
	w.read()
	var refilling sync.WaitGroup
	refilling.Go(func() { w.refillGaps(ctx) })
	defer refilling.Wait()
	retry := time.NewTicker(retryAfter)
	defer retry.Stop()
	var spare []item
	for {
		select {
		case <-w.wake:
			spare = w.drain(spare)
		case <-retry.C:
			spare = w.drain(spare)
			w.removeOld(time.Now())
			w.findUndone()
		case <-ctx.Done():
			w.drain(spare)
			return w.close()
		}
	}
}

func (w *Writer) close() error {
	if w.live == nil {
		return nil
	}
	return errors.Join(w.live.f.Sync(), w.live.f.Close())
}

// drain writes what has queued. It returns the slice for use by the next queue.
func (w *Writer) drain(spare []item) []item {
	w.mu.Lock()
	batch, late := w.queue, w.late
	w.queue, w.load, w.late = spare[:0], 0, item{}
	w.mu.Unlock()
	if late.Index != 0 {
		// The entries before it are a gap. This state ends the gap.
		batch = append(batch, item{Record: Record{Index: late.Index, Term: late.Term}, after: late.after})
	}
	if err := w.write(batch); err != nil {
		w.giveUp(err, batch)
	}
	clear(batch)
	return batch
}

func (w *Writer) write(batch []item) error {
	if err := w.undo(); err != nil { // what an earlier try could not
		return err
	}
	for i := range batch {
		it := &batch[i]
		if it.undoFrom != 0 {
			w.undoFrom = it.undoFrom
			if err := w.undo(); err != nil {
				return err
			}
			continue
		}
		if it.Index <= w.last {
			continue // raft applies its log again at each start
		}
		if err := w.writeOne(it); err != nil {
			return err
		}
		w.last = it.Index
	}
	if w.live == nil {
		return nil
	}
	err := w.live.flush()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.size = w.live.end.at
	return err
}

func (w *Writer) writeOne(it *item) error {
	if it.before == nil {
		return w.begin(it.Index, it.Term, it.after)
	}
	if w.live == nil || w.live.full(&it.Record) || w.live.last() != it.Previous || w.c.MaxAge > 0 && w.live.jump(&it.Record) > w.restCounts() {
		if err := w.begin(it.Previous, 0, it.before); err != nil {
			return err
		}
	}
	it.Entry, it.Hash = it.Entry.Redacted(), it.after.Redacted().Hash()
	return w.live.add(&it.Record)
}

// begin finishes the live segment and begins the next one with a state.
func (w *Writer) begin(index, term uint64, state *fsm.State) error {
	w.rotate()
	if err := os.MkdirAll(w.c.Dir, 0o700); err != nil {
		return err
	}
	live, err := create(w.nextPath(), w.c.Replica, w.enc, index, term, state.Redacted())
	if err != nil {
		return err
	}
	if w.begun && index > w.last {
		w.miss(Gap{w.last + 1, index})
	}
	w.live, w.last, w.begun = live, index, true
	return nil
}

// rotate finishes the live segment.
func (w *Writer) rotate() {
	if w.live == nil {
		return
	}
	live := w.live
	w.live = nil
	w.mu.Lock()
	w.size = 0
	w.mu.Unlock()
	if err := w.keep(live); err != nil {
		w.log.Warn("failed to compress an archive segment", "segment", live.name, "error", err)
	}
	w.last = live.segment.last() // entries that could not be written are a gap
}

// giveUp ends the live segment after a failed write. Until the next try only the newest state is kept. The
// next segment begins with it, and the entries before it are a gap.
func (w *Writer) giveUp(err error, batch []item) {
	w.log.Warn("failed to write the archive", "error", err, "retry", retryAfter)
	w.breakOff()
	w.mu.Lock()
	defer w.mu.Unlock()
	newest := item{}
	for _, i := range slices.Concat(batch, w.queue) {
		switch {
		case i.undoFrom == 0:
			newest = i
		case newest.Index >= i.undoFrom:
			newest = item{}
			fallthrough
		default:
			w.undoFrom = i.undoFrom
		}
	}
	if w.late.Index == 0 {
		w.late = newest
	}
	w.queue, w.load, w.size = nil, 0, 0
}

// breakOff ends the live segment as it is on the disk.
func (w *Writer) breakOff() {
	if w.live == nil {
		return
	}
	s := w.live.segment
	_ = w.live.f.Close()
	w.live, w.last = nil, s.last()
	w.file(&s)
}

func (w *Writer) nextPath() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.number++
	return filepath.Join(w.c.Dir, fmt.Sprintf("%012d.seg", w.number))
}

// keep finishes a segment and files it. After an error the segment is as it was before.
func (w *Writer) keep(o *output) error {
	s, err := o.finish(w.dec)
	w.file(s)
	return err
}

func (w *Writer) file(s *segment) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.done = append(w.done, s)
	inOrder(w.done)
}

// removeOld removes the oldest segments, by age and by size, and forgets the gaps before the others.
func (w *Writer) removeOld(now time.Time) {
	for _, s := range w.old(now) { // without the lock: Append must not wait for this
		if err := os.Remove(s.path); err != nil {
			w.log.Warn("failed to remove an old archive segment", "segment", s.name, "error", err)
		}
	}
}

func (w *Writer) old(now time.Time) []*segment {
	w.mu.Lock()
	defer w.mu.Unlock()
	total, n, old := w.bytes(), 0, w.tooOld(now.UnixMilli())
	for ; n < len(w.done) && (n < old || w.c.MaxBytes > 0 && total > w.c.MaxBytes); n++ {
		total -= w.done[n].end.at
	}
	list := w.done[:n]
	w.done = w.done[n:]
	if n > 0 {
		w.holes = slices.DeleteFunc(w.holes, func(h hole) bool { return len(w.done) == 0 || h.To <= w.done[0].base })
	}
	return list
}

func (w *Writer) bytes() int64 {
	total := w.size
	for _, s := range w.done {
		total += s.end.at
	}
	return total
}

// Stats returns the size of the archive, and the number of gaps seen since New.
func (w *Writer) Stats() (bytes int64, gaps int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.bytes(), w.gaps
}
