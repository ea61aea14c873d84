package archive

import (
	"cmp"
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

// Config configures a Writer. The zero value of an optional field selects its default.
type Config struct {
	Dir      string        // created when the first entry is written; required
	Replica  string        // replica name, for display
	MaxAge   time.Duration // older segments are deleted; default: no limit
	MaxBytes int64         // the oldest segments are deleted above this size; default: no limit
	Log      *slog.Logger  // default: discard

	// Missing returns entries in the range (after, to], in order. The Writer calls it to backfill
	// entries that it lost, for example to a full disk or a full queue. Results and Hash may be
	// omitted. If Missing returns nothing, the Writer retries later. If it is nil, gaps are never
	// filled.
	Missing func(ctx context.Context, after, to uint64) ([]Record, error)

	// Earlier returns the result of PackSnapshot for another replica's archive, or nothing. With it
	// and Missing, the Writer fetches the entries before its first one, within the retention limits.
	// If Earlier is nil, nothing is fetched.
	Earlier func(ctx context.Context, before uint64) ([]byte, error)
}

// queueCommands limits the queue to a few seconds' worth of commands at peak rate.
const queueCommands = 1 << 16

// retryAfter is the delay after a failed write. It is long because a full disk rarely recovers
// quickly.
const retryAfter = 5 * time.Second

// A Writer appends to an archive. An archive must have only one Writer.
type Writer struct {
	cfg Config
	log *slog.Logger
	dec *zstd.Decoder

	mu             sync.Mutex // guards the fields below; never held during I/O
	queue          []queuedRecord
	queuedCommands int          // number of commands in queue
	overflow       queuedRecord // newest record that could not be queued or written; Index is 0 if none
	number         int          // sequence number in the newest segment's file name
	done           []*segment   // finished segments, in log order
	size           int64        // size of the live segment
	holes          []pendingGap // gaps between segments
	gaps           int          // number of gaps detected since New
	undone         []Undone     // rolled-back ranges
	undoFrom       uint64       // first index of a pending rollback; 0 if none
	ended          bool         // further input is ignored; see Undo

	wake   chan struct{} // signals that the queue is not empty
	refill chan struct{} // signals a new gap

	started chan struct{} // signals that the archive has a segment
	calls   chan func()   // functions for Run to call; see callInRun

	// Accessed only by Run.
	live  *segmentWriter // nil if the next entry starts a new segment
	last  uint64         // index of the last archived entry or snapshot
	begun bool           // whether anything has been archived

	redactor fsm.ArchiveRedactor // accessed only by Run
}

// A queuedRecord is an element of the write queue: a record, a snapshot, or a rollback request.
type queuedRecord struct {
	Record
	before, after *fsm.State // states before and after the record; for a snapshot, the first is nil
	undoFrom      uint64     // nonzero for a rollback request from Undo
	applied       bool       // whether the rolled-back entries had been applied; see Undo
}

// New returns a Writer. It performs no I/O until Run is called.
func New(c Config) *Writer {
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	if c.Missing == nil {
		c.Missing = func(context.Context, uint64, uint64) ([]Record, error) { return nil, nil }
	}
	return &Writer{
		cfg: c, log: c.Log, dec: newDecoder(),
		wake: make(chan struct{}, 1), refill: make(chan struct{}, 1), started: make(chan struct{}, 1), calls: make(chan func()),
	}
}

// loadExisting scans the existing archive. That can take seconds on a slow disk, so Run calls it
// rather than New.
func (w *Writer) loadExisting() {
	half, err := globIn(w.cfg.Dir, "*.seg.new")
	for _, path := range half {
		err = errors.Join(err, os.Remove(path))
	}
	names, wrong := globIn(w.cfg.Dir, "*.seg")
	done, unread := scanSegments(w.cfg.Dir, nil, w.setAside)
	if err = errors.Join(err, wrong, unread); err != nil {
		w.log.Warn("failed to read the archive", "error", err)
	}
	for i, s := range done {
		if i > 0 && s.base > w.last {
			w.recordGap(Gap{w.last + 1, s.base})
		}
		w.last = max(w.last, s.lastIndex())
	}
	w.begun = len(done) > 0
	if w.begun {
		w.signalStarted()
		if w.live = w.resumeSegment(done[len(done)-1]); w.live != nil {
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

// setAside renames an unreadable segment to exclude it from the history, because it must not
// prevent the replica from starting. Its entries become a gap that other replicas can fill.
func (w *Writer) setAside(s *segment, why error) {
	aside := s.path + ".aside"
	w.log.Error("archive segment moved aside", "file", aside, "error", errors.Join(why, os.Rename(s.path, aside)))
}

// resumeSegment reopens the newest segment, discarding an incomplete block left by a crash. It
// returns nil if the segment is full or cannot be opened.
func (w *Writer) resumeSegment(newest *segment) *segmentWriter {
	if newest.commands >= segmentCommands || newest.end.at >= segmentBytes {
		return nil
	}
	if torn := newest.file.Size() - newest.end.at; torn > 0 {
		w.log.Warn("archive truncated to its last complete entry", "segment", newest.name, "entry", newest.lastIndex(), "bytes", torn)
	}
	live, err := reopenSegment(newest)
	if err != nil {
		w.log.Warn("archive continues in a new segment", "error", err)
		return nil
	}
	return live
}

// Append queues an applied entry together with the states before and after it. It never blocks. If
// the queue is full, the entry is dropped and becomes a gap.
func (w *Writer) Append(r Record, before, after *fsm.State) {
	w.enqueue(queuedRecord{Record: r, before: before, after: after})
}

// Jump queues a state that was restored from a snapshot.
func (w *Writer) Jump(index, term uint64, state *fsm.State) {
	w.enqueue(queuedRecord{Index: index, Term: term, after: state})
}

func (w *Writer) enqueue(i queuedRecord) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended {
		return
	}
	w.ended = i.applied
	if i.undoFrom != 0 && w.overflow.Index >= i.undoFrom {
		w.overflow = queuedRecord{}
	}
	if i.undoFrom == 0 && (w.queuedCommands >= queueCommands || w.overflow.Index != 0) {
		w.overflow = i
		return
	}
	w.queue = append(w.queue, i)
	w.queuedCommands += i.commandCount()
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// Run writes queued records until ctx is done, and then drains the queue.
func (w *Writer) Run(ctx context.Context) error {
	w.loadExisting()
	var refilling sync.WaitGroup
	refilling.Go(func() { w.runBackfill(ctx) })
	if w.cfg.Earlier != nil {
		refilling.Go(func() { w.runEarlier(ctx) })
	}
	defer refilling.Wait()
	retry := time.NewTicker(retryAfter)
	defer retry.Stop()
	var spare []queuedRecord
	for {
		select {
		case <-w.wake:
			spare = w.drainQueue(spare)
		case call := <-w.calls:
			call()
		case <-retry.C:
			spare = w.drainQueue(spare)
			w.removeOld(time.Now())
			w.findUndone()
		case <-ctx.Done():
			w.drainQueue(spare)
			return w.close()
		}
	}
}

// Sync makes the queued records durable. It returns the index up to which the archive needs no more
// entries from Config.Missing. Run must be running.
func (w *Writer) Sync(ctx context.Context) (complete uint64, err error) {
	w.callInRun(ctx, func() {
		w.drainQueue(nil)
		if w.live != nil {
			err = w.live.f.Sync()
			complete = w.last
		}
	})
	gaps, _ := w.Gaps()
	for _, g := range gaps {
		complete = min(complete, g.From-1)
	}
	return complete, errors.Join(err, ctx.Err())
}

func (w *Writer) close() error {
	if w.live == nil {
		return nil
	}
	return errors.Join(w.live.f.Sync(), w.live.f.Close())
}

// drainQueue writes the queued records. The spare slice becomes the new queue, and the old queue is
// returned for reuse.
func (w *Writer) drainQueue(spare []queuedRecord) []queuedRecord {
	w.mu.Lock()
	batch, late := w.queue, w.overflow
	w.queue = spare[:0]
	w.queuedCommands = 0
	w.overflow = queuedRecord{}
	w.mu.Unlock()
	if late.Index != 0 {
		// Records were dropped. Write the newest state as a snapshot, which ends the gap.
		batch = append(batch, queuedRecord{Index: late.Index, Term: late.Term, after: late.after})
	}
	if err := w.writeBatch(batch); err != nil {
		w.handleWriteError(err, batch)
	}
	clear(batch)
	return batch
}

func (w *Writer) writeBatch(batch []queuedRecord) error {
	if err := w.applyPendingUndo(); err != nil { // retry a rollback that failed earlier
		return err
	}
	for i := range batch {
		it := &batch[i]
		if it.undoFrom != 0 {
			w.undoFrom = it.undoFrom
			if err := w.applyPendingUndo(); err != nil {
				return err
			}
			continue
		}
		if it.Index <= w.last {
			continue // already archived: Raft reapplies its log after every restart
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

func (w *Writer) writeOne(it *queuedRecord) error {
	if it.before == nil {
		return w.startSegment(it.Index, it.Term, it.after)
	}
	if w.live == nil || w.live.lastIndex() != it.Previous || w.endsBefore(w.live, &it.Record) {
		if err := w.startSegment(it.Previous, 0, it.before); err != nil {
			return err
		}
	}
	it.Entry = it.Entry.Archived(it.before)
	it.Hash = w.redactor.Redact(it.after, it.after.Schema()).Hash()
	return w.live.addRecord(&it.Record)
}

// startSegment finishes the live segment and starts a new one with a snapshot of state.
func (w *Writer) startSegment(index, term uint64, state *fsm.State) error {
	w.finishLive()
	if err := os.MkdirAll(w.cfg.Dir, 0o700); err != nil {
		return err
	}
	live, err := createSegment(w.nextPath(), w.cfg.Replica, index, term, w.redactor.Redact(state, state.Schema()))
	if err != nil {
		return err
	}
	if w.begun && index > w.last {
		w.recordGap(Gap{w.last + 1, index})
	}
	w.live = live
	w.last = index
	w.begun = true
	w.signalStarted()
	return nil
}

func (w *Writer) signalStarted() {
	select {
	case w.started <- struct{}{}:
	default:
	}
}

// endsBefore reports whether next must start a new segment after o. A long idle period ends a
// segment, because retention deletes only whole segments.
func (w *Writer) endsBefore(o *segmentWriter, next *Record) bool {
	return o.isFull(next) || (w.cfg.MaxAge > 0 && o.timeDelta(next) > w.maxIdleAge())
}

// finishLive finishes the live segment, if there is one.
func (w *Writer) finishLive() {
	if w.live == nil {
		return
	}
	live := w.live
	w.live = nil
	w.mu.Lock()
	w.size = 0
	w.mu.Unlock()
	if err := w.finishSegment(live); err != nil {
		w.log.Warn("failed to compress an archive segment", "segment", live.name, "error", err)
	}
	w.last = live.segment.lastIndex() // entries that could not be written are a gap
}

// handleWriteError abandons the live segment after a failed write. Until the next attempt, only the
// newest state is retained. The next segment starts with that state, and the entries before it
// become a gap.
func (w *Writer) handleWriteError(err error, batch []queuedRecord) {
	w.log.Warn("failed to write the archive", "error", err, "retry", retryAfter)
	w.abandonLive()
	w.mu.Lock()
	defer w.mu.Unlock()
	newest := queuedRecord{}
	for _, i := range slices.Concat(batch, w.queue) {
		switch {
		case i.undoFrom == 0:
			newest = i
		case newest.Index >= i.undoFrom:
			newest = queuedRecord{}
			fallthrough
		default:
			w.undoFrom = i.undoFrom
		}
	}
	if w.overflow.Index == 0 {
		w.overflow = newest
	}
	w.queue = nil
	w.queuedCommands = 0
	w.size = 0
}

// abandonLive closes the live segment without flushing it.
func (w *Writer) abandonLive() {
	if w.live == nil {
		return
	}
	s := w.live.segment
	_ = w.live.f.Close()
	w.live, w.last = nil, s.lastIndex()
	w.addFinished(s)
}

func (w *Writer) nextPath() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.number++
	return filepath.Join(w.cfg.Dir, fmt.Sprintf("%012d.seg", w.number))
}

// finishSegment finishes o and adds it to the finished segments. After an error, the segment is
// added in its original form.
func (w *Writer) finishSegment(o *segmentWriter) error {
	s, err := o.finish(w.dec)
	w.addFinished(s)
	return err
}

func (w *Writer) addFinished(s *segment) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.done = append(w.done, s)
	sortSegments(w.done)
}

// removeOld deletes the segments that exceed the age or size limit, and discards the gaps that
// precede the remaining ones.
func (w *Writer) removeOld(now time.Time) {
	expired := w.takeExpired(now)
	if len(expired) > 0 {
		_ = w.markTrimmed() // without the mark, wouldRetain still enforces the limits
	}
	for _, s := range expired { // delete without the lock, so that Append does not block
		if err := os.Remove(s.path); err != nil {
			w.log.Warn("failed to remove an old archive segment", "segment", s.name, "error", err)
		}
	}
}

func (w *Writer) takeExpired(now time.Time) []*segment {
	w.mu.Lock()
	defer w.mu.Unlock()
	total := w.totalBytes()
	old := w.countExpired(w.allSegments(), now.UnixMilli())
	n := 0
	for ; n < len(w.done); n++ {
		isTooLarge := w.cfg.MaxBytes > 0 && total > w.cfg.MaxBytes
		if n >= old && !isTooLarge {
			break
		}
		total -= w.done[n].end.at
	}
	list := w.done[:n]
	w.done = w.done[n:]
	if n > 0 {
		w.holes = slices.DeleteFunc(w.holes, func(h pendingGap) bool { return len(w.done) == 0 || h.To <= w.done[0].base })
	}
	return list
}

func (w *Writer) totalBytes() int64 {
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
	return w.totalBytes(), w.gaps
}
