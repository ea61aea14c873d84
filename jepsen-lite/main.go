// jepsen-lite breaks a cluster of real replicas on purpose, and proves from a record of everything
// that nothing was lost. docs/jepsen-lite.md says how to read what it prints.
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

// command is one word that may follow jepsen-lite. It returns the exit code.
type command struct {
	name, args string
	run        func(ctx context.Context, args []string, stdout, stderr io.Writer) int
}

func commands() []command {
	return []command{
		{"smoke", "", smoke},
		{"run", "", run},
		{"sim", "", sim.Command},
		{"check", "DIR", judge},
		{"self-test", "", selftest.Command},
		{"list", "", list},
	}
}

func usage(w io.Writer) {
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
	context.AfterFunc(ctx, stop) // a second Ctrl-C ends the program at once
	os.Exit(start(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// start runs the command that the arguments name. It returns the exit code.
func start(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	if len(args) == 0 {
		usage(stderr)
		return flags.Misuse
	}
	for _, c := range commands() {
		if c.name == args[0] {
			return c.run(ctx, args[1:], stdout, stderr)
		}
	}
	switch args[0] {
	case "help", "--help", "-help", "-h":
		usage(stdout)
		return 0
	}
	fmt.Fprintf(stderr, "jepsen-lite: unknown command %q. Run jepsen-lite --help for a list\n", args[0])
	return flags.Misuse
}
