package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
)

// A Reader reads the archives of one or more replicas as a single history. It takes no locks and
// modifies nothing, so the archives can be written concurrently. A Reader is not safe for
// concurrent use.
type Reader struct {
	copies []*replicaArchive
	z      *zstd.Decoder
}

// A replicaArchive is one replica's copy of the history.
type replicaArchive struct {
	dir      string     // empty if the archive is in a bundle
	segments []*segment // in log order
}

// ErrNone means that no archive was found.
var ErrNone = errors.New("no archive")

// OpenReader opens the archives at the given paths. Each path is a replica's archive directory or
// data directory, a directory of archives, or a bundle.
func OpenReader(places ...string) (*Reader, error) {
	r := &Reader{z: newDecoder()}
	for _, place := range places {
		list, err := findArchives(place)
		if err != nil {
			return nil, fmt.Errorf("open history %s: %w", place, err)
		}
		r.copies = append(r.copies, list...)
	}
	if len(r.copies) == 0 {
		return nil, ErrNone
	}
	return r, nil
}

// replicaName returns the name of the replica that wrote the archive.
func (c *replicaArchive) replicaName() string { return c.segments[len(c.segments)-1].replica }

func (c *replicaArchive) refreshSegments() (err error) {
	if c.dir == "" {
		return nil
	}
	c.segments, err = scanSegments(c.dir, c.segments, nil)
	return err
}

// Info describes one replica's archive.
type Info struct {
	Replica     string
	First, Last uint64 // indexes of the first and last entry; First is 0 if there are no entries
	From, To    time.Time
	Gaps        []Gap
	Entries     int
	Segments    int
	Bytes       int64
}

// Info describes each archive.
func (r *Reader) Info() []Info {
	var list []Info
	for _, c := range r.copies {
		list = append(list, describeSegments(c.segments))
	}
	return list
}

func describeSegments(segments []*segment) (i Info) {
	for _, s := range segments {
		if i.Segments == 0 {
			i.From = time.UnixMilli(s.from).UTC()
		} else if s.base > i.Last {
			i.Gaps = append(i.Gaps, Gap{i.Last + 1, s.base})
		}
		i.First = cmp.Or(i.First, s.first)
		i.Replica = s.replica
		i.Gaps = append(i.Gaps, s.holes...)
		i.Last, i.To = max(i.Last, s.lastIndex()), time.UnixMilli(s.to).UTC()
		i.Entries += s.entries
		i.Segments++
		i.Bytes += s.end.at
	}
	return i
}

// Records yields the entries in the index range [from, to]. An upper bound of 0 means no limit. An
// entry that one archive lacks is taken from another. If all archives lack it, the caller can
// detect the gap from the next Record.Previous. Corruption that affects all archives is yielded as
// an error, followed by the remaining entries.
func (r *Reader) Records(from, to uint64) iter.Seq2[Record, error] {
	to = cmp.Or(to, ^uint64(0))
	after := max(from, 1) - 1
	if len(r.copies) == 1 {
		return r.copies[0].readRecords(r.z, after, to)
	}
	return r.mergeRecords(after, to)
}

// readRecords yields the entries of one archive in the range (after, to].
func (c *replicaArchive) readRecords(z *zstd.Decoder, after, to uint64) iter.Seq2[Record, error] {
	return c.searchRecords(z, after, to, nil)
}

// searchRecords is like readRecords, but yields only the entries that match the wanted predicate. A
// nil predicate matches all entries.
func (c *replicaArchive) searchRecords(z *zstd.Decoder, after, to uint64, wanted func(fsm.Event) bool) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for _, s := range c.segments {
			if s.lastIndex() <= after {
				continue
			}
			if s.base >= to {
				return
			}
			more := true
			err := s.searchRecords(z, after, to, wanted, func(r Record, err error) bool {
				if err == nil {
					after = r.Index
				}
				more = yield(r, err)
				return more
			})
			if errors.Is(err, fs.ErrNotExist) {
				err = nil // deleted by retention; the next entry reveals the gap
			}
			if !more || (err != nil && !yield(Record{}, err)) {
				return
			}
		}
	}
}

