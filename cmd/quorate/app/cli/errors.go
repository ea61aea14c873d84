package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode"
)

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
	var c localconfig.Error
	switch {
	case err == nil:
		return 0
	case errors.As(err, &e):
		return int(e)
	case errors.As(err, &u), errors.As(err, &c):
		return 2
	case errors.Is(err, raftnode.ErrNotFinalized): // a service manager must not try again
		return 2
	}
	return 1
}

// formatError formats err for the terminal, followed by the hint attached to err. If err has no
// hint, the hint argument is used.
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
