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
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/app/server"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Main runs the command line of this process and returns its exit code. linkedVersion and
// linkedRevision are the values that the linker set in package main.
func Main(linkedVersion, linkedRevision string) int {
	version, revision = linkedVersion, linkedRevision
	if info, ok := debug.ReadBuildInfo(); ok && version == "dev" {
		version, revision = versionFromBuildInfo(info)
	}
	return run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
}

// run executes a command line and returns its exit code: 0 for success, 1 for failure, 2 for
// invalid usage or configuration, 3 if the command completed and has findings, and 130 if it was
// interrupted.
func run(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	// Escape control characters, so that names from workers and operators cannot control the
	// terminal.
	g := &globals{stdin: stdin, stderr: &textfmt.Stream{Writer: stderr}}
	g.stdout = &textfmt.Stream{Writer: stdout, Exact: func() bool { return g.output == "json" }}
	root := rootCommand(g)
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	code := exitCode(err)
	var silent exitCodeError
	var usage usageError
	switch {
	case err == nil || errors.As(err, &silent) || err == context.Canceled: // Ctrl-C needs no message
	case errors.As(err, &usage):
		printWithTimeout(g.stderr, g.formatError(err, fmt.Sprintf("Run %q.", cmd.CommandPath()+" --help")))
	default:
		var own unprefixedError
		if errors.As(err, &own) {
			printWithTimeout(g.stderr, own.Error()+"\n")
			break
		}
		printWithTimeout(g.stderr, g.formatError(err, ""))
	}
	if code == 1 && ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return 130
	}
	return code
}

// formatError formats err for the terminal, followed by its hint. If err has no hint, the given one
// is used.
func (g *globals) formatError(err error, hint string) string {
	what := err.Error()
	if errors.Is(err, context.Canceled) {
		what = "interrupted"
	}
	var lines strings.Builder
	for line := range strings.Lines("quorate: " + what) {
		lines.WriteString(textfmt.Fold(g.stderr, strings.TrimRight(line, "\n"), "         ") + "\n")
	}
	if h, ok := errors.AsType[textfmt.Hinted](err); ok {
		hint = h.Hint
	}
	for line := range strings.Lines(hint) {
		lines.WriteString("  " + textfmt.Fold(g.stderr, strings.TrimSpace(line), "  ") + "\n")
	}
	return lines.String()
}

// printWithTimeout writes text to w, but waits at most five seconds. A replica must be able to
// start and exit even if its terminal is suspended or its output pipe is full.
func printWithTimeout(w io.Writer, text string) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = io.WriteString(w, text)
	}()
	select {
	case <-done:
	case <-time.After(5 * time.Second):
	}
}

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

// exitCodeError makes the process exit with this code without printing a message.
type exitCodeError int

func (e exitCodeError) Error() string { return fmt.Sprintf("exit %d", int(e)) }

// usageError reports an invalid argument or flag. It results in exit code 2 and a pointer to
// --help.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// unprefixedError is an error that is printed without the "quorate: " prefix.
type unprefixedError struct{ error }

func exitCode(err error) int {
	var e exitCodeError
	var u usageError
	var c server.ConfigError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &e):
		return int(e)
	case errors.As(err, &u), errors.As(err, &c):
		return 2
	}
	return 1
}

const (
	groupStart    = "start"
	groupInspect  = "look"
	groupChange   = "change"
	groupHistory  = "history"
	groupMaintain = "maintain"
)

func rootCommand(g *globals) *cobra.Command {
	showVersion := false
	root := &cobra.Command{
		Use:   "quorate",
		Short: "Run and operate a highly available load balancer for Tomcat and WildFly",
		Long: `quorate is an HTTP reverse proxy and load balancer that replaces Apache httpd
with mod_cluster. Workers register through mod_cluster's protocol (MCMP), and
the replicas share the registrations through Raft.`,
		Example: `  quorate demo
  quorate serve --config /etc/quorate/quorate.yaml
  quorate status`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          unknownCommand,

		SuggestionsMinimumDistance: 2,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if showVersion {
				return writeVersion(g.stdout)
			}
			return cmd.Help()
		},
	}
	root.Flags().BoolVar(&showVersion, "version", false, "show version information")
	root.SetOut(g.stdout)
	root.SetErr(g.stderr)
	root.AddGroup(&cobra.Group{ID: groupStart, Title: "Setup commands:"}, &cobra.Group{ID: groupInspect, Title: "Inspection commands:"},
		&cobra.Group{ID: groupChange, Title: "Traffic control commands:"}, &cobra.Group{ID: groupHistory, Title: "History commands:"},
		&cobra.Group{ID: groupMaintain, Title: "Maintenance commands:"})
	root.SetHelpCommandGroupID(groupMaintain)
	root.SetCompletionCommandGroupID(groupMaintain)
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		if c == root && c.Flags().NArg() > 0 { // the flag belongs to a misspelled command
			return usageError{unknownCommand(c, c.Flags().Args())}
		}
		return usageError{rewordFlagError(err)}
	})
	root.PersistentFlags().BoolVar(&g.noColor, "no-color", false, "disable colored output")
	root.AddCommand(
		serveCommand(g),
		demoCommand(g),
		initCommand(g),
		secretCommand(g),

		statusCommand(g),
		workersCommand(g),
		replicasCommand(g),
		whyCommand(g),
		eventsCommand(g),
		contextsCommand(g),
		healthCommand(g),

		drainCommand(g),
		holdCommand(g),
		releaseCommand(g),

		replayCommand(g),

		configCommand(g),
		tokenCommand(g),
		backupCommand(g),
		restoreCommand(g),
		migrateCommand(g),
		doctorCommand(g),
		recoverCommand(g),
		versionCommand(g),
		checkLogCommand(g),
	)
	wrapArgs(root)
	setUpHelp(root)
	return root
}

// unknownCommand rejects arguments of the root command, and suggests similar commands.
func unknownCommand(root *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	suggestion := ""
	if similar := root.SuggestionsFor(args[0]); len(similar) > 0 {
		suggestion = "; did you mean " + strings.Join(similar, " or ") + "?"
	}
	return fmt.Errorf("unknown command %q for %q%s", args[0], root.CommandPath(), suggestion)
}

// wrapArgs turns cobra's errors about arguments and unknown commands into usage errors.
func wrapArgs(c *cobra.Command) {
	if check := c.Args; check != nil {
		c.Args = func(cmd *cobra.Command, args []string) error {
			if err := check(cmd, args); err != nil {
				return usageError{err}
			}
			return nil
		}
	}
	for _, sub := range c.Commands() {
		wrapArgs(sub)
	}
}

// rewordFlagError replaces the strconv error for an invalid flag value with a description of the
// valid values.
func rewordFlagError(err error) error {
	invalid, isValue := errors.AsType[*pflag.InvalidValueError](err)
	number, isNumber := errors.AsType[*strconv.NumError](err)
	if !isValue || !isNumber {
		return err
	}
	flag, rule := invalid.GetFlag(), "must be a number"
	switch {
	case errors.Is(number, strconv.ErrRange):
		rule = "out of range"
	case flag.Value.Type() == "bool":
		rule = "must be true or false"
	}
	name := "--" + flag.Name
	if flag.Shorthand != "" {
		name = "-" + flag.Shorthand + ", " + name
	}
	return fmt.Errorf("invalid argument %q for %q flag: %s", invalid.GetValue(), name, rule)
}
