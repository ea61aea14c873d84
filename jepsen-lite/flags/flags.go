// Package flags parses the arguments of jepsen-lite's subcommands.
package flags

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"strings"
)

// Misuse is the exit code for invalid arguments.
const Misuse = 2

// Set describes the flags and the required positional arguments of a subcommand.
type Set struct {
	*flag.FlagSet
	words []string
}

// New returns an empty Set for the named subcommand. The remaining arguments name its positional
// arguments, such as DIR.
func New(name string, words ...string) *Set {
	s := &Set{flag.NewFlagSet(name, flag.ContinueOnError), words}
	s.SetOutput(io.Discard) // Set.Read prints the error itself, without the list of flags
	return s
}

// Read parses args. If ok is false, Read has printed the help or an error, and the caller should
// exit with the returned code.
func (s *Set) Read(args []string, stdout, stderr io.Writer) (code int, ok bool) {
	switch err := s.Parse(args); {
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprintf(stdout, "%s.\n\n", Summary(s.Name()))
		fmt.Fprintln(stdout, "Usage:", strings.Join(append([]string{"jepsen-lite", s.Name(), "[FLAGS]"}, s.words...), " "))
		s.SetOutput(stdout)
		s.PrintDefaults()
		fmt.Fprintf(stdout, "\nExample:\n  jepsen-lite %s\n", commandHelp[s.Name()].example)
		return 0, false
	case err != nil:
		return s.Wrong(stderr, "%v", err), false
	case s.NArg() > len(s.words):
		return s.Wrong(stderr, "unexpected argument %q", s.Arg(len(s.words))), false
	case s.NArg() < len(s.words):
		return s.Wrong(stderr, "%s is missing", s.words[s.NArg()]), false
	}
	return 0, true
}

// Wrong prints a usage error and returns Misuse.
func (s *Set) Wrong(stderr io.Writer, format string, args ...any) int {
	fmt.Fprintf(stderr, "jepsen-lite %s: %s. Run jepsen-lite %s --help for usage\n", s.Name(), fmt.Sprintf(format, args...), s.Name())
	return Misuse
}
