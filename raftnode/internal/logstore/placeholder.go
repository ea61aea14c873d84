package logstore

import (
	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/internal/planted"
)

// A placeholder is what GetLog returns for an entry that the log does not contain but whose term Raft
// needs. There are two kinds:
//
//   - The entry that precedes the log, with its real term. It lets the consistency check of
//     AppendEntries succeed at the boundary of a snapshot.
//   - After a snapshot has replaced a longer, divergent log: the indexes between the snapshot and the
//     old last index, which Raft keeps in memory, with term 0. No real entry has term 0, so each of
//     them conflicts with the leader's entry and is overwritten.
//
// A placeholder stands for an entry whose content is unknown, which requires three invariants:
//
//  1. It is never applied. The first kind is covered by a snapshot, and the applied index never falls
//     below a snapshot because a stale snapshot is not installed. The second kind never passes the
//     consistency check, and a follower commits only entries that have passed it. raftnode's
//     followerGuard enforces both rules.
//  2. It is never replicated. raftnode's guardOutgoing refuses a request that contains one.
//  3. A replica that holds the second kind is never elected. It campaigns with the last entry of its
//     old log. That log lacks the snapshot's last entry, which is committed, so by the Leader
//     Completeness property no quorum votes for it. Its own vote also follows the old log. That is
//     safe because the snapshot contains only entries that a quorum had committed without this replica.

// placeholderType is not a type that Raft knows. If invariant 1 is ever violated, Raft panics instead
// of skipping a command, and the replica restarts from its snapshot with the correct state.
const placeholderType raft.LogType = 255

func newPlaceholder(index, term uint64) raft.Log {
	if planted.PlaceholderCommit.On() {
		return raft.Log{Type: raft.LogNoop, Index: index, Term: term}
	}
	return raft.Log{Type: placeholderType, Index: index, Term: term}
}

// IsPlaceholder reports whether GetLog returned l in place of an entry that the log does not contain.
func IsPlaceholder(l *raft.Log) bool { return l.Type == placeholderType }

// TermInRaft translates the term of an entry into the term that Raft has cached for it.
//
// After a snapshot install, Raft keeps the index and term of its old last entry, and uses them instead
// of GetLog for the consistency check at that index. If the snapshot ends at the same index, Raft would
// reject everything that follows the snapshot. Only the snapshot's exact position is translated, so the
// check succeeds only for a leader whose log matches the snapshot.
func (s *Store) TermInRaft(index, term uint64) uint64 {
	e := s.getExtent()
	if !e.isEmpty() || e.cachedTerm == 0 || e.cachedLast != index {
		return term
	}
	if newest, err := s.newestSnapshot(); err != nil || newest != (position{index, term}) {
		return term
	}
	return e.cachedTerm
}

// CompactedPast reports whether compaction has discarded the term of the entry at index. If so, it
// returns the oldest entry whose term GetLog still knows. A snapshot covers that entry, so the entry
// and all its predecessors are committed.
func (s *Store) CompactedPast(index uint64) (oldest, term uint64, compacted bool) {
	e := s.getExtent()
	if !e.isEmpty() && (index >= e.first || e.first == 1) {
		return 0, 0, false
	}
	if !e.isEmpty() && e.base.index > 1 {
		return e.base.index, e.base.term, index < e.base.index
	}
	newest, err := s.newestSnapshot()
	switch {
	case err != nil || e.first > newest.index:
		return 0, 0, false
	case e.isEmpty():
		return newest.index, newest.term, index < newest.index
	}
	term, err = s.termAt(e.first)
	return e.first, term, err == nil
}
