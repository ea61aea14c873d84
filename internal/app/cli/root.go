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
		version, revision = recorded(info)
	}
	return run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
}

// run is main with its arguments and streams as parameters. It returns the exit code: 0 done,
// 1 failed, 2 wrong use or configuration, 3 done and something was found, 130 interrupted.
func run(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	// What workers and operators have chosen must not steer the terminal.
	g := &globals{stdin: stdin, stderr: &textfmt.Stream{Writer: stderr}}
	g.stdout = &textfmt.Stream{Writer: stdout, Exact: func() bool { return g.output == "json" }}
	root := rootCommand(g)
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	code := exitCode(err)
	var silent exit
	var usage usageError
	switch {
	case err == nil || errors.As(err, &silent) || err == context.Canceled: // after Ctrl-C nothing needs to be explained
	case errors.As(err, &usage):
		say(g.stderr, g.complaint(err, fmt.Sprintf("Run %q.", cmd.CommandPath()+" --help")))
	default:
		var own ownText
		if errors.As(err, &own) {
			say(g.stderr, own.Error()+"\n")
			break
		}
		say(g.stderr, g.complaint(err, ""))
	}
	if code == 1 && ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return 130
	}
	return code
}

// complaint is the text of an error and of what to do about it: its own hint, or else the given one.
func (g *globals) complaint(err error, hint string) string {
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

// say writes a text for people. If nobody reads it, the program goes on after 5 s: a replica must
// start and end although its terminal is stopped or its pipe is full.
func say(w io.Writer, text string) {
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

// interruptible runs a function that does not look at ctx, such as a read from a terminal. It
// returns as soon as ctx ends, while the function still runs; the process ends then.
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

// exit is an error that ends the program with a code and prints nothing.
type exit int

func (e exit) Error() string { return fmt.Sprintf("exit %d", int(e)) }

// usageError is a wrong argument or flag. The program ends with 2 and names the help.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// ownText is an error that is printed without "quorate: " before it.
type ownText struct{ error }

func exitCode(err error) int {
	var e exit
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
	groupLook     = "look"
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
	root.AddGroup(&cobra.Group{ID: groupStart, Title: "Setup commands:"}, &cobra.Group{ID: groupLook, Title: "Inspection commands:"},
		&cobra.Group{ID: groupChange, Title: "Traffic control commands:"}, &cobra.Group{ID: groupHistory, Title: "History commands:"},
		&cobra.Group{ID: groupMaintain, Title: "Maintenance commands:"})
	root.SetHelpCommandGroupID(groupMaintain)
	root.SetCompletionCommandGroupID(groupMaintain)
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		if c == root && c.Flags().NArg() > 0 { // the flag belongs to a misspelled command
			return usageError{unknownCommand(c, c.Flags().Args())}
		}
		return usageError{plainValue(err)}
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

// plainValue says what the value of a flag must be, in place of the name of a Go function.
func plainValue(err error) error {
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
