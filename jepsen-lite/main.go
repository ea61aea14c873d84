// jepsen-lite injects faults into a cluster of real replicas under load, records the history, and
// checks it against quorate's guarantees. docs/internals/jepsen-lite.md explains its output.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/quorate/quorate/jepsen-lite/flags"
	"github.com/quorate/quorate/jepsen-lite/selftest"
	"github.com/quorate/quorate/jepsen-lite/sim"
)

// command is a subcommand. Its run function returns the exit code.
type command struct {
	name, args string
	run        func(ctx context.Context, args []string, stdout, stderr io.Writer) int
}

func commands() []command {
	return []command{
		{"smoke", "", smokeCommand},
		{"run", "", runCommand},
		{"sim", "", sim.Command},
		{"check", "DIR", checkCommand},
		{"self-test", "", selftest.Command},
		{"list", "", listCommand},
	}
}

func printUsage(w io.Writer) {
	fmt.Fprintln(w, "jepsen-lite injects faults into a quorate cluster under load and checks the recorded history.\n\nUsage:")
	for _, c := range commands() {
		fmt.Fprintf(w, "  jepsen-lite %-11s %s\n", strings.TrimSpace(c.name+" "+c.args), flags.Summary(c.name))
	}
	fmt.Fprint(w, `
The last line of output is the verdict: held (exit code 0), violation (1) or inconclusive (2).
Run jepsen-lite COMMAND --help for a command's flags.
`)
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second Ctrl-C terminates the process immediately
	os.Exit(dispatch(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// dispatch runs the subcommand that args select and returns its exit code.
func dispatch(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	if len(args) == 0 {
		printUsage(stderr)
		return flags.Misuse
	}
	for _, c := range commands() {
		if c.name == args[0] {
			return c.run(ctx, args[1:], stdout, stderr)
		}
	}
	switch args[0] {
	case "help", "--help", "-help", "-h":
		printUsage(stdout)
		return 0
	}
	fmt.Fprintf(stderr, "jepsen-lite: unknown command %q. Run jepsen-lite --help for a list\n", args[0])
	return flags.Misuse
}
