// Package flags reads what follows the name of a command of jepsen-lite.
package flags

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"strings"
)

// Misuse is the exit code for wrong arguments: nothing was tried.
const Misuse = 2

// Set is the flags of one command, and the words that must follow them.
type Set struct {
	*flag.FlagSet
	words []string
}

// New begins the flags of a command. words say what must follow them, such as DIR.
func New(name string, words ...string) *Set {
	s := &Set{flag.NewFlagSet(name, flag.ContinueOnError), words}
	s.SetOutput(io.Discard) // Read says what is wrong, without all flags behind it
	return s
}

// Read reads the arguments. If ok is false, there is nothing more to do, and code is the exit code.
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

// Wrong says what is wrong with the arguments, and returns Misuse.
func (s *Set) Wrong(stderr io.Writer, format string, args ...any) int {
	fmt.Fprintf(stderr, "jepsen-lite %s: %s. Run jepsen-lite %s --help for usage\n", s.Name(), fmt.Sprintf(format, args...), s.Name())
	return Misuse
}
