package archive

import (
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/quorate/quorate/fsm"
)

// Finding is a place where a history is not what was written.
type Finding struct {
	Segment string
	Entry   uint64 // the first one that is affected
	Byte    int64  // where its block begins in the segment
	Reason  string // checksum differs
}

func (f Finding) String() string {
	return fmt.Sprintf("%s: entry %d at byte %d: %s", f.Segment, f.Entry, f.Byte, f.Reason)
}

// Verdict is what Verify has found in one copy.
type Verdict struct {
	Info
	Agree    int       // entries with a correct checksum and, if it could be checked, a correct state hash
	Unproved []Gap     // entries whose state hash could not be checked, because an entry before them is missing
	Findings []Finding // in the order of the history
	Later    []Gap     // entries behind the end that other copies have, and that this one need not have
}

// Verify checks each copy: every checksum, and every state hash, by applying the entries to the state that
// each segment begins with.
func (r *Reader) Verify() ([]Verdict, error) {
	var list []Verdict
	for _, c := range r.copies {
		v := verifier{r: r, Verdict: Verdict{Info: describe(c.segments)}}
		v.Entries = 0
		for _, s := range c.segments {
			if err := v.segment(s); err != nil {
				return nil, err
			}
		}
		list = append(list, v.Verdict)
	}
	return list, nil
}

// verifier goes through one copy.
type verifier struct {
	Verdict
	r     *Reader
	state *fsm.State // after last; nil if it cannot be made
	last  uint64
}

func (v *verifier) segment(s *segment) error {
	f, in, err := s.open()
	if err != nil {
		return err
	}
	defer f.Close()
	note := func(entry uint64, at int64, err error) {
		if d := (*damage)(nil); errors.As(err, &d) {
			err = d.err
		}
		v.Findings = append(v.Findings, Finding{s.name, entry, at, err.Error()})
	}
	_, begin, err := readTitle(in, in.Size())
	if err != nil {
		note(s.base, 0, err)
	}
	if s.base != v.last {
		v.state = nil // a gap, or the first segment
	}
	for k, err := range blocks(in, in.Size(), begin) {
		d := (*damage)(nil)
		switch {
		case errors.Is(err, errTorn):
			return nil // the writer is writing it, or will cut it off
		case errors.As(err, &d):
			note(max(d.after, s.base)+1, d.at, err)
			continue
		case err != nil:
			return s.named(err)
		case k.kind == kindState:
			v.begins(in, &k, note)
			continue
		}
		v.Entries += k.entries
		list, err := k.records(in, v.r.z)
		if err != nil {
			note(k.first+uint64(len(list)), k.at, err)
		}
		for i := range list {
			v.entry(&list[i], k.at, note)
		}
	}
	return nil
}

// begins compares the state that a segment begins with to the one that the entries before it made.
func (v *verifier) begins(in io.ReaderAt, k *block, note func(uint64, int64, error)) {
	state, _, err := k.state(in, v.r.z)
	switch {
	case err != nil:
		note(k.last, k.at, err)
		return // the state that the entries before it made may serve instead
	case v.state != nil && v.state.Hash() != state.Hash():
		note(k.last, k.at, errState)
	}
	v.state, v.last = state, k.last
}

var errState = errors.New("state hash mismatch")

func (v *verifier) entry(r *Record, at int64, note func(uint64, int64, error)) {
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
	if v.state = next; err != nil {
		note(r.Index, at, err)
		v.state = nil
		return
	}
	v.Agree++
}

// Difference is an index at which two copies hold different histories.
type Difference struct {
	Index uint64
	Hash  map[string]fsm.Hash // by replica
}

// Compare returns how many indexes several copies have, and at which of them their states differ. Of
// consecutive ones it returns the first.
func (r *Reader) Compare() (common int, differ []Difference) {
	var heads []*head
	for _, c := range r.copies {
		next, stop := iter.Pull2(c.records(r.z, 0, ^uint64(0)))
		defer stop()
		h := &head{next: next}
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
		same, first, having := true, fsm.Hash{}, 0
		for i, h := range heads {
			if h.index() != index {
				continue
			}
			if having++; having == 1 {
				first = h.record.Hash
			}
			same = same && h.record.Hash == first
			hashes[r.copies[i].name()] = h.record.Hash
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
