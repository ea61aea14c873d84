package local

import (
	"context"
	"errors"
	"fmt"
	"math"
	"syscall"
	"testing"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// A run ends when the results disk is full, and its results are marked accordingly.
func TestFullDiskEndsRun(t *testing.T) {
	broken := errors.New("broken")
	for _, x := range []struct {
		name     string
		least    uint64
		run      func(context.Context) error
		want     error
		wantFull bool
	}{
		{"there is room", 0, func(context.Context) error { return nil }, nil, false},
		{"there is room, and the run fails", 0, func(context.Context) error { return broken }, broken, false},
		{"no room", math.MaxUint64, func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }, errDiskFull, true},
		{"no room for a moment", 0, func(context.Context) error { return fmt.Errorf("history.jsonl: %w", syscall.ENOSPC) }, errDiskFull, true},
	} {
		dir := t.TempDir()
		if err := withFreeSpace(t.Context(), dir, x.least, x.run); !errors.Is(err, x.want) || history.IsFull(dir) != x.wantFull {
			t.Errorf("%s: %v, noted that the disk is full: %t; want %v, %t", x.name, err, history.IsFull(dir), x.want, x.wantFull)
		}
	}
}
