package eventlog

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
)

const (
	// maxBufferedBytes is the capacity of an entryBuffer, as estimated by recordSize.
	maxBufferedBytes = 1 << 20

	// heartbeat is the longest idle period on an event stream. It keeps intermediate proxies from
	// closing the connection.
	heartbeat = 15 * time.Second
)

// entryBuffer holds the latest log entries and the local observations for event streams. Older
// entries are read from the archive.
type entryBuffer struct {
	dir    string // data directory that contains the archive
	log    *slog.Logger
	stored *storedObservations

	mu           sync.Mutex
	base         uint64           // the records slice holds every entry after this log index
	records      []archive.Record // never modified in place, because readers keep subslices
	size         int              // sum of recordSize over all records
	more         chan struct{}    // closed on the next change; nil until the first change
	observations observationLog
}

// add appends the next entry and evicts the oldest ones if the buffer is full.
func (e *entryBuffer) add(rec archive.Record) {
	e.mu.Lock()
	defer e.mu.Unlock()
	rec.Previous = e.lastIndex()
	rec.Entry.Commands = withoutSettings(rec.Entry.Commands)
	e.records = append(e.records, rec)
	e.size += recordSize(&rec)
	for e.size > maxBufferedBytes && len(e.records) > 1 {
		e.base = e.records[0].Index
		e.size -= recordSize(&e.records[0])
		e.records = e.records[1:]
	}
	e.notifyReaders()
}

// withoutSettings returns the commands without their settings, which are large. The events describe what changed.
func withoutSettings(commands []fsm.Command) []fsm.Command {
	if !slices.ContainsFunc(commands, hasSettings) {
		return commands
	}
	commands = slices.Clone(commands)
	for i := range commands {
		commands[i].Settings = nil
	}
	return commands
}

// recordSize estimates the memory that a record without settings occupies, in bytes.
func recordSize(r *archive.Record) int {
	const perRecord, perCommand, perName, perEvent = 100, 500, 40, 80
	size := perRecord
	for i := range r.Entry.Commands {
		c := &r.Entry.Commands[i]
		size += perCommand + perName*(len(c.Aliases)+len(c.Contexts)) + len(c.Page) + len(c.Reason)
	}
	for i := range r.Results {
		for _, event := range r.Results[i].Events {
			size += perEvent + len(event.Detail)
		}
	}
	return size
}

// reset empties the buffer after the state was replaced by a snapshot at index.
func (e *entryBuffer) reset(index uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.base = index
	e.records = nil
	e.size = 0
	e.notifyReaders()
}

// addObservations records events that this replica observed and that are not in the Raft log.
func (e *entryBuffer) addObservations(news []api.Event) {
	if len(news) == 0 {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.observations.add(news)
	e.notifyReaders()
}

// observationsFrom returns the observations starting at a sequence number, and the next sequence
// number.
func (e *entryBuffer) observationsFrom(number int) ([]api.Event, int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.observations.startingAt(number)
}

// firstObservations returns the stored observations to send to a client, and the sequence number of the first one to
// send from memory. The "last" argument is the index of the last log entry that the client already has.
func (e *entryBuffer) firstObservations(since api.Since, last uint64) (stored iter.Seq[api.Event], number int) {
	all, end := e.observationsFrom(0)
	stored = slices.Values([]api.Event(nil))
	if !since.Seen || (since.Moment == "" && since.ID == "") {
		return stored, end
	}
	m, _ := history.ParseMoment(since.Moment, time.Now()) // streamStart has already validated since.Moment
	isWanted := func(v api.Event) bool { return v.Index >= last && !v.Time.Before(m.Time) }
	if since.ID == "" { // a client that resumes has had them
		from := m.Time
		for rec := range e.readArchived(max(m.Index, 1), m.Index+1) {
			if m.Index > 0 && from.IsZero() {
				from = time.UnixMilli(rec.Entry.Time).Add(-time.Minute) // allow for clock skew
			}
		}
		stored = e.stored.between(from, startOf(all), isWanted)
	}
	if i := slices.IndexFunc(all, isWanted); i >= 0 {
		return stored, end - len(all) + i
	}
	return stored, end
}

func (e *entryBuffer) notifyReaders() {
	if e.more != nil {
		close(e.more)
	}
	e.more = make(chan struct{})
}

func (e *entryBuffer) lastIndex() uint64 {
	if len(e.records) == 0 {
		return e.base
	}
	return e.records[len(e.records)-1].Index
}

// recordsAfter returns the entries after the given index if they are all in memory. Otherwise it
// returns none, and the caller must read the entries up to the returned base index from the
// archive. The returned channel is closed when the buffer next changes.
func (e *entryBuffer) recordsAfter(index uint64) (records []archive.Record, base uint64, more <-chan struct{}) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if index < e.base {
		return nil, e.base, e.more
	}
	from := sort.Search(len(e.records), func(i int) bool { return e.records[i].Index > index })
	return e.records[from:], e.base, e.more
}

// readArchived iterates over archived entries. It skips unreadable entries, which the client sees
// as a GAP event.
func (e *entryBuffer) readArchived(from, to uint64) iter.Seq[archive.Record] {
	return func(yield func(archive.Record) bool) {
		r, err := archive.OpenReader(e.dir)
		if err != nil {
			e.log.Debug("failed to read the archive", "error", err)
			return
		}
		for rec, err := range r.Records(from, to) {
			if err != nil {
				e.log.Debug("failed to read the archive", "error", err)
				continue
			}
			if !yield(rec) {
				return
			}
		}
	}
}

// stream implements Log.Stream.
func (e *entryBuffer) stream(ctx context.Context, since api.Since, newest uint64) (iter.Seq[api.Event], error) {
	last, position, err := e.streamStart(since, newest)
	if err != nil {
		return nil, err
	}
	return func(yield func(api.Event) bool) {
		stored, number := e.firstObservations(since, last)
		nextStored, stop := iter.Pull(stored)
		defer stop()
		s := eventStream{
			buffer: e, since: since, yield: yield,
			startIndex: last + 1, startPosition: position,
			read: last, sent: last, observation: number, nextStored: nextStored,
		}
		s.stored, _ = nextStored()
		s.run(ctx)
	}, nil
}

// streamStart returns the index of the last entry that the client has received completely, and the
// number of events it has received of the next entry.
func (e *entryBuffer) streamStart(since api.Since, newest uint64) (index uint64, events int, err error) {
	if since.ID != "" {
		if _, err := fmt.Sscanf(since.ID, "%d.%d", &index, &events); err != nil || index == 0 {
			return 0, 0, api.InvalidRequestError{Field: "Last-Event-ID", Err: fmt.Errorf("%q: must be INDEX.POSITION", since.ID)}
		}
		return index - 1, events + 1, nil
	}
	if since.Moment == "" {
		return newest, 0, nil
	}
	m, err := history.ParseMoment(since.Moment, time.Now())
	if err != nil {
		return 0, 0, api.InvalidRequestError{Field: "since", Err: err}
	}
	if m.Time.IsZero() {
		return m.Index, 0, nil
	}
	r, err := archive.OpenReader(e.dir)
	isEmpty := err == nil && r.Info()[0].Entries == 0
	if isEmpty || errors.Is(err, archive.ErrNone) {
		return 0, 0, nil // no entry has been archived yet, so start at the first entry in memory
	}
	if err != nil {
		return 0, 0, err
	}
	first, err := m.FirstIn(r)
	return max(first, 1) - 1, 0, err
}
