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
)

// Reader reads the archives of one or more replicas as one history. It takes no lock and changes nothing,
// so the archives may be written to meanwhile. Only one goroutine may use it.
type Reader struct {
	copies []*replica
	z      *zstd.Decoder
}

// replica is one copy of the history.
type replica struct {
	dir      string     // "": in a bundle
	segments []*segment // in order
}

// ErrNone: there is no history at that place.
var ErrNone = errors.New("no archive")

// OpenReader opens the history at each place: a replica's archive or its data directory, a folder of
// archives, or a bundle.
func OpenReader(places ...string) (*Reader, error) {
	r := &Reader{z: newDecoder()}
	for _, place := range places {
		list, err := find(place)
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

// name returns the name of the replica that wrote this copy.
func (c *replica) name() string { return c.segments[len(c.segments)-1].replica }

func (c *replica) refresh() (err error) {
	if c.dir == "" {
		return nil
	}
	c.segments, err = segments(c.dir, c.segments, nil)
	return err
}

// Info is about one replica's copy of the history.
type Info struct {
	Replica     string
	First, Last uint64 // indexes; First is 0 if there is no entry
	From, To    time.Time
	Gaps        []Gap
	Entries     int
	Segments    int
	Bytes       int64
}

// Info describes each copy.
func (r *Reader) Info() []Info {
	var list []Info
	for _, c := range r.copies {
		list = append(list, describe(c.segments))
	}
	return list
}

func describe(segments []*segment) (i Info) {
	for _, s := range segments {
		if i.Segments == 0 {
			i.From = time.UnixMilli(s.from).UTC()
		} else if s.base > i.Last {
			i.Gaps = append(i.Gaps, Gap{i.Last + 1, s.base})
		}
		if i.First == 0 {
			i.First = s.first
		}
		i.Replica = s.replica
		i.Gaps = append(i.Gaps, s.holes...)
		i.Last, i.To = max(i.Last, s.last()), time.UnixMilli(s.to).UTC()
		i.Entries += s.entries
		i.Segments++
		i.Bytes += s.end.at
	}
	return i
}

// Records visits the entries from one index to another, both included. With to 0 it goes to the end. If
// one copy lacks an entry, it comes from another one. An entry that no copy has can be seen by the next
// one's Record.Previous. What is damaged in all copies comes as an error, and then the entries after it.
func (r *Reader) Records(from, to uint64) iter.Seq2[Record, error] {
	if to == 0 {
		to = ^uint64(0)
	}
	after := max(from, 1) - 1
	if len(r.copies) == 1 {
		return r.copies[0].records(r.z, after, to)
	}
	return r.merged(after, to)
}

// records visits the entries of one copy.
func (c *replica) records(z *zstd.Decoder, after, to uint64) iter.Seq2[Record, error] {
	return c.search(z, after, to, nil)
}

// search is records for those entries that wanted admits; nil admits all.
func (c *replica) search(z *zstd.Decoder, after, to uint64, wanted func(fsm.Event) bool) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for _, s := range c.segments {
			if s.last() <= after {
				continue
			}
			if s.base >= to {
				return
			}
			more := true
			err := s.search(z, after, to, wanted, func(r Record, err error) bool {
				if err == nil {
					after = r.Index
				}
				more = yield(r, err)
				return more
			})
			if errors.Is(err, fs.ErrNotExist) {
				err = nil // removed meanwhile as too old: the next entry shows the gap
			}
			if !more || err != nil && !yield(Record{}, err) {
				return
			}
		}
	}
}

