package raftnode

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/syncutil"
)

const (
	ballastSize  = 16 << 20 // matches the increment by which bbolt grows its file
	minFreeBytes = 4 << 20  // with less free space, the disk is considered full
)

// A ballast is a file that reserves disk space for Raft. When the disk fills up, the file is
// deleted so that Raft can still write votes, snapshots and the entries that the other replicas
// commit. While the disk is full, the replica rejects MCMP messages from its own workers. Once
// there is enough free space, it recreates the file and accepts messages again.
type ballast struct {
	dir          string // the data directory
	log          *slog.Logger
	onSpaceFreed func() // called when the disk is no longer full

	full atomic.Pointer[time.Time] // when the disk became full; nil if it is not full
	free atomic.Uint64             // free bytes at the last check
}

func (b *ballast) path() string { return filepath.Join(b.dir, "ballast") }

// checkAtStartup releases the ballast before the first write if the disk is full. The disk is also
// considered full if the ballast is missing and there is not enough space to create it.
func (b *ballast) checkAtStartup() {
	free, err := fsutil.Free(b.dir)
	if err != nil {
		return
	}
	_, missing := os.Stat(b.path())
	if free < minFreeBytes || (missing != nil && free < ballastSize+2*minFreeBytes) {
		b.releaseSpace(free)
	}
}

// releaseSpace deletes the ballast. The disk is considered full until the file can be recreated.
func (b *ballast) releaseSpace(free uint64) {
	now := time.Now()
	b.full.Store(&now)
	b.log.Warn("disk full", "free", free, "advice", "this replica rejects MCMP messages until disk space is freed")
	_ = os.Remove(b.path())
}

// monitorFreeSpace polls the free disk space until ctx is done. The unwritten callback returns the
// current write error of the Raft log, if any.
func (b *ballast) monitorFreeSpace(ctx context.Context, unwritten func() error) {
	for {
		if free, err := fsutil.Free(b.dir); err == nil {
			b.free.Store(free)
			b.adjustToFreeSpace(free, isNoSpace(unwritten()))
		}
		if syncutil.Sleep(ctx, 500*time.Millisecond) != nil {
			return
		}
	}
}

// adjustToFreeSpace deletes or recreates the ballast, given the free space in bytes. The refused
// argument is true if a write has failed for lack of space.
func (b *ballast) adjustToFreeSpace(free uint64, refused bool) {
	info, err := os.Stat(b.path())
	there := err == nil && info.Size() == ballastSize
	switch full := b.full.Load() != nil; {
	case !full && (refused || free < minFreeBytes):
		b.releaseSpace(free)
	case there && !full, refused, free < ballastSize+2*minFreeBytes:
	default:
		if err := fsutil.Fill(b.path(), ballastSize); err != nil {
			_ = os.Remove(b.path())
			return
		}
		if full {
			b.full.Store(nil)
			b.log.Info("disk has room again", "free", free)
			b.onSpaceFreed()
		}
	}
}

// isNoSpace reports whether err means that the disk is full or the disk quota is exhausted.
func isNoSpace(err error) bool {
	return oserr.Is(err, syscall.ENOSPC, syscall.EDQUOT)
}

// errIfFull returns an error that wraps ErrUnwritable if the disk is full.
func (b *ballast) errIfFull() error {
	if b.full.Load() != nil {
		return fmt.Errorf("%w: %w", ErrUnwritable, syscall.ENOSPC)
	}
	return nil
}

// problems returns the disk_full problem if the disk is full.
func (b *ballast) problems(replica string) []Problem {
	t := b.full.Load()
	if t == nil {
		return nil
	}
	return []Problem{{Code: problem.DiskFull, Replica: replica, Since: *t,
		Detail: fmt.Sprintf("disk full: %d MiB free at %s; workers' messages apply only on this replica", b.free.Load()>>20, b.dir)}}
}
