package raftnode

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/raftnode/internal/fsutil"
)

const (
	ballastSize = 16 << 20 // bbolt's file grows by as much at a time
	diskLow     = 4 << 20  // bytes free below which the disk counts as full
)

// ballast is a file that reserves room on the disk. When the disk is full, the file is
// removed. Raft can then still write what it must: votes, snapshots, and what the others
// agree on. Meanwhile this replica takes no message of its own workers. As soon as there is
// room for the file again, it is put back and the replica goes on.
type ballast struct {
	dir  string // the data directory
	log  *slog.Logger
	room func() // called when the disk is no longer full

	full atomic.Pointer[time.Time] // since when the disk is full; nil: it is not
	free atomic.Uint64             // bytes, as last looked
}

func (b *ballast) path() string { return filepath.Join(b.dir, "ballast") }

// start makes room before anything is written, if the disk is full. The disk also counts as
// full if there is no ballast and no room for it.
func (b *ballast) start() {
	free, err := fsutil.Free(b.dir)
	if err != nil {
		return
	}
	_, missing := os.Stat(b.path())
	if free < diskLow || missing != nil && free < ballastSize+2*diskLow {
		b.drop(free)
	}
}

// drop makes room for Raft. The disk counts as full until the ballast can be put back.
func (b *ballast) drop(free uint64) {
	now := time.Now()
	b.full.Store(&now)
	b.log.Warn("disk full", "free", free, "advice", "this replica rejects MCMP messages until disk space is freed")
	_ = os.Remove(b.path())
}

// watch looks at the room on the disk until ctx ends. unwritten returns why the log could not
// be written, if so.
func (b *ballast) watch(ctx context.Context, unwritten func() error) {
	for {
		if free, err := fsutil.Free(b.dir); err == nil {
			b.free.Store(free)
			b.adjust(free, noSpace(unwritten()))
		}
		if syncutil.Sleep(ctx, 500*time.Millisecond) != nil {
			return
		}
	}
}

// adjust removes the ballast or puts it back. free is how many bytes are left, refused says
// that a write failed for want of room.
func (b *ballast) adjust(free uint64, refused bool) {
	info, err := os.Stat(b.path())
	there := err == nil && info.Size() == ballastSize
	switch full := b.full.Load() != nil; {
	case !full && (refused || free < diskLow):
		b.drop(free)
	case there && !full, refused, free < ballastSize+2*diskLow:
	default:
		if err := fsutil.Fill(b.path(), ballastSize); err != nil {
			_ = os.Remove(b.path())
			return
		}
		if full {
			b.full.Store(nil)
			b.log.Info("disk has room again", "free", free)
			b.room()
		}
	}
}

// noSpace: there is no room on the disk, or none left of this user's quota.
func noSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// err refuses what would add to a full disk.
func (b *ballast) err() error {
	if b.full.Load() != nil {
		return fmt.Errorf("%w: %w", ErrUnwritable, syscall.ENOSPC)
	}
	return nil
}

// problems says that the disk is full, if it is.
func (b *ballast) problems(replica string) []Problem {
	t := b.full.Load()
	if t == nil {
		return nil
	}
	return []Problem{{Code: problem.DiskFull, Replica: replica, Since: *t,
		Detail: fmt.Sprintf("disk full: %d MiB free at %s; MCMP messages are rejected", b.free.Load()>>20, b.dir)}}
}
