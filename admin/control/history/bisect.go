package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode/archive"
)

// Found identifies the log entry or the observation that made a condition true.
type Found struct {
	Index uint64     `json:"index"`
	Time  time.Time  `json:"time"`
	Event *api.Event `json:"event"` // null if the condition was true from the start
	Steps int        `json:"steps"` // number of states evaluated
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
		line += ": " + strings.Join(textfmt.NonEmpty(e.Op, e.Route, e.Context, e.Code, e.Detail), " ")
		if e.Position < 0 {
			line += ", seen by " + e.Replica
		}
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

// A Search describes what Bisect looks for.
type Search struct {
	Condition   Condition
	First, Last uint64 // the range of log entries
	// Since and Until limit the observations. If zero, they start with the first entry, and have no end.
	Since, Until time.Time
	// NeedsChange skips a start at which the condition is already true, unless it never becomes true again.
	NeedsChange bool
}

// Bisect finds the log entry or the observation that made a condition true.
//
// In a long history it replays the start, and then samples nine evenly spaced states. If the condition has
// become true in one of them, it runs a binary search between that sample and the previous one. Otherwise it replays
// every entry and observation, because the condition may have been true only briefly.
//
// If entries are missing, the search starts after the last gap.
func Bisect(ctx context.Context, a *archive.Reader, observations *observation.Reader, s Search) (*Found, error) {
	first := s.First
	var gap archive.Gap
	s.First, gap = a.BehindGap(s.First, s.Last)
	b := bisection{Search: s, a: a, observations: observations}
	found, err := b.run(ctx)
	if s.First == first {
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
	Search
	a            *archive.Reader
	observations *observation.Reader
	steps        int // number of states evaluated
}

// linearScanLimit is the largest number of entries that is scanned instead of bisected. Replaying
// that many entries can be as fast as reconstructing a single state for a bisection step.
const linearScanLimit = 1 << 14

func (b *bisection) run(ctx context.Context) (*Found, error) {
	if b.Last-b.First <= linearScanLimit {
		return b.scan(ctx)
	}
	if found, err := b.scanUntil(ctx, b.First+linearScanLimit); found != nil || err != nil {
		return found, err
	}
	const parts = 8
	var no, yes, until uint64
	for i := range uint64(parts + 1) {
		at := b.First + (b.Last-b.First)*i/parts
		ok, err := b.holdsAt(ctx, at)
		switch {
		case err != nil:
			return nil, err
		case ok && no == 0 && !b.NeedsChange:
			return b.scan(ctx)
		case ok && no != 0 && yes == 0:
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
	for yes-no > 1 {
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
	b.First, b.Last = no, yes // an observation between the two entries can be the cause
	t, err := b.scan(ctx)
	if err == nil {
		t.Until = until
	}
	return t, err
}

// countsAt returns the state at an index with the observations of its time, or of b.Since if that is later.
func (b *bisection) countsAt(index uint64) (*stateCounts, time.Time, error) {
	s, _, err := b.a.StateAt(index)
	if err != nil {
		return nil, time.Time{}, err
	}
	counts, instant := newStateCounts(s), time.UnixMilli(s.Time())
	if b.Since.After(instant) {
		instant = b.Since
	}
	counts.observe(b.observations.At(instant))
	return counts, instant, nil
}

func (b *bisection) holdsAt(ctx context.Context, index uint64) (bool, error) {
	counts, _, err := b.countsAt(index)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return false, err
	}
	b.steps++
	return b.Condition.evaluate(counts)
}

// scan replays the entries and observations in order until the condition becomes true.
func (b *bisection) scan(ctx context.Context) (*Found, error) {
	return b.scanUntil(ctx, math.MaxUint64)
}

// scanUntil is like scan, but returns neither a result nor an error if it reaches the entry at limit.
func (b *bisection) scanUntil(ctx context.Context, limit uint64) (*Found, error) {
	seen, start, err := b.countsAt(b.First)
	if err != nil {
		return nil, err
	}
	b.steps++
	holds, err := b.Condition.evaluate(seen)
	if err != nil {
		return nil, err
	}
	var already *Found
	if holds {
		already = &Found{Index: b.First, Time: start.UTC(), Steps: b.steps}
		if !b.NeedsChange {
			return already, nil
		}
	}
	replay := fsm.NewReplay(seen.state)
	index := b.First
	end := start
	for item, err := range Merge(b.a.Records(b.First+1, b.Last), b.observations.Changes(start.Add(time.Millisecond), b.Until)) {
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		if item.Record.Index >= limit {
			return nil, nil
		}
		if e := item.Observation; e != nil {
			seen.observe(b.observations.After(e))
		} else if err := seen.applyEntry(replay, item.Record.Entry); err != nil {
			return nil, err
		}
		index, end = cmp.Or(item.Record.Index, index), item.Time()
		b.steps++
		held := holds
		if holds, err = b.Condition.evaluate(seen); err != nil {
			return nil, err
		}
		switch {
		case holds && !held && item.Observation != nil:
			cause := b.causeAmong(item.Observation)
			cause.Index = cmp.Or(cause.Index, index) // a gap has no index of its own
			return &Found{Index: index, Time: end, Event: cause, Steps: b.steps}, nil
		case holds && !held:
			return b.findCause(index, seen.picture)
		case held && !holds && already != nil:
			already.Until = cmp.Or(already.Until, index)
		}
	}
	if already != nil && already.Until == 0 {
		already.Steps = b.steps
		return already, nil
	}
	return nil, b.neverTrue(already, start, end)
}

// neverTrue returns the error for a search without a result.
func (b *bisection) neverTrue(already *Found, start, end time.Time) error {
	text := fmt.Sprintf("never true from %d to %d", b.First, b.Last)
	if already != nil {
		text = fmt.Sprintf("true only at the start of the history; never true from %d to %d", already.Until, b.Last)
	}
	if len(b.observations.Gaps(start, cmp.Or(b.Until, end), observation.DetectionDelay)) > 0 {
		text += "; no replica was observing for some of that time, so crashes may be missing"
	}
	return errors.New(text)
}

// causeAmong returns which of the observations that a replica made at the same instant as e has made the condition true.
func (b *bisection) causeAmong(e *api.Event) *api.Event {
	before := b.observations.At(e.Time.Add(-time.Millisecond))
	state, _, err := StateAt(b.a, Moment{Time: e.Time})
	if err != nil {
		return e
	}
	counts := newStateCounts(state)
	for next := range b.observations.Events(e.Time, e.Time) {
		before[next.Replica] = before[next.Replica].After([]api.Event{next})
		counts.observe(before)
		if ok, _ := b.Condition.evaluate(counts); ok && observation.IsListed(&next) {
			return &next
		}
	}
	return e
}

// findCause finds the command in the entry at index that made the condition true.
func (b *bisection) findCause(index uint64, p observation.Picture) (*Found, error) {
	s, rec, err := b.a.StateAt(index)
	if err != nil {
		return nil, err
	}
	t := &Found{Index: rec.Index, Time: time.UnixMilli(s.Time()).UTC(), Steps: b.steps}
	before, _, err := b.a.StateAt(rec.Previous)
	if err != nil {
		return nil, err
	}
	all := Events(&rec, 0)
	seen, replay := newStateCounts(before), fsm.NewReplay(before)
	seen.observe(p)
	for i := range rec.Entry.Commands {
		one := rec.Entry
		one.Commands = one.Commands[i : i+1]
		if err := seen.applyEntry(replay, one); err != nil {
			return nil, err
		}
		if ok, err := b.Condition.evaluate(seen); err != nil {
			return nil, err
		} else if ok {
			part := rec
			part.Entry.Commands = rec.Entry.Commands[:i+1]
			part.Results = rec.Results[:i+1]
			all = Events(&part, 0)
			break
		}
	}
	if len(all) > 0 {
		t.Event = &all[len(all)-1]
	}
	return t, nil
}
