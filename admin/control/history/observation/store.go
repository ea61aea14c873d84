package observation

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/syncutil"
)

const (
	// maxPendingItems limits the events and counts that wait for a slow disk. Beyond it, they are dropped,
	// which leaves a gap.
	maxPendingItems = 50_000
	retryDelay      = 10 * time.Second
	// maxStopDelay is how long a stalled disk can delay the end of Run.
	maxStopDelay = 2 * time.Second
)

// A Store writes the observations of one replica. Only Run and the methods in mirror.go wait for the disk.
type Store struct {
	dir, replica string
	retention    Retention
	log          *slog.Logger

	mu             sync.Mutex
	conditions     Conditions
	pending        []*batch
	pendingItems   int
	fileStart      time.Time // of the current file; zero if the next record starts a new one
	fileItems      int
	lastRecord     time.Time
	lastCheckpoint time.Time
	wake           chan struct{}

	diskMu  sync.Mutex // guards the files and the fields below
	current *os.File
	id      string    // of the current file
	floor   time.Time // files that start before this were deleted for their size, and are not copied again
}

// A batch holds consecutive records of one file.
type batch struct {
	startsFile bool
	records    []record
}

// maxFileItems is the number of events and counts after which a new file starts, which keeps it below
// maxFileBytes unless they are extremely long.
const maxFileItems = 20_000

// NewStore returns the store of a replica in its data directory.
func NewStore(dataDir, replica string, retention Retention, log *slog.Logger) *Store {
	return &Store{dir: filepath.Join(dataDir, DirName), replica: replica, retention: retention, log: log, conditions: Conditions{}, wake: make(chan struct{}, 1)}
}

// Add records what the replica has observed now. Call it about every second, even without events, because
// that shows that the replica is observing.
func (s *Store) Add(now time.Time, events []api.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(events) > 0 || now.Sub(s.lastRecord).Abs() >= heartbeat-time.Second/2 || s.fileStart.IsZero() {
		s.enqueue(record{Time: now.UnixMilli(), Events: storeEvents(events)})
	}
	s.conditions.Apply(events)
}

// Stop records that the replica shuts down, unless it has not observed anything.
func (s *Store) Stop(now time.Time, index uint64, reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.lastRecord.IsZero() {
		s.enqueue(record{Time: now.UnixMilli(), Events: storeEvents([]api.Event{{Op: Shutdown, Time: now, Index: index, Detail: reason}})})
	}
}

// AddTraffic records requests that have completed in the minute that starts at the given time.
func (s *Store) AddTraffic(now, minute time.Time, traffic []Traffic) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(traffic) > 0 && !s.lastRecord.IsZero() {
		s.enqueue(record{Time: now.UnixMilli(), Minute: minute.UnixMilli(), Traffic: traffic})
	}
}

// enqueue queues a record, after a checkpoint if one is due. s.mu must be held.
func (s *Store) enqueue(r record) {
	if early := s.lastRecord.Sub(r.time()); early > 0 && early < time.Second { // concurrent callers have read the clock in another order
		r.Time = s.lastRecord.UnixMilli()
	}
	now := r.time()
	if s.pendingItems > maxPendingItems {
		s.discardPending()
	}
	isFileComplete := now.Sub(s.fileStart) >= fileSpan || s.fileItems >= maxFileItems
	// Times never decrease within a file, even if the clock is set back.
	startsFile := s.fileStart.IsZero() || isFileComplete || now.Before(s.lastRecord)
	if startsFile {
		s.fileStart, s.fileItems = now, -len(s.conditions) // the next file would repeat the first checkpoint, so that does not count
	}
	if startsFile || len(s.pending) == 0 {
		s.pending = append(s.pending, &batch{startsFile: startsFile})
	}
	items := 1 + len(r.Events)
	for i := range r.Traffic {
		items += 2 + len(r.Traffic[i].Standouts) // with all outcomes, the counts are as long as two events
	}
	if startsFile || now.Sub(s.lastCheckpoint) >= checkpointInterval {
		r.Checkpoint = &checkpoint{Version: formatVersion, Replica: s.replica, Open: storeEvents(s.conditions.Sorted())}
		s.lastCheckpoint, items = now, items+len(s.conditions)
	}
	last := s.pending[len(s.pending)-1]
	last.records = append(last.records, r)
	s.lastRecord = now
	s.pendingItems += items
	s.fileItems += items
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Run writes the observations until ctx is done. A failing disk leaves a gap, and is no error.
func (s *Store) Run(ctx context.Context) error {
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.writeUntil(ctx)
	}()
	<-ctx.Done()
	select {
	case <-done:
	case <-time.After(maxStopDelay):
		s.log.Warn("observations are incomplete", "error", "the disk does not respond")
	}
	return nil
}

func (s *Store) writeUntil(ctx context.Context) {
	isFailing := false
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-s.wake:
		}
		err := s.Flush()
		if err != nil && !isFailing {
			s.log.Warn("observations are incomplete", "error", err)
		}
		isFailing = err != nil
		if isFailing {
			syncutil.Sleep(ctx, retryDelay)
		}
	}
	s.Flush() // an error has been logged, or leaves a gap that a reader shows
	s.Close()
}

// Close closes the current file. Run calls it.
func (s *Store) Close() {
	s.diskMu.Lock()
	defer s.diskMu.Unlock()
	s.closeFile()
}

// Flush writes the queued records.
func (s *Store) Flush() error {
	s.diskMu.Lock()
	defer s.diskMu.Unlock()
	s.mu.Lock()
	batches := s.pending
	s.pending, s.pendingItems = nil, 0
	s.mu.Unlock()
	for _, b := range batches {
		if err := s.writeBatch(b); err != nil {
			s.closeFile()
			s.mu.Lock()
			s.discardPending()
			s.mu.Unlock()
			return err
		}
	}
	return nil
}

func (s *Store) writeBatch(b *batch) error {
	if b.startsFile {
		if err := s.createFile(b.records[0].Time); err != nil {
			return err
		}
	}
	if s.current == nil {
		return errors.New("the file is closed")
	}
	var lines []byte
	for i := range b.records {
		lines = b.records[i].appendTo(lines)
	}
	_, err := s.current.Write(lines)
	return err
}

func (s *Store) createFile(start int64) (err error) {
	s.closeFile()
	if err := os.Mkdir(s.dir, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	f := file{dir: s.dir, id: fmt.Sprintf("%013d-%08x", start, rand.Uint32())}
	s.current, err = fsutil.OpenFile(f.path(), os.O_CREATE|os.O_EXCL|os.O_WRONLY|os.O_APPEND, 0o600)
	if err == nil {
		s.id = f.id
	}
	return err
}

func (s *Store) closeFile() {
	if s.current != nil {
		s.current.Close() // each write has reported its error
	}
	s.current, s.id = nil, ""
}

// discardPending drops the records that have not been written, so that the next record starts a new
// file. s.mu must be held.
func (s *Store) discardPending() {
	s.pending = nil
	s.pendingItems = 0
	s.fileStart = time.Time{}
}
