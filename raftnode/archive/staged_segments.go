package archive

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
)

// stagedSuffix hides a segment from readers. A Writer deletes such files when it starts.
const stagedSuffix = ".new"

// stagedSegments holds fetched entries that are not part of the archive yet.
type stagedSegments struct {
	w    *Writer
	list []*segment     // finished segments, in log order
	out  *segmentWriter // nil if the next entry starts a segment
}

// fetch stages the entries in the range (last, to], given the state at last, and returns the state
// after them. It pauses for as long as it works, to leave processors and network to the traffic.
func (t *stagedSegments) fetch(ctx context.Context, last, to uint64, state *fsm.State) (*fsm.State, error) {
	for last < to {
		began := time.Now()
		list, err := t.w.cfg.Missing(ctx, last, to)
		if len(list) == 0 {
			return nil, errors.Join(fmt.Errorf("no replica offers entry %d", last+1), err)
		}
		for i := range list {
			state, err = t.add(&list[i], last, state)
			if err != nil {
				return nil, err
			}
			last = list[i].Index
		}
		err = syncutil.Sleep(ctx, time.Since(began))
		if err != nil {
			return nil, err
		}
	}
	return state, t.finishSegment()
}

// add verifies and stages r, which follows the given index and state. It returns the next state.
func (t *stagedSegments) add(r *Record, last uint64, before *fsm.State) (*fsm.State, error) {
	after, err := r.applyFetched(last, before)
	if err == nil && t.out != nil && t.w.endsBefore(t.out, r) {
		err = t.finishSegment()
	}
	if err == nil && t.out == nil {
		t.out, err = createSegment(t.w.nextPath()+stagedSuffix, t.w.cfg.Replica, last, 0, before)
	}
	if err != nil {
		return nil, err
	}
	return after, t.out.addRecord(r)
}

// finishSegment closes the open segment. It deletes the oldest ones while the others alone exceed
// the size limit, so that a long history never fills the disk.
func (t *stagedSegments) finishSegment() error {
	out := t.out
	t.out = nil
	err := errors.Join(out.flush(), out.f.Sync(), out.f.Close())
	t.list = append(t.list, out.segment)
	for limit := t.w.cfg.MaxBytes; limit > 0 && describeSegments(t.list[1:]).Bytes > limit; t.list = t.list[1:] {
		err = errors.Join(err, os.Remove(t.list[0].path))
	}
	return err
}

// discard deletes the files that still have their temporary names.
func (t *stagedSegments) discard() {
	if t.out != nil {
		_ = t.out.f.Close()
		_ = os.Remove(t.out.path)
	}
	for _, s := range t.list {
		_ = os.Remove(s.path)
	}
}
