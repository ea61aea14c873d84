package cli

import (
	"context"
	"errors"
	"io"
	"testing"
)

func TestPromptCanBeInterrupted(t *testing.T) {
	terminal, keys := io.Pipe()
	defer keys.Close()
	ctx, ctrlC := context.WithCancel(t.Context())
	ctrlC()
	if err := readConfirmation(ctx, terminal); !errors.Is(err, context.Canceled) {
		t.Errorf("confirmed: %v, want the end of ctx", err)
	}
}

func TestConfirmedRecoveryNeedsNoTerminal(t *testing.T) {
	runOffline("recover --yes").want(t, 1, "this replica is standalone")
}
