package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
)

const (
	// refillAfter is the pause between the first two tries to fill a gap. It doubles up to
	// refillEvery. After refillFor the Writer gives up: the replica that has the entries may be
	// away, but not for ever.
	refillAfter = time.Second
	refillEvery = 30 * time.Second
	refillFor   = time.Hour
)

// hole is a gap of this archive.
type hole struct {
	Gap
	since time.Time
}

// miss notes that the entries of a gap are missing.
func (w *Writer) miss(g Gap) {
	w.log.Warn("archive gap", "from", g.From, "to", g.To)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.gaps++
	w.holes = append(w.holes, hole{g, time.Now()})
	select {
	case w.refill <- struct{}{}:
	default:
	}
}

// Gaps returns the gaps that may still be filled, and since when there is one.
func (w *Writer) Gaps() (list []Gap, since time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range w.holes {
		if time.Since(h.since) > refillFor {
			continue
		}
		if len(list) == 0 {
			since = h.since
		}
		list = append(list, h.Gap)
	}
	return list, since
}

// refillGaps asks for missing entries until ctx ends.
func (w *Writer) refillGaps(ctx context.Context) {
	pause := refillEvery
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.refill:
			pause = refillAfter
		case <-time.After(pause):
			pause = min(2*pause, refillEvery)
		}
		list, _ := w.Gaps()
		for _, g := range list {
			got, err := w.fill(ctx, g)
			w.filled(g, got)
			if err != nil && ctx.Err() == nil {
				w.log.Debug("archive gap not refilled", "from", g.From, "to", g.To, "error", err)
			}
		}
	}
}

// filled notes that the entries up to an index are there.
func (w *Writer) filled(g Gap, index uint64) {
	if index < g.From {
		return
	}
	w.log.Info("archive gap refilled", "from", g.From, "to", index)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.holes = slices.DeleteFunc(w.holes, func(h hole) bool { return h.Gap == g && index >= g.To })
	for i := range w.holes {
		if w.holes[i].Gap == g {
			w.holes[i].From = index + 1
		}
	}
}

var errElsewhere = errors.New("the histories diverge")

// fill writes the entries that Config.Missing returns for a gap to segments of their own, and returns the
// last index that is there now. It applies each entry to find its results and the state's hash. If the
// entry came with a hash, the two must be equal.
func (w *Writer) fill(ctx context.Context, g Gap) (uint64, error) {
	last := g.From - 1
	list, err := w.c.Missing(ctx, last, g.To)
	if len(list) == 0 {
		return last, err
	}
	r, err := OpenReader(w.c.Dir)
	if err != nil {
		return last, err
	}
	state, _, err := r.StateAt(last)
	if err != nil {
		return last, err
	}
	kept := last
	var out *output
	keep := func() {
		err = errors.Join(err, w.keep(out))
		kept, out = out.segment.last(), nil
	}
	for len(list) > 0 && err == nil {
		next, before := &list[0], state
		if state, err = next.follow(last, before); err != nil {
			break
		}
		if out != nil && out.full(next) {
			keep()
		}
		if out == nil && err == nil {
			out, err = create(w.nextPath(), w.c.Replica, w.enc, last, 0, before)
		}
		if err == nil {
			err = out.add(next)
		}
		last, list = next.Index, list[1:]
		if len(list) == 0 && last < g.To && err == nil {
			list, err = w.c.Missing(ctx, last, g.To)
		}
	}
	if out != nil {
		keep()
	}
	return kept, err
}

// follow applies the entry to the state at index last, and returns the state after it.
func (r *Record) follow(last uint64, s *fsm.State) (*fsm.State, error) {
	if r.Previous != last {
		return nil, fmt.Errorf("entry %d follows %d, not %d: %w", r.Index, r.Previous, last, errElsewhere)
	}
	r.Entry = r.Entry.Redacted()
	next, results, err := fsm.Apply(s, r.Entry)
	if err != nil {
		return nil, fmt.Errorf("entry %d: %w", r.Index, err)
	}
	if hash := next.Hash(); r.Hash != hash {
		if r.Hash != (fsm.Hash{}) {
			return nil, fmt.Errorf("entry %d produces state %s on this replica but %s on the other: %w", r.Index, hash, r.Hash, errElsewhere)
		}
		r.Hash = hash
	}
	r.Results = results
	return next, nil
}
