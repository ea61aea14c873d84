package local

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/jepsen-lite/intercept"
)

// disk intercepts the system calls with which a replica process writes to its data directory. It
// tracks unsynced writes, so that a simulated power cut can undo them.
//
// Directory entries are durable immediately, whereas a real power cut can lose unsynced ones.
type disk struct {
	dir string

	mu       sync.Mutex
	state    diskState
	changed  chan struct{} // closed when the state changes
	hit      int           // number of calls that have failed or blocked in the current state
	unsynced []unsyncedWrite
	writes   int // number of writes so far
}

// writebackDelay is the time after which the kernel writes back unsynced data automatically.
const writebackDelay = 30 * time.Second

type diskState string

const (
	stateHealthy      diskState = "works"
	stateFull         diskState = "full"  // writes fail with ENOSPC until the replica removes its ballast file
	stateFailing      diskState = "fails" // writes and syncs return an error
	stateHanging      diskState = "hangs" // writes and syncs block
	stateBlockLogSync diskState = "races" // the next sync of the Raft log blocks, which leaves earlier writes unsynced
)

// unsyncedWrite holds what is needed to undo a write.
type unsyncedWrite struct {
	number int
	when   time.Time
	file   string
	size   int64 // size of the file before the write
	at     int64
	old    []byte
}

// diskCalls selects the system calls that a disk intercepts.
var diskCalls = []intercept.Rule{{Number: intercept.Write}, {Number: intercept.Pwrite},
	{Number: intercept.Fsync}, {Number: intercept.Fdatasync}, {Number: intercept.Fallocate}}

func newDisk(dir string) *disk {
	return &disk{dir: dir, state: stateHealthy, changed: make(chan struct{})}
}

// setState switches the disk to state s and resets the hit count.
func (d *disk) setState(s diskState) {
	d.mu.Lock()
	defer d.mu.Unlock()
	close(d.changed)
	d.state, d.changed, d.hit = s, make(chan struct{}), 0
}

// hitCount returns the number of calls that the current state has affected.
func (d *disk) hitCount() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.hit
}

func (d *disk) handleCall(c *intercept.Call) intercept.Answer {
	file := c.File()
	if !strings.HasPrefix(file, d.dir+"/") {
		return intercept.Answer{}
	}
	syncs := c.Number == intercept.Fsync || c.Number == intercept.Fdatasync
	d.mu.Lock()
	defer d.mu.Unlock()
	for d.state == stateHanging || (d.state == stateBlockLogSync && syncs && d.isUnsyncedLog(file)) {
		d.hit++
		changed := d.changed
		d.mu.Unlock()
		<-changed
		d.mu.Lock()
	}
	switch {
	case d.state == stateFailing:
		d.hit++
		return intercept.Answer{Errno: syscall.EIO}
	case d.state == stateFull && !syncs && (c.Number == intercept.Fallocate || d.hasBallast()):
		d.hit++
		return intercept.Answer{Errno: syscall.ENOSPC}
	case syncs:
		return d.syncFile(file)
	case c.Number != intercept.Fallocate:
		d.recordWrite(c, file)
	}
	return intercept.Answer{}
}

func (d *disk) hasBallast() bool {
	info, err := os.Stat(filepath.Join(d.dir, "ballast"))
	return err == nil && info.Size() > 0
}

// isUnsyncedLog reports whether file is the Raft log and has unsynced writes.
func (d *disk) isUnsyncedLog(file string) bool {
	return filepath.Base(file) == "log.db" && slices.ContainsFunc(d.unsynced, func(w unsyncedWrite) bool { return w.file == file })
}

// syncFile performs the sync on behalf of the process, in order to know when it completes. d.mu
// must be held, and is released during the sync.
func (d *disk) syncFile(file string) intercept.Answer {
	f, err := os.Open(file)
	if err != nil {
		return intercept.Answer{} // the file was removed; let the kernel handle the call
	}
	defer f.Close()
	until := d.writes
	d.mu.Unlock()
	err = f.Sync()
	d.mu.Lock()
	if err != nil {
		return intercept.Answer{Errno: syscall.EIO}
	}
	d.unsynced = slices.DeleteFunc(d.unsynced, func(w unsyncedWrite) bool { return w.file == file && w.number <= until })
	return intercept.Answer{Done: true}
}

// recordWrite saves the data that a write is about to overwrite.
func (d *disk) recordWrite(c *intercept.Call, file string) {
	f, err := os.Open(file)
	if err != nil {
		return
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return
	}
	d.writes++
	for len(d.unsynced) > 0 && time.Since(d.unsynced[0].when) > writebackDelay {
		d.unsynced = d.unsynced[1:]
	}
	w := unsyncedWrite{number: d.writes, when: time.Now(), file: file, size: info.Size(), at: info.Size()}
	if c.Number == intercept.Pwrite { // only pwrite can overwrite data; other writes append
		w.at = int64(c.Args[3])
		w.old = make([]byte, max(0, min(int64(c.Args[2]), w.size-w.at)))
		if _, err := f.ReadAt(w.old, w.at); err != nil {
			return
		}
	}
	d.unsynced = append(d.unsynced, w)
}

// cutPower undoes a random part of the unsynced writes and returns the number of pages and file
// tails that were lost. The process must have exited.
func (d *disk) cutPower(rng *rand.Rand) (lost int, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, w := range slices.Backward(d.unsynced) {
		n, e := w.undo(rng)
		lost, err = lost+n, errors.Join(err, e)
	}
	return lost, err
}

// undo reverts random pages of a write and part of what it appended, because a disk can persist
// pages in any order.
func (w *unsyncedWrite) undo(rng *rand.Rand) (lost int, err error) {
	f, err := os.OpenFile(w.file, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil // the file has been renamed or removed
	}
	if err != nil {
		return 0, err
	}
	defer f.Close()
	at := w.at
	for page := range slices.Chunk(w.old, os.Getpagesize()) {
		if rng.IntN(2) == 0 {
			lost++
			if _, err := f.WriteAt(page, at); err != nil {
				return lost, err
			}
		}
		at += int64(len(page))
	}
	if info, err := f.Stat(); err == nil && info.Size() > w.size {
		lost++
		return lost, f.Truncate(w.size + rng.Int64N(info.Size()-w.size))
	}
	return lost, nil
}
