package local

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// errDiskFull ends a run when the results disk is full.
var errDiskFull = errors.New("the disk that holds the results is full")

// ballastSize is the space that a replica frees when its disk is full.
const ballastSize = 16 << 20

// minFreeSpace returns the number of bytes that must remain free on the results disk. It exceeds
// what the replicas can free, so that removing their ballast cannot hide a full disk.
func (c *Config) minFreeSpace() uint64 { return uint64(c.Replicas+1) * ballastSize }

// withFreeSpace calls the run function, and cancels its context if the free space in dir falls
// below the given number of bytes. On a full disk, replicas would lose data for reasons unrelated
// to the injected faults.
func withFreeSpace(ctx context.Context, dir string, least uint64, run func(context.Context) error) error {
	ctx, end := context.WithCancelCause(ctx)
	full := func() bool {
		free, err := history.Free(dir)
		return err == nil && free < least
	}
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		for ctx.Err() == nil {
			if full() {
				end(errDiskFull)
			}
			syncutil.Sleep(ctx, 100*time.Millisecond)
		}
	}()
	err := run(ctx)
	if full() || errors.Is(err, syscall.ENOSPC) {
		end(errDiskFull)
	}
	end(nil)
	<-watched
	if context.Cause(ctx) != errDiskFull {
		return err
	}
	// All replicas have exited. Removing their ballast frees enough space for the report.
	kept, _ := filepath.Glob(filepath.Join(dir, "lb*", "ballast"))
	for _, file := range kept {
		os.Remove(file)
	}
	return errors.Join(errDiskFull, history.SetFull(dir))
}
