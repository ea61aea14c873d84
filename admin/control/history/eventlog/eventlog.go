// Package eventlog keeps the history of a running replica and serves queries about it. It combines
// three sources: the latest Raft log entries in memory, older entries in the archive, and the
// observations of the replicas, which are not in the Raft log.
//
// Package history provides the underlying functions on archives and states. This package adds the
// buffers and caches that make them cheap enough for pages that poll every second.
package eventlog

import (
	"context"
	"iter"
	"log/slog"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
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
		entries:  entryBuffer{dir: dataDir, log: log, stored: &storedObservations{reader: observation.NewReader(dataDir), replica: replica}},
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

// Observe records how v differs from the previous view, and returns the observations to store. It must not be
// called concurrently with itself.
func (l *Log) Observe(v *View) []api.Event {
	news := l.observer.record(v)
	l.entries.addObservations(slices.DeleteFunc(slices.Clone(news), func(e api.Event) bool { return !observation.IsListed(&e) }))
	return news
}

// Stream returns the events that the "since" argument selects. The "newest" argument is the log
// index of the current state. If since.Follow is set, an event without an Op signals that the
// stream has caught up.
func (l *Log) Stream(ctx context.Context, since api.Since, newest uint64) (iter.Seq[api.Event], error) {
	return l.entries.stream(ctx, since, newest)
}

// PictureAt returns what the replicas observed at a time, according to this replica's files.
func (l *Log) PictureAt(t time.Time) observation.Picture {
	l.entries.stored.reader.Refresh()
	return l.entries.stored.reader.At(t)
}

// MembersAt returns those of the current members that were members at t, with their voting status
// at that time.
func (l *Log) MembersAt(current []raftnode.Member, t time.Time) []raftnode.Member {
	return membersAt(current, l.observationsAround(t, time.Now()), t)
}
