package datadir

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
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/raftnode/internal/logstore"
)

// The sizes that decide whether the disk is full.
const (
	BallastSize  = 16 << 20 // matches the increment by which bbolt grows its file
	MinFreeBytes = 4 << 20  // with less free space, the disk is considered full
)

// A Ballast is a file that reserves disk space for Raft. When the disk fills up, the file is
// deleted so that Raft can still write votes, snapshots and the entries that the other replicas
// commit. While the disk is full, the replica rejects MCMP messages from its own workers. Once
// there is enough free space, it recreates the file and accepts messages again.
type Ballast struct {
	Dir          string // the data directory
	Log          *slog.Logger
	OnSpaceFreed func() // called when the disk is no longer full

	FullSince atomic.Pointer[time.Time] // when the disk became full; nil if it is not full
	Free      atomic.Uint64             // free bytes at the last check
}

func (b *Ballast) path() string { return filepath.Join(b.Dir, "ballast") }

// CheckAtStartup releases the ballast before the first write if the disk is full. The disk is also
// considered full if the ballast is missing and there is not enough space to create it.
func (b *Ballast) CheckAtStartup() {
	free, err := fsutil.Free(b.Dir)
	if err != nil {
		return
	}
	_, missing := os.Stat(b.path())
	if free < MinFreeBytes || (missing != nil && free < BallastSize+2*MinFreeBytes) {
		b.releaseSpace(free)
	}
}

// releaseSpace deletes the ballast. The disk is considered full until the file can be recreated.
func (b *Ballast) releaseSpace(free uint64) {
	now := time.Now()
	b.FullSince.Store(&now)
	b.Log.Warn("disk full", "free", free, "advice", "this replica rejects MCMP messages until disk space is freed")
	_ = os.Remove(b.path())
}

// MonitorFreeSpace polls the free disk space until ctx is done. The unwritten callback returns the
// current write error of the Raft log, if any.
func (b *Ballast) MonitorFreeSpace(ctx context.Context, unwritten func() error) {
	for {
		if free, err := fsutil.Free(b.Dir); err == nil {
			b.Free.Store(free)
			b.AdjustToFreeSpace(free, IsNoSpace(unwritten()))
		}
		if syncutil.Sleep(ctx, 500*time.Millisecond) != nil {
			return
		}
	}
}

// AdjustToFreeSpace deletes or recreates the ballast, given the free space in bytes. The refused
// argument is true if a write has failed for lack of space.
func (b *Ballast) AdjustToFreeSpace(free uint64, refused bool) {
	info, err := os.Stat(b.path())
	there := err == nil && info.Size() == BallastSize
	switch full := b.FullSince.Load() != nil; {
	case !full && (refused || free < MinFreeBytes):
		b.releaseSpace(free)
	case there && !full, refused, free < BallastSize+2*MinFreeBytes:
	default:
		if err := fsutil.Fill(b.path(), BallastSize); err != nil {
			_ = os.Remove(b.path())
			return
		}
		if full {
			b.FullSince.Store(nil)
			b.Log.Info("disk has room again", "free", free)
			b.OnSpaceFreed()
		}
	}
}

// IsNoSpace reports whether err means that the disk is full or the disk quota is exhausted.
func IsNoSpace(err error) bool {
	return oserr.Is(err, syscall.ENOSPC, syscall.EDQUOT)
}

// ErrIfFull returns an error that wraps logstore.ErrUnwritable if the disk is full.
func (b *Ballast) ErrIfFull() error {
	if b.FullSince.Load() != nil {
		return fmt.Errorf("%w: %w", logstore.ErrUnwritable, syscall.ENOSPC)
	}
	return nil
}
