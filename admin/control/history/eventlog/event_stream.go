package eventlog

import (
	"context"
	"math"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/raftnode/archive"
)

// An eventStream sends the events of an entryBuffer to one client. Its send methods return false
// if the client wants no more events.
type eventStream struct {
	buffer *entryBuffer
	since  api.Since
	yield  func(api.Event) bool

	// The client already has the events before startPosition in the entry at startIndex.
	startIndex    uint64
	startPosition int

	read        uint64 // index up to which the log has been read, including unreadable entries
	sent        uint64 // index of the last entry sent to the client
	observation int    // sequence number of the next observation to send

	stored     api.Event // the next of the observations that precede those in memory; without an Op if there is none
	nextStored func() (api.Event, bool)
}

// run sends the past events and, if the client follows the stream, new events until ctx is done.
func (s *eventStream) run(ctx context.Context) {
	for {
		more, ok := s.sendNewEntries()
		if !ok || !s.sendObservationsBefore(math.MaxUint64) || !s.since.Follow {
			return
		}
		if !s.yield(api.Event{}) { // the zero event tells the client that it has caught up
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-more:
		case <-time.After(heartbeat):
		}
	}
}

// sendNewEntries sends the entries that have not been read yet, first from the archive and then
// from memory. The returned channel is closed when the buffer next changes.
func (s *eventStream) sendNewEntries() (more <-chan struct{}, ok bool) {
	records, base, more := s.buffer.recordsAfter(s.read)
	for s.read < base {
		for r := range s.buffer.readArchived(s.read+1, base) {
			if !s.sendEntry(r) {
				return nil, false
			}
		}
		s.read = base
		records, base, more = s.buffer.recordsAfter(s.read)
	}
	for _, r := range records {
		if !s.sendEntry(r) {
			return nil, false
		}
		s.read = r.Index
	}
	return more, true
}

// sendEntry sends the events of a log entry, after the observations that precede it.
func (s *eventStream) sendEntry(r archive.Record) bool {
	if !s.sendObservationsBefore(r.Index) {
		return false
	}
	events := history.Events(&r, s.sent)
	s.sent = r.Index
	for _, v := range events {
		if v.Index == s.startIndex && v.Position < s.startPosition {
			continue
		}
		if !s.yield(v) {
			return false
		}
	}
	return true
}

// sendObservationsBefore sends the observations that were made before the log entry at index.
func (s *eventStream) sendObservationsBefore(index uint64) bool {
	if !s.since.Seen {
		return true
	}
	for ; s.stored.Op != ""; s.stored, _ = s.nextStored() {
		if s.stored.Index >= index {
			return true
		}
		if !s.yield(s.stored) {
			return false
		}
	}
	news, end := s.buffer.observationsFrom(s.observation)
	s.observation = end - len(news) // skip observations that have been evicted
	for _, v := range news {
		if v.Index >= index {
			break
		}
		s.observation++
		if !s.yield(v) {
			return false
		}
	}
	return true
}