// merged visits the entries of all copies, in order and each one once.
func (r *Reader) merged(after, to uint64) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		var heads []*head
		for _, c := range r.copies {
			next, stop := iter.Pull2(c.records(r.z, after, to))
			defer stop()
			h := &head{next: next}
			h.advance()
			heads = append(heads, h)
		}
		for {
			heads = slices.DeleteFunc(heads, func(h *head) bool { return h.ended && h.err == nil })
			if len(heads) == 0 {
				return
			}
			first := slices.MinFunc(heads, func(a, b *head) int { return cmp.Compare(a.index(), b.index()) })
			for _, h := range heads {
				// Damage only matters if no copy has the entry.
				if h.err != nil && (first.ended || first.record.Previous > after) && !yield(Record{}, h.err) {
					return
				}
				if h.err != nil && (first.ended || first.record.Previous > after || h.index() <= first.index()) {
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

// head is the next record of one copy.
type head struct {
	next   func() (Record, error, bool)
	record Record
	err    error // damage before it
	ended  bool
}

func (h *head) advance() {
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

func (h *head) index() uint64 {
	if h.ended {
		return ^uint64(0)
	}
	return h.record.Index
}

// StateAt returns the state at an index, and the last record at or below it. If the state came in a
// snapshot, the record has no commands. StateAt returns an error if the history begins later or has a gap
// there.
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
		return nil, Record{}, r.before(index)
	}
	slices.SortStableFunc(begin, func(a, b *segment) int { return cmp.Compare(b.base, a.base) })
	var wrong error
	for i, s := range begin {
		if s.base == index && i < len(begin)-1 && r.has(index) {
			continue // the segment before has the record, too
		}
		state, last, err := r.stateFrom(s, index)
		if err == nil {
			return state, last, r.known(last.Index, index)
		}
		wrong = cmp.Or(wrong, err)
	}
	return nil, Record{}, wrong
}

// has reports whether there is an entry at an index.
func (r *Reader) has(index uint64) bool {
	for rec, err := range r.Records(index, index) {
		return err == nil && rec.Index == index
	}
	return false
}

// known returns an error if entries after last, up to index, may be missing.
func (r *Reader) known(last, index uint64) error {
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

// stateFrom applies the entries after the state that s begins with, up to index.
func (r *Reader) stateFrom(s *segment, index uint64) (*fsm.State, Record, error) {
	state, term, err := s.state(r.z)
	if err != nil {
		return nil, Record{}, err
	}
	last := Record{Index: s.base, Term: term, Entry: fsm.Entry{Schema: state.Schema(), Time: state.Time()}, Hash: state.Hash()}
	replay := fsm.NewReplay(state)
	for next, err := range r.Records(s.base+1, index) {
		if err != nil {
			return nil, Record{}, err
		}
		if next.Index > index { // index 0, for which Records goes to the end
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

// TooEarlyError reports a moment before the start of the history.
type TooEarlyError struct {
	Asked    string
	Earliest string // an index or an RFC 3339 time
}

func (e *TooEarlyError) Error() string { return e.Asked + ": the history starts at " + e.Earliest }

// EarliestMoment returns Earliest, for packages that do not import this one.
func (e *TooEarlyError) EarliestMoment() string { return e.Earliest }

func (r *Reader) before(index uint64) error {
	first := ^uint64(0)
	for _, c := range r.copies {
		for _, s := range c.segments {
			first = min(first, s.base)
		}
	}
	return &TooEarlyError{fmt.Sprintf("index %d", index), fmt.Sprint(first)}
}

// beforeTime says that t is before the first entry.
func (r *Reader) beforeTime(t time.Time) error {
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

// IndexAt returns the index of the last entry that is not after t. Misdated says where dates are wrong.
func (r *Reader) IndexAt(t time.Time) (uint64, error) {
	ms := t.UnixMilli()
	var found *segment
	for _, c := range r.copies {
		for _, s := range c.segments {
			if s.entries > 0 && s.from <= ms && (found == nil || s.base > found.base) {
				found = s
			}
		}
	}
	if found == nil {
		return 0, r.beforeTime(t)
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

// followEvery is how often Follow looks for new entries.
const followEvery = 50 * time.Millisecond

// Follow visits the entries from an index on, and then new ones as they are written, until ctx ends.
func (r *Reader) Follow(ctx context.Context, from uint64) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		tick := time.NewTicker(followEvery)
		defer tick.Stop()
		for {
			for rec, err := range r.Records(from, 0) {
				if !yield(rec, err) {
					return
				}
				if err == nil {
					from = rec.Index + 1
				}
			}
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			for _, c := range r.copies {
				if err := c.refresh(); err != nil && !yield(Record{}, err) {
					return
				}
			}
		}
	}
}
