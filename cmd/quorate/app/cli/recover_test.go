package cli

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/cli/output"
)

func TestPromptCanBeInterrupted(t *testing.T) {
	terminal, keys := io.Pipe()
	defer keys.Close()
	ctx, ctrlC := context.WithCancel(t.Context())
	ctrlC()
	if err := output.ReadConfirmation(ctx, terminal); !errors.Is(err, context.Canceled) {
		t.Errorf("confirmed: %v, want the end of ctx", err)
	}
}

func TestConfirmedRecoveryNeedsNoTerminal(t *testing.T) {
	runOffline("recover --yes").want(t, 1, "this replica is standalone")
}
