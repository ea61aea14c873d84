package output

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/quorate/quorate/internal/textfmt"
)

// Confirm asks a yes-or-no question. It returns an error if the user declines, or cannot see or answer it.
func (s *Streams) Confirm(ctx context.Context, question string) error {
	if !s.CanPrompt() {
		return textfmt.WithHint(errors.New("nothing was changed"), "Use --yes to confirm without a terminal")
	}
	fmt.Fprint(s.Stderr, question+" [y/N] ")
	return ReadConfirmation(ctx, s.Stdin)
}

// HasOperator reports whether a person has started the command at a terminal, wherever its output goes. A command that
// scripts can run without --yes must still call confirm then.
func (s *Streams) HasOperator() bool { return textfmt.IsTerminal(s.Stdin) }

// CanPrompt reports whether a user at a terminal can see a question and answer it.
func (s *Streams) CanPrompt() bool { return s.HasOperator() && s.StderrTerminal() }

// ReadConfirmation reads one line from stdin. It returns nil for "y" or "yes", and an error
// otherwise.
func ReadConfirmation(ctx context.Context, stdin io.Reader) error {
	return Interruptible(ctx, func() error {
		line, _ := bufio.NewReader(stdin).ReadString('\n')
		if answer := strings.ToLower(strings.TrimSpace(line)); answer != "y" && answer != "yes" {
			return errors.New("nothing was changed")
		}
		return nil
	})
}
