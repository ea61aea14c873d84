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

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/output"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/internal/textfmt"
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
	var current cmdutil.Connection
	edit := func(text string) string { return current.AddToSuggestions(text) }
	// Escape control characters, so that names from workers and operators cannot control the
	// terminal.
	g := &cmdutil.Globals{Stdin: stdin, Stderr: &textfmt.Stream{Writer: stderr, Edit: edit}}
	g.Stdout = &textfmt.Stream{Writer: stdout, Edit: edit, Exact: func() bool { return g.Format == "json" }}
	root := rootCommand(g)
	root.PersistentPreRun = func(cmd *cobra.Command, _ []string) { current = cmdutil.ConnectionOf(cmd) }
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	code := exitCode(err)
	var silent exit.Code
	var usage exit.UsageError
	var own exit.UnprefixedError
	switch {
	case err == nil || errors.As(err, &silent) || err == context.Canceled: // Ctrl-C needs no message
	case errors.As(err, &usage):
		output.PrintWithTimeout(g.Stderr, g.FormatError(err, fmt.Sprintf("Run %q.", cmd.CommandPath()+" --help")))
	case errors.As(err, &own):
		output.PrintWithTimeout(g.Stderr, own.Error()+"\n")
	default:
		output.PrintWithTimeout(g.Stderr, g.FormatError(err, ""))
	}
	if code == 1 && ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return 130
	}
	return code
}
