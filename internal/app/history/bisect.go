package history

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/raftnode/archive"
)

// Found identifies the log entry that made a condition true.
type Found struct {
	Index uint64       `json:"index"`
	Time  time.Time    `json:"time"`
	Event *admin.Event `json:"event"` // null if the condition was true from the start
	Steps int          `json:"steps"` // number of states evaluated
	// Until is a later index at which the condition was false again, or 0 if none was seen. If it
	// is set, the condition is not monotonic and may also have been true before Index.
	Until uint64 `json:"until"`
	// Missing is set if the history has a gap. In that case only the entries after the gap were
	// searched.
	Missing *archive.Gap `json:"missing,omitempty"`
}

func (t *Found) String() string {
	line := fmt.Sprintf("first true at %d, %s", t.Index, t.Time.Format("15:04:05 MST"))
	if e := t.Event; e != nil {
		line += ": " + strings.Join(textfmt.NonEmpty(e.Op, e.Route, e.Context, e.Detail), " ")
	} else {
		line = fmt.Sprintf("already true at the start of the range, at %d", t.Index)
	}
	line += fmt.Sprintf(" (%s)", textfmt.Plural(t.Steps, "step", "steps"))
	if t.Until != 0 {
		line += fmt.Sprintf("\nthe condition is false again at index %d, so this may not be the first time that it was true", t.Until)
	}
	if t.Missing != nil {
		line += fmt.Sprintf("\nentries %d to %d are missing: the search started after the gap", t.Missing.From, t.Missing.To)
	}
	return line
}

// Bisect finds the entry between the indexes first and last that made a condition true.
//
// In a long history it first samples nine evenly spaced states. If the condition is true in one of
// them, it runs a binary search between that sample and the previous one. Otherwise it replays
// every entry, because the condition may have been true only briefly.
//
// If entries are missing, the search starts after the last gap.
func Bisect(ctx context.Context, a *archive.Reader, holds Condition, first, last uint64) (*Found, error) {
	begin, gap := a.BehindGap(first, last)
	b := bisection{a: a, holds: holds, from: begin, to: last}
	found, err := b.run(ctx)
	if begin == first {
		return found, err
	}
	if err != nil {
		return nil, fmt.Errorf("%w; entries %d to %d are missing", err, gap.From, gap.To)
	}
	found.Missing = &gap
	return found, nil
}

// bisection is the state of one search.
type bisection struct {
	a        *archive.Reader
	holds    Condition
	from, to uint64
	steps    int // number of states evaluated
}

// linearScanLimit is the largest number of entries that is scanned instead of bisected. Replaying
// that many entries can be as fast as reconstructing a single state for a bisection step.
const linearScanLimit = 1 << 14

func (b *bisection) run(ctx context.Context) (*Found, error) {
	if b.to-b.from <= linearScanLimit {
		return b.scan(ctx)
	}
	const parts = 8
	var no, yes, until uint64
	for i := range uint64(parts + 1) {
		at := b.from + (b.to-b.from)*i/parts
		ok, err := b.holdsAt(ctx, at)
		switch {
		case err != nil:
			return nil, err
		case ok && yes == 0:
			yes = at
		case !ok && yes == 0:
			no = at
		case !ok && until == 0:
			until = at
		}
	}
	if yes == 0 {
		return b.scan(ctx)
	}
	for no != 0 && yes-no > 1 {
		middle := no + (yes-no)/2
		ok, err := b.holdsAt(ctx, middle)
		if err != nil {
			return nil, err
		}
		if ok {
			yes = middle
		} else {
			no = middle
		}
	}
	t, err := b.findCause(yes, no == 0)
	if err == nil {
		t.Until = until
	}
	return t, err
}

func (b *bisection) holdsAt(ctx context.Context, index uint64) (bool, error) {
	s, _, err := b.a.StateAt(index)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return false, err
	}
	b.steps++
	return b.holds.Holds(s)
}

// scan replays the entries in order until the condition is true.
func (b *bisection) scan(ctx context.Context) (*Found, error) {
	s, _, err := b.a.StateAt(b.from)
	if err != nil {
		return nil, err
	}
	seen, replay := newStateCounts(s), fsm.NewReplay(s)
	b.steps++
	if ok, err := b.holds.evaluate(seen); err != nil {
		return nil, err
	} else if ok {
		return b.findCause(b.from, true)
	}
	for rec, err := range b.a.Records(b.from+1, b.to) {
		if err == nil {
			err = ctx.Err()
		}
		if err == nil {
			err = seen.applyEntry(replay, rec.Entry)
		}
		if err != nil {
			return nil, err
		}
		b.steps++
		ok, err := b.holds.evaluate(seen)
		if err != nil {
			return nil, err
		}
		if ok {
			return b.findCause(rec.Index, false)
		}
	}
	return nil, fmt.Errorf("never true from %d to %d", b.from, b.to)
}

// findCause finds the command in the entry at index that made the condition true.
func (b *bisection) findCause(index uint64, already bool) (*Found, error) {
	s, rec, err := b.a.StateAt(index)
	if err != nil {
		return nil, err
	}
	t := &Found{Index: rec.Index, Time: time.UnixMilli(s.Time()).UTC(), Steps: b.steps}
	if already {
		return t, nil
	}
	before, _, err := b.a.StateAt(rec.Previous)
	if err != nil {
		return nil, err
	}
	all := Events(&rec, 0)
	seen, replay := newStateCounts(before), fsm.NewReplay(before)
	for i := range rec.Entry.Commands {
		one := rec.Entry
		one.Commands = one.Commands[i : i+1]
		if err := seen.applyEntry(replay, one); err != nil {
			return nil, err
		}
		if ok, err := b.holds.evaluate(seen); err != nil {
			return nil, err
		} else if ok {
			part := rec
			part.Entry.Commands, part.Results = rec.Entry.Commands[:i+1], rec.Results[:i+1]
			all = Events(&part, 0)
			break
		}
	}
	if len(all) > 0 {
		t.Event = &all[len(all)-1]
	}
	return t, nil
}
