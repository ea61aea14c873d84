package archive

import (
	"cmp"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/quorate/quorate/fsm"
)

// Most entries only update a worker's load factor. To skip them quickly, a search inspects the
// results stored with each entry and decodes only the entries that match.

// Refresh picks up data written since the archives were opened.
func (r *Reader) Refresh() error {
	for _, c := range r.copies {
		if err := c.refreshSegments(); err != nil {
			return err
		}
	}
	return nil
}

// Search yields the entries in the index range [from, to] that contain a rejected command, or an
// event that matches the wanted predicate. Corruption is yielded as an error.
func (r *Reader) Search(from, to uint64, wanted func(fsm.Event) bool) iter.Seq2[Record, error] {
	if len(r.copies) == 1 {
		return r.copies[0].searchRecords(r.z, max(from, 1)-1, to, wanted)
	}
	return func(yield func(Record, error) bool) {
		if to == 0 {
			return // Records would treat 0 as unbounded
		}
		for rec, err := range r.Records(from, to) {
			if (err != nil || rec.Did(wanted)) && !yield(rec, err) {
				return
			}
		}
	}
}

// Did reports whether r contains a rejected command, or an event that matches the wanted predicate.
func (r *Record) Did(wanted func(fsm.Event) bool) bool {
	return slices.ContainsFunc(r.Results, func(x fsm.Result) bool { return x.Mess != "" || slices.ContainsFunc(x.Events, wanted) })
}

// skipAndMatch skips one record and reports whether Search would yield it. The text argument is the
// whole block as a string; event fields are sliced from it to avoid allocations.
func (s *scanner) skipAndMatch(text string, wanted func(fsm.Event) bool) (found bool) {
	next := func() string {
		b := s.readBytes()
		end := len(text) - len(s.b)
		return text[end-len(b) : end]
	}
	s.readUvarint() // index
	s.readUvarint() // term
	s.readUvarint() // index - previous
	s.readBytes()   // entry
	results := s.readCount()
	for range results {
		s.readUvarint() // code
		found = len(s.readBytes()) > 0 || found
		events := s.readCount()
		for range events {
			e := fsm.Event{Op: next(), Route: fsm.JVMRoute(next()), Context: fsm.Path(next()), Alias: next(), Detail: next()}
			found = found || wanted(e)
		}
	}
	s.readN(len(fsm.Hash{}))
	return found
}

// A Piece is the result of SearchBack for one segment.
type Piece struct {
	After   uint64    // the piece covers the entries after this index
	Since   time.Time // timestamp of the first entry covered
	Records []Record  // the matching entries, in log order
}

// SearchBack is like Search, but proceeds backwards from the given index, in pieces of several
// thousand entries. An error means that part of the piece is corrupt.
func (r *Reader) SearchBack(to uint64, wanted func(fsm.Event) bool) iter.Seq2[Piece, error] {
	return func(yield func(Piece, error) bool) {
		for {
			s := r.newestBefore(to)
			if s == nil {
				return
			}
			p := Piece{After: s.base, Since: time.UnixMilli(s.from).UTC()}
			var damaged error
			for rec, err := range r.Search(s.base+1, to, wanted) {
				if err != nil {
					damaged = cmp.Or(damaged, err)
					continue
				}
				p.Records = append(p.Records, rec)
			}
			if !yield(p, damaged) {
				return
			}
			to = s.base
		}
	}
}

// newestBefore returns the newest non-empty segment that starts before index.
func (r *Reader) newestBefore(index uint64) (found *segment) {
	for _, c := range r.copies {
		for _, s := range c.segments {
			isNewest := found == nil || s.base > found.base
			if s.entries > 0 && s.base < index && isNewest {
				found = s
			}
		}
	}
	return found
}

// indexAt returns the index of the last entry at or before the given Unix time in milliseconds. The
// segment's first entry must not be later than that time.
func (s *segment) indexAt(z *zstd.Decoder, ms int64) (index uint64, err error) {
	f, in, err := s.open()
	if err != nil {
		return 0, err
	}
	defer f.Close()
	_, begin, err := readTitle(in, in.Size())
	if err != nil {
		return 0, s.wrapErr(err)
	}
	for k, err := range scanBlocks(in, in.Size(), begin) {
		switch {
		case errors.Is(err, errTorn):
			return index, nil
		case err != nil:
			return 0, s.wrapErr(err)
		case k.kind != kindEntries:
			continue
		case k.from > ms:
			return index, nil
		case k.to <= ms:
			index = k.last
			continue
		}
		list, err := k.readRecords(in, z)
		if err != nil {
			return 0, s.wrapErr(err)
		}
		for _, r := range list {
			if r.Entry.Time > ms {
				return index, nil
			}
			index = r.Index
		}
	}
	return index, nil
}
