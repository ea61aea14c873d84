// Package cli implements the quorate command: its subcommands, flags and terminal output.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/spf13/cobra"
)

// Main runs the command line of this process and returns its exit code. linkedVersion and
// linkedRevision are the values that the linker set in package main.
func Main(linkedVersion, linkedRevision string) int {
	version, revision = linkedVersion, linkedRevision
	if info, ok := debug.ReadBuildInfo(); ok && version == "dev" {
		version, revision = versionFromBuildInfo(info)
	}
	return hostenv.RunMain(func(ctx context.Context) int {
		return runContext(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	})
}

// runContext executes a command line and returns its exit code: 0 for success, 1 for failure, 2 for
// invalid usage or configuration, 3 if the command completed but found problems, and 130 if it was
// interrupted.
func runContext(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	var current connection
	edit := func(text string) string { return current.addToSuggestions(text) }
	// Escape control characters, so that names from workers and operators cannot control the
	// terminal.
	g := &globals{stdin: stdin, stderr: &textfmt.Stream{Writer: stderr, Edit: edit}}
	g.stdout = &textfmt.Stream{Writer: stdout, Edit: edit, Exact: func() bool { return g.output == "json" }}
	root := rootCommand(g)
	root.PersistentPreRun = func(cmd *cobra.Command, _ []string) { current = connectionOf(cmd) }
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	code := exitCode(err)
	var silent exitCodeError
	var usage usageError
	var own unprefixedError
	switch {
	case err == nil || errors.As(err, &silent) || err == context.Canceled: // Ctrl-C needs no message
	case errors.As(err, &usage):
		printWithTimeout(g.stderr, g.formatError(err, fmt.Sprintf("Run %q.", cmd.CommandPath()+" --help")))
	case errors.As(err, &own):
		printWithTimeout(g.stderr, own.Error()+"\n")
	default:
		printWithTimeout(g.stderr, g.formatError(err, ""))
	}
	if code == 1 && ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return 130
	}
	return code
}
