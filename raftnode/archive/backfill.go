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
	// The delay between attempts to fill a gap doubles from minBackfillDelay to maxBackfillDelay.
	// The Writer gives up after backfillTimeout, which is long enough for a replica that has the
	// entries to come back.
	minBackfillDelay = time.Second
	maxBackfillDelay = 30 * time.Second
	backfillTimeout  = time.Hour
)

// A pendingGap is a gap that has not been filled yet.
type pendingGap struct {
	Gap
	since time.Time
}

// recordGap records a gap and triggers backfilling.
func (w *Writer) recordGap(g Gap) {
	w.log.Warn("archive gap", "from", g.From, "to", g.To)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.gaps++
	w.holes = append(w.holes, pendingGap{g, time.Now()})
	select {
	case w.refill <- struct{}{}:
	default:
	}
}

// Gaps returns the gaps that may still be filled, and when the oldest of them was detected.
func (w *Writer) Gaps() (list []Gap, since time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range w.holes {
		if time.Since(h.since) > backfillTimeout {
			continue
		}
		if len(list) == 0 {
			since = h.since
		}
		list = append(list, h.Gap)
	}
	return list, since
}

// runBackfill requests missing entries until ctx is done.
func (w *Writer) runBackfill(ctx context.Context) {
	pause := maxBackfillDelay
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.refill:
			pause = minBackfillDelay
		case <-time.After(pause):
			pause = min(2*pause, maxBackfillDelay)
		}
		list, _ := w.Gaps()
		for _, g := range list {
			got, err := w.fillGap(ctx, g)
			w.markFilled(g, got)
			if err != nil && ctx.Err() == nil {
				w.log.Debug("archive gap not refilled", "from", g.From, "to", g.To, "error", err)
			}
		}
	}
}

// markFilled records that g has been filled up to index.
func (w *Writer) markFilled(g Gap, index uint64) {
	if index < g.From {
		return
	}
	w.log.Info("archive gap refilled", "from", g.From, "to", index)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.holes = slices.DeleteFunc(w.holes, func(h pendingGap) bool { return h.Gap == g && index >= g.To })
	for i := range w.holes {
		if w.holes[i].Gap == g {
			w.holes[i].From = index + 1
		}
	}
}

var errDiverged = errors.New("the histories diverge")

// fillGap writes the entries that Config.Missing returns for g to new segments, and returns the
// last index that is now archived. It applies each entry to recompute its results and state hash.
func (w *Writer) fillGap(ctx context.Context, g Gap) (uint64, error) {
	last := g.From - 1
	list, err := w.cfg.Missing(ctx, last, g.To)
	if len(list) == 0 {
		return last, err
	}
	r, err := OpenReader(w.cfg.Dir)
	if err != nil {
		return last, err
	}
	state, _, err := r.StateAt(last)
	if err != nil {
		return last, err
	}
	kept := last
	var out *segmentWriter
	keep := func() {
		err = errors.Join(err, w.finishSegment(out))
		kept, out = out.segment.lastIndex(), nil
	}
	for len(list) > 0 && err == nil {
		next, before := &list[0], state
		if state, err = next.applyFetched(last, before); err != nil {
			break
		}
		if out != nil && out.isFull(next) {
			keep()
		}
		if out == nil && err == nil {
			out, err = createSegment(w.nextPath(), w.cfg.Replica, last, 0, before)
		}
		if err == nil {
			err = out.addRecord(next)
		}
		last, list = next.Index, list[1:]
		if len(list) == 0 && last < g.To && err == nil {
			list, err = w.cfg.Missing(ctx, last, g.To)
		}
	}
	if out != nil {
		keep()
	}
	return kept, err
}

// applyFetched is like applyAndVerify, but keeps the results from another replica, because those of
// the masked entry do not show a changed secret.
func (r *Record) applyFetched(last uint64, s *fsm.State) (*fsm.State, error) {
	fetched := r.Results
	hadSecrets := slices.ContainsFunc(r.Entry.Commands, func(c fsm.Command) bool { return c.Settings != nil && c.Settings.Redacted() != c.Settings })
	next, err := r.applyAndVerify(last, s)
	if len(fetched) > 0 {
		r.Results = fetched
	} else if err == nil && hadSecrets {
		markUncomparedSecrets(r.Results)
	}
	return next, err
}

// markUncomparedSecrets notes that the events of a change of the settings come from masked values, so that a revert
// does not take them as proof that no secret has changed.
func markUncomparedSecrets(results []fsm.Result) {
	for _, result := range results {
		for i := range result.Events {
			if result.Events[i].Op == fsm.EventSettings {
				result.Events[i].Detail += "; secrets were not compared"
			}
		}
	}
}

// applyAndVerify applies r to s, the state at the given index, and returns the next state. It fills
// in r.Results and r.Hash, and returns an error if r already has a different hash.
func (r *Record) applyAndVerify(last uint64, s *fsm.State) (*fsm.State, error) {
	if r.Previous != last {
		return nil, fmt.Errorf("entry %d follows %d, not %d: %w", r.Index, r.Previous, last, errDiverged)
	}
	r.Entry = r.Entry.Archived(s)
	next, results, err := fsm.Apply(s, r.Entry)
	if err != nil {
		return nil, fmt.Errorf("entry %d: %w", r.Index, err)
	}
	if hash := next.Hash(); r.Hash != hash {
		if r.Hash != (fsm.Hash{}) {
			return nil, fmt.Errorf("entry %d produces state %s on this replica but %s on the other: %w", r.Index, hash, r.Hash, errDiverged)
		}
		r.Hash = hash
	}
	r.Results = results
	return next, nil
}
