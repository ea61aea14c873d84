// Package eventlog keeps the history of a running replica and serves queries about it. It combines
// three sources: the latest Raft log entries in memory, older entries in the archive, and the
// replica's own observations of leadership and reachability, which are not replicated.
//
// Package history provides the underlying functions on archives and states. This package adds the
// buffers and caches that make them cheap enough for pages that poll every second.
package eventlog

import (
	"context"
	"iter"
	"log/slog"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/raftnode/archive"
)

// Log is the history of one replica. Its methods are safe for concurrent use, except as noted.
type Log struct {
	log          *slog.Logger
	entries      entryBuffer
	archive      archiveCache
	eventCache   eventCache
	historyCache historyCache
	observer     observer
}

// New returns the Log of the named replica, whose archive is in dataDir.
func New(dataDir, replica string, log *slog.Logger) *Log {
	l := &Log{
		log:      log,
		entries:  entryBuffer{dir: dataDir, log: log},
		archive:  archiveCache{dir: dataDir},
		observer: observer{name: replica},
	}
	l.eventCache = eventCache{entries: &l.entries, archive: &l.archive, log: log}
	return l
}

// Append records an applied entry. Entries must be appended in log order.
func (l *Log) Append(rec archive.Record) { l.entries.add(rec) }

// Reset discards the in-memory entries, so that the next appended entry follows index. Call it at
// startup and whenever a snapshot replaces the state.
func (l *Log) Reset(index uint64) { l.entries.reset(index) }

// Observe records how v differs from the previous view. It must not be called concurrently with
// itself.
func (l *Log) Observe(v *View) { l.entries.addObservations(l.observer.observe(v)) }

// Stream returns the events that the "since" argument selects. The "newest" argument is the log
// index of the current state. If since.Follow is set, an event without an Op signals that the
// stream has caught up.
func (l *Log) Stream(ctx context.Context, since admin.Since, newest uint64) (iter.Seq[admin.Event], error) {
	return l.entries.stream(ctx, since, newest)
}

// UnreachableAt returns the LOST event of each worker that was unreachable from this replica at
// time t, by name. The boolean result is false if t is before the oldest observation.
func (l *Log) UnreachableAt(t time.Time) (lost map[string]admin.Event, known bool) {
	return l.entries.unreachableAt(t)
}

// ReplicasAt returns the last LEADER event up to time t, and the LOST event of each replica that
// was unreachable at t, by name. The boolean result is false if t is before the oldest observation.
func (l *Log) ReplicasAt(t time.Time) (leader admin.Event, unreachable map[string]admin.Event, known bool) {
	return l.entries.replicasAt(t)
}

// MembersAt returns those of the current members that were members at t, with their voting status
// at that time.
func (l *Log) MembersAt(current []raftnode.Member, t time.Time) []raftnode.Member {
	seen, _ := l.entries.observationsFrom(0)
	return membersAt(current, seen, t)
}
