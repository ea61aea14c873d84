package local

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// errFull is why a run ended early.
var errFull = errors.New("the disk that holds the results is full")

// reserve is what a replica gives back when its disk is full.
const reserve = 16 << 20

// room is how many bytes must be free on the disk of the record. What the replicas give back must not hide
// that it was full.
func (c *Config) room() uint64 { return uint64(c.Replicas+1) * reserve }

// withRoom does a run as long as so many bytes are free in dir. On a full disk the replicas lose what no
// fault took from them.
func withRoom(ctx context.Context, dir string, least uint64, run func(context.Context) error) error {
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
				end(errFull)
			}
			syncutil.Sleep(ctx, 100*time.Millisecond)
		}
	}()
	err := run(ctx)
	if full() || errors.Is(err, syscall.ENOSPC) {
		end(errFull)
	}
	end(nil)
	<-watched
	if context.Cause(ctx) != errFull {
		return err
	}
	// No replica runs any more. What they kept in reserve is enough for the report.
	kept, _ := filepath.Glob(filepath.Join(dir, "lb*", "ballast"))
	for _, file := range kept {
		os.Remove(file)
	}
	return errors.Join(errFull, history.SetFull(dir))
}
