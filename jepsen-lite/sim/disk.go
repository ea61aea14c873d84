package sim

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/raftnode"
)

// Disk simulates the disk that holds a replica's log. It can be slow, full or failing, and can lose
// unsynced data. Its files are real.
type Disk struct {
	dir string // the replica's data directory

	mu      sync.Mutex
	latency time.Duration // duration of a write, including its fsync
	failure error         // the error that writes return, or nil
	failed  int           // number of failed writes so far

	unsynced int               // number of writes without an fsync; see afterWrite
	synced   map[string][]byte // content of each file as of its last simulated sync
}

// defaultLatency is the write latency of an SSD.
const defaultLatency = 500 * time.Microsecond

// ballastPath returns the path of the file with which a replica reserves space for a full disk.
func (d *Disk) ballastPath() string { return filepath.Join(d.dir, "ballast") }

// prepareDir creates the data directory with a sparse ballast file. A fully allocated ballast file
// would double the replica's startup time.
func (d *Disk) prepareDir() error {
	if err := os.RemoveAll(d.ballastPath()); err != nil {
		return err
	}
	if err := os.MkdirAll(d.dir, 0o700); err != nil {
		return err
	}
	f, err := os.Create(d.ballastPath())
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(16<<20), f.Close())
}

// Slow sets the write latency. Zero restores the default.
func (d *Disk) Slow(latency time.Duration) {
	latency = cmp.Or(latency, defaultLatency)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.latency = latency
}

// Fail makes log writes fail with err. With syscall.EIO, all writes fail. With syscall.ENOSPC, only
// appends fail, until the replica frees space by removing its ballast. A nil err repairs the disk.
func (d *Disk) Fail(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failure = err
	if info, e := os.Stat(d.ballastPath()); err == nil && e == nil && info.IsDir() {
		_ = os.RemoveAll(d.ballastPath())
	}
}

// Failed returns how many writes have failed so far.
func (d *Disk) Failed() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.failed
}

// injectedError returns the error for a write, if any, and whether the data reaches the file
// despite the error.
func (d *Disk) injectedError(kind raftnode.LogWrite) (err error, written bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.failure == nil || (d.failure == syscall.ENOSPC && (kind != raftnode.WriteEntries || d.ballastRemoved())) {
		return nil, false
	}
	d.failed++
	return d.failure, d.failed%2 == 0
}

// ballastRemoved reports whether the replica has removed its ballast file. If so, it puts a
// directory in the file's place. Otherwise the replica could recreate the ballast, because the real
// file system is not full.
func (d *Disk) ballastRemoved() bool {
	info, err := os.Stat(d.ballastPath())
	if errors.Is(err, fs.ErrNotExist) {
		return os.MkdirAll(filepath.Join(d.ballastPath(), "full"), 0o700) == nil
	}
	return err == nil && info.IsDir()
}

// waitHalfWrite waits for half of the write latency, or until end is closed.
func (d *Disk) waitHalfWrite(end <-chan struct{}) {
	d.mu.Lock()
	half := d.latency / 2
	d.mu.Unlock()
	select {
	case <-end:
	case <-time.After(half):
	}
}

// FlipBit corrupts the Raft log file by flipping one bit in every occurrence of the given text,
// such as a worker's name. The replica must be stopped.
func (d *Disk) FlipBit(text string) error {
	path := filepath.Join(d.dir, "raft", "log.db")
	file, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("flip a bit: %w", err)
	}
	flipped := []byte(text)
	flipped[len(flipped)-1] ^= 1
	damaged := bytes.ReplaceAll(file, []byte(text), flipped)
	if bytes.Equal(damaged, file) {
		return fmt.Errorf("flip a bit: %s is not in the log", text)
	}
	return os.WriteFile(path, damaged, 0o600)
}

// loseUnsynced simulates a power loss. It truncates the most recently written archive segment,
// because a segment is synced only when it is full or closed. The Raft log loses data only with a
// planted bug, because normally each log write either ends with an fsync or fails.
func (d *Disk) loseUnsynced() error {
	if err := d.revertLog(); err != nil {
		return err
	}
	files, err := filepath.Glob(filepath.Join(d.dir, "archive", "*.seg"))
	if err != nil || len(files) == 0 {
		return err
	}
	var live string
	var last os.FileInfo
	for _, f := range files {
		info, err := os.Stat(f)
		if err != nil {
			return err
		}
		if last == nil || info.ModTime().After(last.ModTime()) {
			live, last = f, info
		}
	}
	return os.Truncate(live, last.Size()*3/4)
}

// logFile routes the log writes of one process through a Disk.
type logFile struct {
	disk  *Disk
	crash func() // kills the process

	once sync.Once
	dead chan struct{} // closed by detach

	stuck time.Time // when writes of the Raft term or vote started to fail; zero if they succeed
}

// maxStuckTime is how long writes of the Raft term or vote can fail before the simulation kills the
// process. It is below the 30 s after which the replica would exit on its own, because that exit
// leaks goroutines when the process is only simulated.
const maxStuckTime = 25 * time.Second

var (
	errNoProcess = errors.New("the process was killed")
	errStuck     = errors.New("the disk has failed for too long")
)

// detach makes all further writes fail. A write in progress may or may not reach the disk.
func (f *logFile) detach() { f.once.Do(func() { close(f.dead) }) }

func (f *logFile) write(kind raftnode.LogWrite, write func() error) error {
	switch kind {
	case raftnode.WriteClose:
		// A killed process must not mark its log as cleanly closed.
		return errors.Join(write(), f.checkAlive())
	case raftnode.WriteVote:
		return f.writeVote(func() error { return f.attemptWrite(kind, write) })
	}
	return f.attemptWrite(kind, write)
}

// writeVote writes the Raft term or vote. The replica retries such a write until it succeeds, so
// once the process has been killed, writeVote reports success to let Raft shut down. The false
// success has no effect outside the killed process.
func (f *logFile) writeVote(write func() error) error {
	err := write()
	if err == nil {
		f.stuck = time.Time{}
		return nil
	}
	if f.stuck.IsZero() {
		f.stuck = time.Now()
	}
	if time.Since(f.stuck) >= maxStuckTime {
		f.crash()
	}
	if f.checkAlive() != nil {
		return nil
	}
	return err
}

// attemptWrite performs a write halfway through the simulated latency. A process can therefore be
// killed either before the data is on disk, or after the data is on disk but before the write
// returns.
func (f *logFile) attemptWrite(kind raftnode.LogWrite, write func() error) error {
	f.disk.waitHalfWrite(f.dead)
	if err := f.checkAlive(); err != nil {
		return err
	}
	err, written := f.disk.injectedError(kind)
	if err == nil || written {
		err = errors.Join(err, write(), f.disk.afterWrite())
	}
	if err != nil {
		return err
	}
	f.disk.waitHalfWrite(f.dead)
	return f.checkAlive()
}

func (f *logFile) checkAlive() error {
	select {
	case <-f.dead:
		return errNoProcess
	default:
		return nil
	}
}