// mergeRecords yields the entries of all archives in order, without duplicates.
func (r *Reader) mergeRecords(after, to uint64) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		var heads []*cursor
		for _, c := range r.copies {
			next, stop := iter.Pull2(c.readRecords(r.z, after, to))
			defer stop()
			h := &cursor{next: next}
			h.advance()
			heads = append(heads, h)
		}
		for {
			heads = slices.DeleteFunc(heads, func(h *cursor) bool { return h.ended && h.err == nil })
			if len(heads) == 0 {
				return
			}
			first := slices.MinFunc(heads, func(a, b *cursor) int { return cmp.Compare(a.index(), b.index()) })
			for _, h := range heads {
				if h.err == nil {
					continue
				}
				// Report corruption only if no archive has the entry.
				isMissing := first.ended || first.record.Previous > after
				if isMissing {
					if !yield(Record{}, h.err) {
						return
					}
				}
				if isMissing || h.index() <= first.index() {
					h.err = nil
				}
			}
			if first.ended {
				return
			}
			after = first.record.Index
			if !yield(first.record, nil) {
				return
			}
			for _, h := range heads {
				if h.index() == after {
					h.advance()
				}
			}
		}
	}
}

// A cursor holds the next record of one archive during a merge.
type cursor struct {
	next   func() (Record, error, bool)
	record Record
	err    error // corruption found just before the current record
	ended  bool
}

func (h *cursor) advance() {
	for {
		r, err, ok := h.next()
		if ok && err != nil {
			h.err = cmp.Or(h.err, err)
			continue
		}
		h.record, h.ended = r, !ok
		return
	}
}

func (h *cursor) index() uint64 {
	if h.ended {
		return ^uint64(0)
	}
	return h.record.Index
}

// StateAt returns the state at index and the last record at or before index. If the state comes
// directly from a snapshot, the record has no commands. StateAt returns an error if index is before
// the start of the history or within a gap.
func (r *Reader) StateAt(index uint64) (*fsm.State, Record, error) {
	var begin []*segment
	for _, c := range r.copies {
		for _, s := range c.segments {
			if s.base <= index {
				begin = append(begin, s)
			}
		}
	}
	if len(begin) == 0 {
		return nil, Record{}, r.tooEarlyIndex(index)
	}
	slices.SortStableFunc(begin, func(a, b *segment) int { return cmp.Compare(b.base, a.base) })
	var wrong error
	for i, s := range begin {
		if s.base == index && i < len(begin)-1 && r.hasEntry(index) {
			continue // start from the previous segment instead, which also contains the record at this index
		}
		state, last, err := r.stateFrom(s, index)
		if err == nil {
			return state, last, r.checkNoGap(last.Index, index)
		}
		wrong = cmp.Or(wrong, err)
	}
	return nil, Record{}, wrong
}

// hasEntry reports whether there is an entry at index.
func (r *Reader) hasEntry(index uint64) bool {
	for rec, err := range r.Records(index, index) {
		return err == nil && rec.Index == index
	}
	return false
}

// checkNoGap returns an error if entries in the range (last, index] may be missing.
func (r *Reader) checkNoGap(last, index uint64) error {
	if last == index {
		return nil
	}
	until := uint64(0)
	for rec, err := range r.Records(last+1, 0) {
		if err == nil {
			until = rec.Previous
			break
		}
	}
	for _, c := range r.copies {
		if end := c.segments[len(c.segments)-1]; until == 0 && end.entries == 0 {
			until = end.base
		}
	}
	if until > last {
		return fmt.Errorf("index %d: entries %d to %d are missing", index, last+1, until)
	}
	return nil
}

