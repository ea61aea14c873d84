package rafttransport

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/raftnode/internal/logstore"
)

// FollowerGuard enforces the follower rules of the Raft paper that hashicorp/raft v1.8.0 omits, by
// correcting requests before the library sees them. It never accepts a request on its own authority:
// the term check and the consistency check always run in Raft's main loop.
//
// See docs/decisions/0002-log-store.md.
type FollowerGuard struct{ Store *logstore.Store }

// DeliverRPC passes one incoming RPC to Raft's main loop, unless ctx is done first.
func (g FollowerGuard) DeliverRPC(ctx context.Context, rpc raft.RPC, mainLoop chan<- raft.RPC) {
	switch q := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		if !IsHeartbeat(q) {
			rpc.Command = g.correctAppend(*q)
		}
	case *raft.InstallSnapshotRequest:
		if g.fastForward(ctx, q, mainLoop) {
			go func() { // a stalled sender must not delay other RPCs; closing the transport ends the read
				_, err := io.Copy(io.Discard, rpc.Reader)
				rpc.Respond(&raft.InstallSnapshotResponse{Term: q.Term, Success: true}, err)
			}()
			return
		}
	}
	select {
	case mainLoop <- rpc:
	case <-ctx.Done():
	}
}

// correctAppend returns the request that Raft processes in place of q.
func (g FollowerGuard) correctAppend(q raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	clampCommitIndex(&q)
	if len(q.Entries) > 0 { // a request without entries has nothing to skip, so avoid the store lookup
		g.skipCompacted(&q)
	}
	q.PrevLogTerm = g.Store.TermInRaft(q.PrevLogEntry, q.PrevLogTerm)
	return &q
}

// clampCommitIndex limits the commit index of q to the last entry that q verifies.
//
// Invariant: a follower commits an index only if its log is known to match the leader's up to that
// index (Raft paper, figure 2, AppendEntries rule 5).
//
// A successful request proves this up to PrevLogEntry + len(Entries), by the Log Matching property,
// and proves nothing about later entries. hashicorp/raft instead commits up to the follower's last
// index. That is safe only if the leader's commit index never exceeds the end of a request, and it can:
// the leader chooses the last entry to send before its retry backoff and reads the commit index after
// it. The follower would then apply whatever it holds beyond the request, either a placeholder or an
// uncommitted entry of a deposed leader, and would never apply the real entry. Clamping loses nothing,
// because the next request carries the commit index again.
func clampCommitIndex(q *raft.AppendEntriesRequest) {
	if !planted.PlaceholderCommit.On() {
		q.LeaderCommitIndex = min(q.LeaderCommitIndex, q.PrevLogEntry+uint64(len(q.Entries)))
	}
}

// skipCompacted removes the entries of q that this replica has already compacted.
//
// Invariant: a follower never rejects a request because it has compacted the entries in question.
//
// A leader that missed a response resends entries that the follower may have committed and compacted
// since. hashicorp/raft rejects such a request because it cannot find the preceding entry. The leader
// then moves further back, and ends up sending a snapshot that is older than the follower's state.
//
// Compacted entries are committed, so by the Leader Completeness property every current leader has the
// same ones, and skipping them is safe. If q reaches the oldest entry that the store knows, Raft
// compares the leader's term for that entry as usual. If q ends earlier, there is nothing to compare
// or store. Raft then only checks the leader's term, and the leader advances to the end of q.
func (g FollowerGuard) skipCompacted(q *raft.AppendEntriesRequest) {
	oldest, term, compacted := g.Store.CompactedPast(q.PrevLogEntry)
	if !compacted {
		return
	}
	skip := min(oldest-q.PrevLogEntry, uint64(len(q.Entries)))
	skippedTerm := q.PrevLogTerm
	if skip > 0 {
		skippedTerm = q.Entries[skip-1].Term
	}
	if skippedTerm > term {
		// Terms never decrease within a log, so the leader has a different history. This happens only
		// after data directories were restored from stale copies; Raft rejects the unmodified request.
		return
	}
	if q.PrevLogEntry+skip == oldest {
		term = skippedTerm
	}
	q.PrevLogEntry = oldest
	q.PrevLogTerm = term
	q.Entries = q.Entries[skip:]
}

// fastForward reports whether this replica already has everything that a snapshot contains. If so, it
// has committed the log up to the snapshot's index, and the snapshot must not be installed.
//
// Invariant: a snapshot never moves the applied index or the membership backwards (Raft paper,
// figure 13, rule 6).
//
// hashicorp/raft installs every snapshot. If the follower is ahead of it, the state machine loses
// applied commands, and Raft needs entries to reapply them that may be compacted. Raft also reverts to
// the snapshot's membership. The store keeps the entries after a matching snapshot because they may be
// acknowledged, Raft skips them as duplicates when the leader resends them, and so a membership change
// among them would be lost: the follower would count quorums in an outdated configuration.
//
// The test is an empty AppendEntries request that follows the snapshot's last entry. It succeeds
// exactly if the leader's term is current and the logs match up to that entry.
func (g FollowerGuard) fastForward(ctx context.Context, q *raft.InstallSnapshotRequest, mainLoop chan<- raft.RPC) bool {
	probe := raft.AppendEntriesRequest{
		RPCHeader:         q.RPCHeader,
		Term:              q.Term,
		PrevLogEntry:      q.LastLogIndex,
		PrevLogTerm:       q.LastLogTerm,
		LeaderCommitIndex: q.LastLogIndex,
	}
	g.skipCompacted(&probe)
	response := make(chan raft.RPCResponse, 1)
	select {
	case mainLoop <- raft.RPC{Command: g.correctAppend(probe), RespChan: response}:
	case <-ctx.Done():
		return false
	}
	select {
	case r := <-response:
		// Also check LastLog: it is below the snapshot's index if an earlier attempt stored this
		// snapshot but failed to restore it.
		a, ok := r.Response.(*raft.AppendEntriesResponse)
		succeeded := ok && r.Error == nil && a.Success
		return succeeded && a.LastLog >= q.LastLogIndex
	case <-ctx.Done():
		return false
	}
}

// ErrEntryCompacted makes Raft build an AppendEntries request again.
var ErrEntryCompacted = errors.New("an entry was compacted while the request was being built")

// guardOutgoing returns the request that a leader sends in place of q.
//
// Invariant: only real entries are replicated.
//
// Raft reads the entries of a request one by one, concurrently with compaction, and a deposed leader
// can still be reading after it has installed a snapshot. Either can yield a placeholder, which a
// follower would store in place of the command. After the error Raft builds a new request, finds that
// the preceding entry is gone, and sends a snapshot.
//
// The commit index is also clamped here, to protect followers that run a version without FollowerGuard.
func guardOutgoing(q *raft.AppendEntriesRequest) (*raft.AppendEntriesRequest, error) {
	if slices.ContainsFunc(q.Entries, logstore.IsPlaceholder) {
		return nil, ErrEntryCompacted
	}
	clamped := *q
	clampCommitIndex(&clamped)
	return &clamped, nil
}
