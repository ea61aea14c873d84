package raftnode

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
	"github.com/quorate/quorate/raftnode/internal/logstore"
)

// An archiver records every committed command in the archive, for replay. It follows Raft's
// committed state rather than the published state, because the boot state may contain entries that
// never commit.
type archiver struct {
	*archive.Writer
	r   *Replica
	dir string
	// unconfirmed is the index up to which the Raft log can hold entries that were never committed,
	// because a snapshot has superseded them without overwriting them.
	unconfirmed atomic.Uint64
	served      servedArchive
}

func newArchiver(r *Replica) *archiver {
	h := &archiver{r: r, dir: filepath.Join(r.cfg.Dir, "archive")}
	h.Writer = archive.New(archive.Config{
		Dir:      h.dir,
		Replica:  r.cfg.Name,
		MaxAge:   r.cfg.ArchiveAge,
		MaxBytes: r.cfg.ArchiveBytes,
		Missing:  h.fetchMissing,
		Earlier:  h.fetchSnapshot,
		Log:      r.log,
	})
	return h
}

// onCommit appends an entry to the archive. While the disk is full it skips the entry, because the
// remaining space is reserved for Raft. The resulting gap is backfilled later.
func (h *archiver) onCommit(was, now Applied, e fsm.Entry, results []fsm.Result) {
	if h.r.ballast.FullSince.Load() != nil {
		return
	}
	h.Append(archive.Record{Index: now.Index, Term: now.Term, Previous: was.Index, Entry: e, Results: results}, was.State, now.State)
}

// onSpaceFreed records the newest state once the disk is no longer full. This turns the skipped
// entries into a gap immediately, so backfilling need not wait for the next entry.
func (h *archiver) onSpaceFreed() {
	a := h.r.fsm.Committed()
	h.Jump(a.Index, a.Term, a.State)
}

// onRestore records that a snapshot replaced a range of entries. By Raft's Log Matching Property, the
// log agrees with the snapshot if it has the snapshot's last command.
func (h *archiver) onRestore(a Applied) {
	var l raft.Log
	if h.r.store.GetLog(a.Index, &l) != nil || l.Term != a.Term || logstore.IsPlaceholder(&l) {
		h.unconfirmed.Store(a.Index)
	}
	h.Jump(a.Index, a.Term, a.State)
}

// onEntriesReplaced is called when the leader overwrites this replica's log, starting at the given
// index. Normally the overwritten entries are uncommitted. If one was committed, an acknowledged
// write has been lost; see docs/decisions/0058-undone.md. Raft never applies an index twice in one
// process, so the replica must then restart to rebuild its state.
func (r *Replica) onEntriesReplaced(from uint64) {
	applied := false
	select {
	case <-r.ready:
		applied = r.raft.CommitIndex() >= from
	default:
	}
	r.archiver.Undo(from, applied)
	if applied {
		r.fail(fmt.Errorf("acknowledged entries from index %d onward were rolled back: the replica must restart to rebuild its state without them", from))
	}
}

// maxBackfillBytes limits the size of one backfill batch.
const maxBackfillBytes = 1 << 20

// fetchMissing returns entries in the range (after, to] that the archive lacks. It reads them from
// the local Raft log or, if they have been compacted or superseded, from another replica's archive.
func (h *archiver) fetchMissing(ctx context.Context, after, to uint64) ([]archive.Record, error) {
	if first, last := h.r.store.Range(); last != 0 && first <= after+1 && after >= h.unconfirmed.Load() {
		list, err := h.readFromLog(after, to)
		// The archived form of such an entry can have values that only another archive knows.
		unmasking := slices.IndexFunc(list, func(r archive.Record) bool { return r.Entry.MayUnmask() })
		if unmasking < 0 {
			return list, err
		}
		if unmasking > 0 {
			return list[:unmasking], nil
		}
	}
	var last error
	for _, id := range h.r.peerIDs() {
		list, err := h.fetchFromPeer(ctx, id, after, to)
		if err == nil && len(list) > 0 && list[0].Previous == after {
			return list, nil
		}
		if err != nil {
			last = fmt.Errorf("history of %s: %w", h.r.peers.nameOf(id), err)
		}
	}
	return nil, last
}

// readFromLog reads the commands in (after, to] from the Raft log. They are known to be committed,
// because a later entry of that log has been applied.
func (h *archiver) readFromLog(after, to uint64) ([]archive.Record, error) {
	var list []archive.Record
	previous := after
	for i, size := after+1, 0; i <= to && size < maxBackfillBytes; i++ {
		var l raft.Log
		if err := h.r.store.GetLog(i, &l); err != nil {
			return nil, fmt.Errorf("read Raft log entry %d: %w", i, err)
		}
		if logstore.IsPlaceholder(&l) { // compacted since fetchMissing checked the range
			return nil, fmt.Errorf("read Raft log entry %d: %w", i, raft.ErrLogNotFound)
		}
		if l.Type != raft.LogCommand {
			continue
		}
		e, err := decodeLog(&l)
		if err != nil {
			return nil, err
		}
		list = append(list, archive.Record{Index: l.Index, Term: l.Term, Previous: previous, Entry: e})
		previous = l.Index
		size += len(l.Data)
	}
	return list, nil
}
