package output

import (
	"context"
	"io"
	"time"
)

// Interruptible calls a function that cannot be canceled, such as a read from the terminal. If ctx
// is canceled first, it returns immediately and leaves the function running until the process
// exits.
func Interruptible(ctx context.Context, run func() error) error {
	done := make(chan error, 1)
	go func() { done <- run() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// PrintWithTimeout writes text to w, but waits at most five seconds. A replica must be able to
// start and exit even if its terminal is suspended or its output pipe is full.
func PrintWithTimeout(w io.Writer, text string) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_ = Interruptible(ctx, func() error { // there is nowhere else to report an error
		_, err := io.WriteString(w, text)
		return err
	})
}
