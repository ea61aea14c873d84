package raftnode

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
	"github.com/quorate/quorate/raftnode/internal/logstore"
)

// history keeps every committed command in the archive, for replay. It gets what raft has
// committed and not what routes, because the boot state may hold entries that never commit.
type history struct {
	*archive.Writer
	r   *Replica
	dir string
}

func newHistory(r *Replica) *history {
	h := &history{r: r, dir: filepath.Join(r.c.Dir, "archive")}
	h.Writer = archive.New(archive.Config{
		Dir:      h.dir,
		Replica:  r.c.Name,
		MaxAge:   r.c.ArchiveAge,
		MaxBytes: r.c.ArchiveBytes,
		Missing:  h.refill,
		Log:      r.log,
	})
	return h
}

// committed adds an entry. On a full disk it does not, because the room that is left is for
// Raft: the entry is then refilled later, like any other gap.
func (h *history) committed(was, now Applied, e fsm.Entry, results []fsm.Result) {
	if h.r.ballast.full.Load() != nil {
		return
	}
	h.Append(archive.Record{Index: now.Index, Term: now.Term, Previous: was.Index, Entry: e, Results: results}, was.State, now.State)
}

// afterFull notes the newest state. What came before it while the disk was full is a gap from now on, and
// need not wait for the next entry to become one.
func (h *history) afterFull() { h.restored(h.r.machine.Committed()) }

// restored notes that a snapshot took the place of entries.
func (h *history) restored(a Applied) { h.Jump(a.Index, a.Term, a.State) }

// replaced is called when the leader has other entries than this log from an index on. If one of them was
// committed, it was acknowledged, and is undone now: see docs/decisions/0058-undone.md. Raft does not apply again
// what it has applied in this process, so the replica has to start again.
func (r *Replica) replaced(from uint64) {
	applied := false
	select {
	case <-r.ready:
		applied = r.raft.CommitIndex() >= from
	default:
	}
	r.history.Undo(from, applied)
	if applied {
		r.fail(fmt.Errorf("acknowledged entries from index %d onward were rolled back: the replica must restart to rebuild its state without them", from))
	}
}

// refillBytes bounds what is asked for at once.
const refillBytes = 4 << 20

// refill returns entries that the archive lacks. They come from the own log, or from another
// replica's archive if a snapshot took their place here.
func (h *history) refill(ctx context.Context, after, to uint64) ([]archive.Record, error) {
	if first, last := h.r.store.Range(); last != 0 && first <= after+1 {
		return h.fromLog(after, to)
	}
	var last error
	for _, id := range h.r.others() {
		list, err := h.fromPeer(ctx, id, after, to)
		if err == nil && len(list) > 0 && list[0].Previous == after {
			return list, nil
		}
		if err != nil {
			last = fmt.Errorf("history of %s: %w", h.r.roster.nameOf(id), err)
		}
	}
	return nil, last
}

// fromLog reads commands of the log. They have committed, because a later one was applied.
func (h *history) fromLog(after, to uint64) ([]archive.Record, error) {
	var list []archive.Record
	previous := after
	for i, size := after+1, 0; i <= to && size < refillBytes; i++ {
		var l raft.Log
		if err := h.r.store.GetLog(i, &l); err != nil {
			return nil, fmt.Errorf("read Raft log entry %d: %w", i, err)
		}
		if logstore.IsPlaceholder(&l) { // compacted since refill checked the range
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

// historyRequest asks for the entries behind an index, up to another.
type historyRequest struct {
	After uint64 `json:"after"`
	To    uint64 `json:"to"`
}

func (h *history) fromPeer(ctx context.Context, id string, after, to uint64) ([]archive.Record, error) {
	if h.r.port == nil {
		return nil, nil
	}
	question, err := json.Marshal(historyRequest{after, to})
	if err != nil {
		return nil, err
	}
	answer, err := h.r.port.Call(ctx, id, http.MethodPost, "/v1/history", question)
	if err != nil {
		return nil, err
	}
	return archive.Unpack(answer)
}

// ServeHTTP answers fromPeer of another replica. The answer is empty if this replica has no
// archive, or if its state is not that of the majority: the other one then asks the next.
func (h *history) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	var q historyRequest
	if err := json.NewDecoder(req.Body).Decode(&q); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if a, err := archive.OpenReader(h.dir); err == nil && h.r.diverged.Load() == nil {
		_, _ = w.Write(archive.Pack(a.Records(q.After+1, q.To), refillBytes))
	}
}
