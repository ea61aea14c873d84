package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
)

const (
	restartPollInterval = 100 * time.Millisecond
	// restartTimeout exceeds the replica's own limits for the steps of a restart.
	restartTimeout = 8 * time.Minute
	// maxRestartSilence is how long the admin port can refuse connections before the replica counts as gone.
	maxRestartSilence = 10 * time.Second
)

func restartCommand(g *globals) *cobra.Command {
	c := &cobra.Command{
		Use:     "restart",
		Short:   "Replace a replica's process without dropping connections",
		GroupID: groupMaintain,
		Long: `The replica at --addr starts its program again, with its configuration file as
it is now, and hands over its listeners. The old process stays for its requests
and WebSockets, for at most replica.restart_drain_timeout. SIGUSR2 does the
same.

The command returns when the new process serves. If that process fails, the old
one keeps running, and the command exits with 1. A container or a Windows
service cannot restart in place.`,
		Example: "  quorate restart\n  quorate restart --addr 10.0.0.12:7302",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			begun, _, err := admin.RestartReplica.Call(cmd.Context(), g.client, endpoint.None{})
			if err != nil {
				return fmt.Errorf("restart: %w", err)
			}
			result, raw, err := g.awaitRestart(cmd.Context(), begun.Started)
			if err != nil {
				return fmt.Errorf("restart: %w", err)
			}
			text := fmt.Sprintf("Restarted: process %d runs quorate %s.", result.PID, result.Version)
			if result.Remaining > 0 {
				text += "\nThe previous process stays for " + textfmt.Plural(result.Remaining, "request or tunnel", "requests and tunnels") + "."
			}
			return g.printResult(raw, text)
		},
	}
	g.addReplicaFlags(c)
	return c
}

// awaitRestart waits for the success of the restart that has started at the given time.
func (g *globals) awaitRestart(ctx context.Context, started time.Time) (admin.Restart, []byte, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, restartTimeout, errors.New("it has not finished: see the replica's log"))
	defer cancel()
	var silence time.Duration // a request that waits in the listener's queue does not count
	for syncutil.Sleep(ctx, restartPollInterval) == nil {
		restart, raw, err := admin.GetRestart.Call(ctx, g.client, endpoint.None{})
		switch {
		case err != nil && silence >= maxRestartSilence:
			return restart, nil, textfmt.WithHint(fmt.Errorf("the result is unknown: %w", err),
				"If you have changed the admin port or its credentials, run quorate status with the new ones. Otherwise, see the replica's log")
		case err != nil:
			silence += restartPollInterval
		case !restart.Started.Equal(started):
			return restart, nil, errors.New("the replica has since been started again: see its log")
		case restart.State == admin.RestartFailed:
			return restart, nil, textfmt.WithHint(errors.New(restart.Error), "The previous process keeps running. Correct the cause, and repeat the command")
		case restart.State == admin.RestartDone:
			return restart, raw, nil
		}
	}
	return admin.Restart{}, nil, context.Cause(ctx)
}
