package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/textfmt"
)

// confirm asks a yes-or-no question. It returns an error if the user declines, or cannot see or answer it.
func (g *globals) confirm(ctx context.Context, question string) error {
	if !g.canPrompt() {
		return textfmt.WithHint(errors.New("nothing was changed"), "Use --yes to confirm without a terminal")
	}
	fmt.Fprint(g.stderr, question+" [y/N] ")
	return readConfirmation(ctx, g.stdin)
}

// hasOperator reports whether a person has started the command at a terminal, wherever its output goes. A command that
// scripts can run without --yes must still call confirm then.
func (g *globals) hasOperator() bool { return textfmt.IsTerminal(g.stdin) }

// canPrompt reports whether a user at a terminal can see a question and answer it.
func (g *globals) canPrompt() bool { return g.hasOperator() && g.stderrTerminal() }
