package cli

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"
)

// interruptible calls a function that cannot be canceled, such as a read from the terminal. If ctx
// is canceled first, it returns immediately and leaves the function running until the process
// exits.
func interruptible(ctx context.Context, run func() error) error {
	done := make(chan error, 1)
	go func() { done <- run() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// interruptibleCommand wraps run so that SIGTERM and Ctrl-C stop the command even while it reads or
// checks files, which can be large or on an unresponsive disk.
func interruptibleCommand(run func(*cobra.Command, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return interruptible(cmd.Context(), func() error { return run(cmd, args) })
	}
}

// printWithTimeout writes text to w, but waits at most five seconds. A replica must be able to
// start and exit even if its terminal is suspended or its output pipe is full.
func printWithTimeout(w io.Writer, text string) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_ = interruptible(ctx, func() error { // there is nowhere else to report an error
		_, err := io.WriteString(w, text)
		return err
	})
}
