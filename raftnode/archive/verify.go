package archive

import (
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/quorate/quorate/fsm"
)

// A Finding describes corruption in an archive.
type Finding struct {
	Segment string
	Entry   uint64 // index of the first affected entry
	Byte    int64  // offset of its block in the segment
	Reason  string // for example "checksum mismatch"
}

func (f Finding) String() string {
	return fmt.Sprintf("%s: entry %d at byte %d: %s", f.Segment, f.Entry, f.Byte, f.Reason)
}

// A Verdict is the result of verifying one archive.
type Verdict struct {
	Info
	Agree    int       // number of entries with a correct checksum and no state hash mismatch
	Unproved []Gap     // entries whose state hash could not be checked, because an entry before them is missing
	Findings []Finding // in log order
	Later    []Gap     // newer entries that only other archives have; too recent to count as a gap
}

// Verify checks every checksum and every state hash in each archive. It recomputes the hashes by
// replaying each segment from its snapshot.
func (r *Reader) Verify() ([]Verdict, error) {
	var list []Verdict
	for _, c := range r.copies {
		v := verifier{r: r, Info: describeSegments(c.segments)}
		v.Entries = 0
		for _, s := range c.segments {
			if err := v.verifySegment(s); err != nil {
				return nil, err
			}
		}
		list = append(list, v.Verdict)
	}
	return list, nil
}

// A verifier verifies one archive.
type verifier struct {
	Verdict
	r     *Reader
	state *fsm.State // the state at index v.last; nil if it cannot be rebuilt
	last  uint64
}

func (v *verifier) verifySegment(s *segment) error {
	f, in, err := s.open()
	if err != nil {
		return err
	}
	defer f.Close()
	note := func(entry uint64, at int64, err error) {
		if d := (*corruptionError)(nil); errors.As(err, &d) {
			err = d.err
		}
		v.Findings = append(v.Findings, Finding{s.name, entry, at, err.Error()})
	}
	_, begin, err := readTitle(in, in.Size())
	if err != nil {
		note(s.base, 0, err)
	}
	if s.base != v.last {
		v.state = nil // no earlier state to continue from: this is the first segment, or it follows a gap
	}
	for k, err := range scanBlocks(in, in.Size(), begin) {
		d := (*corruptionError)(nil)
		switch {
		case errors.Is(err, errTorn):
			return nil // an incomplete last block is not corruption: the writer will finish or truncate it
		case errors.As(err, &d):
			note(max(d.after, s.base)+1, d.at, err)
			continue
		case err != nil:
			return s.wrapErr(err)
		case k.kind == kindState:
			v.verifyBaseState(in, &k, note)
			continue
		}
		v.Entries += k.entries
		list, err := k.readRecords(in, v.r.z)
		if err != nil {
			note(k.first+uint64(len(list)), k.at, err)
		}
		for i := range list {
			v.verifyEntry(&list[i], k.at, note)
		}
	}
	return nil
}

// verifyBaseState compares a segment's snapshot with the state replayed from the preceding entries.
func (v *verifier) verifyBaseState(in io.ReaderAt, k *block, note func(uint64, int64, error)) {
	state, _, err := k.readState(in, v.r.z)
	switch {
	case err != nil:
		note(k.last, k.at, err)
		return // continue with the replayed state, if there is one
	case v.state != nil && v.state.Hash() != state.Hash():
		note(k.last, k.at, errState)
	}
	v.state, v.last = state, k.last
}

var errState = errors.New("state hash mismatch")

func (v *verifier) verifyEntry(r *Record, at int64, note func(uint64, int64, error)) {
	if r.Previous != v.last {
		v.state = nil
	}
	v.last = r.Index
	if v.state == nil {
		v.Agree++
		if n := len(v.Unproved); n > 0 && v.Unproved[n-1].To == r.Previous {
			v.Unproved[n-1].To = r.Index
		} else {
			v.Unproved = append(v.Unproved, Gap{r.Index, r.Index})
		}
		return
	}
	next, _, err := fsm.Apply(v.state, r.Entry)
	if err == nil && next.Hash() != r.Hash {
		err = errState
	}
	v.state = next
	if err != nil {
		note(r.Index, at, err)
		v.state = nil
		return
	}
	v.Agree++
}

// A Difference is an index at which the archives have different state hashes.
type Difference struct {
	Index uint64
	Hash  map[string]fsm.Hash // state hash by replica name
}

// Compare returns the number of indexes present in more than one archive, and the indexes at which
// the state hashes differ. A run of consecutive differences is reported once, at its first index.
func (r *Reader) Compare() (common int, differ []Difference) {
	var heads []*cursor
	for _, c := range r.copies {
		next, stop := iter.Pull2(c.readRecords(r.z, 0, ^uint64(0)))
		defer stop()
		h := &cursor{next: next}
		h.advance()
		heads = append(heads, h)
	}
	agreed := true
	for {
		index := ^uint64(0)
		for _, h := range heads {
			index = min(index, h.index())
		}
		if index == ^uint64(0) {
			return common, differ
		}
		hashes := make(map[string]fsm.Hash, len(heads))
		same := true
		var first fsm.Hash
		having := 0
		for i, h := range heads {
			if h.index() != index {
				continue
			}
			having++
			if having == 1 {
				first = h.record.Hash
			}
			same = same && h.record.Hash == first
			hashes[r.copies[i].replicaName()] = h.record.Hash
			h.advance()
		}
		if having > 1 {
			common++
		}
		if !same && agreed {
			differ = append(differ, Difference{index, hashes})
		}
		agreed = same
	}
}
