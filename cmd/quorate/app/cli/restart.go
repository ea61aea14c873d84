package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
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

func restartCommand(g *cmdutil.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:     "restart",
		Short:   "Replace a replica's process without dropping connections",
		GroupID: cmdutil.GroupMaintain,
		Long: `The replica at --addr starts its program again, with its configuration file as
it is now, and hands over its listeners. The old process stays for its requests
and WebSockets, for at most replica.restart_drain_timeout. SIGUSR2 does the
same.

The command returns when the new process serves. If that process fails, the old
one keeps running, and the command exits with 1. It exits with 3 if the replica
has restarted, but a shared setting of its file differs from the cluster's. A
container or a Windows service cannot restart in place.`,
		Example: "  quorate restart\n  quorate restart --addr 10.0.0.12:7302",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			result, raw, err := restart(cmd.Context(), g)
			if err != nil {
				return fmt.Errorf("restart: %w", err)
			}
			text := fmt.Sprintf("Restarted: process %d runs quorate %s.", result.PID, result.Version)
			if result.Remaining > 0 {
				text += "\nThe previous process stays for " + textfmt.Plural(result.Remaining, "request or tunnel", "requests and tunnels") + "."
			}
			var incomplete error
			if len(result.IgnoredShared) > 0 {
				text += "\n" + describeIgnoredShared("restart", result.IgnoredShared)
				incomplete = exit.Code(3)
			}
			return cmp.Or(g.PrintResult(raw, text), incomplete)
		},
	}
	g.AddReplicaFlags(c)
	return c
}

// restart restarts the replica, and returns the result if that is a success.
func restart(ctx context.Context, g *cmdutil.Globals) (api.Restart, []byte, error) {
	// A replica that hangs must not get the long timeout.
	if _, _, err := api.GetRestart.Call(ctx, g.Client, endpoint.None{}); err != nil {
		return api.Restart{}, nil, err
	}
	usual := g.Client.HTTP.Timeout
	g.Client.HTTP.Timeout = restartTimeout
	result, raw, err := api.RestartReplica.Call(ctx, g.Client, api.RestartRequest{Wait: "true"})
	g.Client.HTTP.Timeout = usual
	if err == nil && result.State == api.RestartRunning { // for example, one of the two processes runs 0.9.0
		result, raw, err = awaitRestart(ctx, g, result.Started)
	}
	if err == nil && result.State != api.RestartDone {
		err = textfmt.WithHint(errors.New(result.Error), "The previous process keeps running. Correct the cause, and repeat the command")
	}
	return result, raw, err
}

// awaitRestart polls for the result of the restart that has started at the given time.
func awaitRestart(ctx context.Context, g *cmdutil.Globals, started time.Time) (api.Restart, []byte, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, restartTimeout, errors.New("it has not finished: see the replica's log"))
	defer cancel()
	var silence time.Duration // a request that waits in the listener's queue does not count
	for syncutil.Sleep(ctx, restartPollInterval) == nil {
		restart, raw, err := api.GetRestart.Call(ctx, g.Client, endpoint.None{})
		switch {
		case err != nil && silence >= maxRestartSilence:
			return restart, nil, textfmt.WithHint(fmt.Errorf("the result is unknown: %w", err),
				"If you have changed the admin port or its credentials, run quorate status with the new ones. Otherwise, see the replica's log")
		case err != nil:
			silence += restartPollInterval
		case !restart.Started.Equal(started):
			return restart, nil, errors.New("the replica has since been started again: see its log")
		case restart.State != api.RestartRunning:
			return restart, raw, nil
		}
	}
	return api.Restart{}, nil, context.Cause(ctx)
}
