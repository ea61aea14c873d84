package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/syncutil"
)

// A replica that joins through a snapshot lacks the entries before it. The Writer fetches them
// backwards, one segment of another replica at a time. A fetched segment has a temporary name until
// replaying it has produced the archive's first snapshot. An interruption therefore leaves neither
// a gap nor a part of a foreign history.

const (
	// maxEarlierDelay limits the delay between attempts. They never end, because a replica that has
	// the entries can return, or be upgraded, at any time.
	maxEarlierDelay = 5 * time.Minute

	// trimmedName is an empty file which records that the archive has reached a retention limit, so
	// that earlier entries are not wanted.
	trimmedName = "trimmed"
)

var errNoEarlier = errors.New("no replica offers earlier entries")

// runEarlier extends the archive backwards until it starts with the first entry of the cluster or
// reaches a retention limit.
func (w *Writer) runEarlier(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-w.started:
	}
	fetched := false
	for delay := minBackfillDelay; ; {
		first := w.oldestSegment(ctx)
		if first == nil {
			return
		}
		if first.base == 0 || w.isTrimmed() {
			if fetched {
				w.log.Info("earlier history fetched", "from", first.first)
			}
			return
		}
		err := w.fetchBefore(ctx, first)
		if err == nil {
			fetched, delay = true, minBackfillDelay
			continue
		}
		w.log.Debug("earlier history not fetched", "before", first.base+1, "error", err)
		if syncutil.Sleep(ctx, delay) != nil {
			return
		}
		delay = min(2*delay, maxEarlierDelay)
	}
}

// callInRun calls f in Run's goroutine, and waits for it. If ctx is done, it may not call f.
func (w *Writer) callInRun(ctx context.Context, f func()) {
	done := make(chan struct{})
	select {
	case w.calls <- func() { f(); close(done) }:
		<-done
	case <-ctx.Done():
	}
}

// allSegments returns the segments in log order, including the live one. Only Run may call it, with
// w.mu held.
func (w *Writer) allSegments() []*segment {
	list := slices.Clone(w.done)
	if w.live != nil {
		list = append(list, w.live.segment)
	}
	return list
}

// oldestSegment returns the location and start of the oldest segment. It returns nil if there is
// none, or if ctx is done.
func (w *Writer) oldestSegment(ctx context.Context) (oldest *segment) {
	w.callInRun(ctx, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if list := w.allSegments(); len(list) > 0 {
			oldest = &segment{path: list[0].path, name: list[0].name, base: list[0].base, first: list[0].first}
		}
	})
	return oldest
}

// fetchBefore adds the entries from another replica's nearest snapshot up to the start of first.
func (w *Writer) fetchBefore(ctx context.Context, first *segment) error {
	base, state, err := w.fetchBase(ctx, first.base)
	if err != nil {
		return err
	}
	want, _, err := first.readState(w.dec)
	if err != nil {
		return err
	}
	staged := stagedSegments{w: w}
	defer staged.discard()
	state, err = staged.fetch(ctx, base, first.base, state)
	if err != nil {
		return err
	}
	if state.Hash() != want.Hash() {
		return fmt.Errorf("the state at index %d: %w", first.base, errDiverged)
	}
	w.callInRun(ctx, func() { err = w.prepend(staged.list) })
	return errors.Join(err, ctx.Err())
}

// fetchBase returns an index before the given one, and the state from which to replay after it.
func (w *Writer) fetchBase(ctx context.Context, before uint64) (uint64, *fsm.State, error) {
	packed, err := w.cfg.Earlier(ctx, before)
	if len(packed) == 0 {
		return 0, nil, errors.Join(errNoEarlier, err)
	}
	return unpackSnapshot(packed, before, w.dec)
}

// prepend adds staged segments to the start of the archive, newest first, until one exceeds a
// retention limit. Only Run may call it.
func (w *Writer) prepend(staged []*segment) error {
	for _, s := range slices.Backward(staged) {
		if w.isTrimmed() || !w.wouldRetain(s) {
			return w.markTrimmed()
		}
		added := *s
		added.path = strings.TrimSuffix(s.path, stagedSuffix)
		added.name = strings.TrimSuffix(s.name, stagedSuffix)
		err := os.Rename(s.path, added.path)
		if err != nil {
			return err
		}
		w.addFinished(&added)
	}
	return nil
}

// wouldRetain reports whether s is within the retention limits as the oldest segment.
func (w *Writer) wouldRetain(s *segment) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.cfg.MaxBytes > 0 && w.totalBytes()+s.end.at > w.cfg.MaxBytes {
		return false
	}
	return w.countExpired(slices.Insert(w.allSegments(), 0, s), time.Now().UnixMilli()) == 0
}

func (w *Writer) isTrimmed() bool {
	_, err := os.Stat(filepath.Join(w.cfg.Dir, trimmedName))
	return !errors.Is(err, fs.ErrNotExist)
}

func (w *Writer) markTrimmed() error {
	f, err := fsutil.OpenFile(filepath.Join(w.cfg.Dir, trimmedName), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	return f.Close()
}