// stateFrom loads the snapshot at the start of s and replays the entries up to index.
func (r *Reader) stateFrom(s *segment, index uint64) (*fsm.State, Record, error) {
	state, term, err := s.readState(r.z)
	if err != nil {
		return nil, Record{}, err
	}
	last := Record{Index: s.base, Term: term, Entry: fsm.Entry{Schema: state.Schema(), Time: state.Time()}, Hash: state.Hash()}
	replay := fsm.NewReplay(state)
	for next, err := range r.Records(s.base+1, index) {
		if err != nil {
			return nil, Record{}, err
		}
		if next.Index > index { // happens only for index 0, which Records treats as "no upper bound"
			break
		}
		if next.Previous != last.Index {
			return nil, Record{}, fmt.Errorf("entries %d to %d are missing", last.Index+1, next.Previous)
		}
		if err := replay.Apply(next.Entry); err != nil {
			return nil, Record{}, fmt.Errorf("entry %d: %w", next.Index, err)
		}
		last = next
	}
	if state, err = replay.State(); err != nil {
		return nil, Record{}, err
	}
	if state.Hash() != last.Hash {
		return nil, Record{}, fmt.Errorf("entry %d: the replayed state differs from the archived state", last.Index)
	}
	return state, last, nil
}

// A TooEarlyError reports an index or time before the start of the history.
type TooEarlyError struct {
	Asked    string
	Earliest string // an index or an RFC 3339 time
}

func (e *TooEarlyError) Error() string { return e.Asked + ": the history starts at " + e.Earliest }

// EarliestMoment returns e.Earliest, so that other packages can read it through an interface
// without importing this one.
func (e *TooEarlyError) EarliestMoment() string { return e.Earliest }

func (r *Reader) tooEarlyIndex(index uint64) error {
	first := ^uint64(0)
	for _, c := range r.copies {
		for _, s := range c.segments {
			first = min(first, s.base)
		}
	}
	return &TooEarlyError{fmt.Sprintf("index %d", index), fmt.Sprint(first)}
}

// tooEarlyTime returns the error for a time t that precedes the first entry.
func (r *Reader) tooEarlyTime(t time.Time) error {
	first := int64(math.MaxInt64)
	for _, c := range r.copies {
		for _, s := range c.segments {
			if s.entries > 0 {
				first = min(first, s.from)
			}
		}
	}
	if first == math.MaxInt64 {
		return errors.New("the history has no entries yet")
	}
	return &TooEarlyError{t.UTC().Format(time.RFC3339), time.UnixMilli(first).UTC().Format(time.RFC3339)}
}

// IndexAt returns the index of the last entry whose timestamp is not after t. See Misdated for
// unreliable timestamps.
func (r *Reader) IndexAt(t time.Time) (uint64, error) {
	ms := t.UnixMilli()
	var found *segment
	for _, c := range r.copies {
		for _, s := range c.segments {
			isNewest := found == nil || s.base > found.base
			if s.entries > 0 && s.from <= ms && isNewest {
				found = s
			}
		}
	}
	if found == nil {
		return 0, r.tooEarlyTime(t)
	}
	if len(r.copies) == 1 {
		return found.indexAt(r.z, ms)
	}
	index := uint64(0)
	for rec, err := range r.Records(found.base+1, 0) {
		if err != nil {
			return 0, err
		}
		if rec.Entry.Time > ms {
			break
		}
		index = rec.Index
	}
	return index, nil
}

// followInterval is how often Follow polls for new entries.
const followInterval = 50 * time.Millisecond

// Follow yields the entries starting at the given index, and then new entries as they are written,
// until ctx is done.
func (r *Reader) Follow(ctx context.Context, from uint64) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for {
			for rec, err := range r.Records(from, 0) {
				if !yield(rec, err) {
					return
				}
				if err == nil {
					from = rec.Index + 1
				}
			}
			if syncutil.Sleep(ctx, followInterval) != nil {
				return
			}
			for _, c := range r.copies {
				if err := c.refreshSegments(); err != nil && !yield(Record{}, err) {
					return
				}
			}
		}
	}
}
