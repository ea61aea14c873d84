package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/cmd/quorate/app/server"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

func reloadCommand(g *cmdutil.Globals) *cobra.Command {
	var logs bool
	var pid int
	c := &cobra.Command{
		Use:     "reload",
		Short:   "Reload the configuration of a running replica",
		GroupID: cmdutil.GroupMaintain,
		Long: `The replica at --addr rereads its configuration, certificates, tokens and
secrets, as it does on SIGHUP. If they are invalid, the command fails and the
replica keeps its current configuration. Other replicas are not affected. To
change shared settings, use "quorate config apply".

The exit code is 3 if the replica has applied what it can, but a setting of its
file is not in effect: it needs a restart, differs from a shared setting, or
names a certificate that clients would reject.

With --pid, the command needs no token or certificate, but only works for a
replica under systemd, as root or the replica's user. "systemctl reload" uses
it.`,
		Example: "  quorate reload\n  quorate reload --addr 10.0.0.12:7302\n  quorate reload --logs",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if logs {
				return reopenLogs(cmd.Context(), g)
			}
			reload := func() (api.ReloadResult, []byte, error) {
				return api.ReloadConfiguration.Call(cmd.Context(), g.Client, endpoint.None{})
			}
			if cmd.Flags().Changed("pid") {
				reload = func() (api.ReloadResult, []byte, error) { return reloadProcess(cmd.Context(), pid) }
			}
			result, raw, err := reload()
			if err != nil {
				return fmt.Errorf("reload: %w", err)
			}
			summary, incomplete := "Configuration reloaded.", error(nil)
			if len(result.NeedsRestart)+len(result.IgnoredShared)+len(result.UnusableFiles) > 0 {
				summary, incomplete = "Configuration reloaded, but not all of it is in effect.", exit.Code(3)
			}
			if g.Format == "json" {
				return cmp.Or(g.PrintRaw(raw), incomplete)
			}
			fmt.Fprintln(g.Stdout, summary)
			if len(result.Changed) > 0 {
				fmt.Fprintln(g.Stdout, "Applied:", strings.Join(result.Changed, ", "))
			}
			if len(result.NeedsRestart) > 0 {
				fmt.Fprintln(g.Stdout, "Needs a restart:", strings.Join(result.NeedsRestart, ", "))
			}
			if len(result.IgnoredShared) > 0 {
				fmt.Fprintln(g.Stdout, describeIgnoredShared("reload", result.IgnoredShared))
			}
			for _, cause := range result.UnusableFiles {
				fmt.Fprintf(g.Stdout, "Not loaded: %s. The previous contents remain in use until the file is valid.\n", cause)
			}
			return incomplete
		},
	}
	c.Flags().BoolVar(&logs, "logs", false, "only reopen the log files, after they have been rotated")
	c.Flags().IntVar(&pid, "pid", 0, "reload the replica with this process `ID`, without the admin port")
	g.AddReplicaFlags(c)
	c.MarkFlagsMutuallyExclusive("pid", "logs")
	c.MarkFlagsMutuallyExclusive("pid", "addr")
	return c
}

// describeIgnoredShared explains that an action has not applied the shared settings of the replica's file.
func describeIgnoredShared(action string, keys []string) string {
	return "Not applied: " + strings.Join(keys, ", ") + "\n" +
		"A " + action + " does not change shared settings. Run quorate config apply with the replica's file.\n" +
		"If the cluster's values are the right ones, delete these settings from the file."
}

// reloadSocketTimeout leaves a successor the time to become ready, because it reloads only then.
const reloadSocketTimeout = time.Minute

// reloadProcess reloads a replica through its reload socket. If that does not respond, as in 0.9.0 or during a
// restart, it sends SIGHUP, and fails because the result is unknown.
func reloadProcess(ctx context.Context, pid int) (api.ReloadResult, []byte, error) {
	var response server.ReloadResponse
	if pid <= 0 {
		return response.Result, nil, exit.Usagef("--pid must be the ID of the replica's process")
	}
	conn, err := hostenv.RequestReload(pid)
	if err == nil {
		defer conn.Close()
		defer context.AfterFunc(ctx, func() { conn.Close() })()
		conn.SetReadDeadline(time.Now().Add(reloadSocketTimeout))
		err = json.NewDecoder(conn).Decode(&response)
	}
	switch {
	case ctx.Err() != nil:
		return response.Result, nil, ctx.Err()
	case err != nil:
		return response.Result, nil, reloadBySignal(pid)
	case response.Error != "":
		return response.Result, nil, errors.New("not reloaded: " + response.Error)
	}
	raw, err := json.Marshal(response.Result)
	return response.Result, append(raw, '\n'), err
}

// reloadBySignal sends SIGHUP, and returns an error either way.
func reloadBySignal(pid int) error {
	process, err := os.FindProcess(pid)
	if err == nil {
		err = process.Signal(syscall.SIGHUP)
	}
	if err != nil {
		return textfmt.WithHint(fmt.Errorf("process %d: %w", pid, err), "Run the command as root with the ID of a running replica, or use --addr instead of --pid")
	}
	return textfmt.WithHint(fmt.Errorf("process %d has received SIGHUP, but has not confirmed the reload", pid),
		"It may be restarting, or run an earlier version. Run quorate reload without --pid to see the result")
}

func reopenLogs(ctx context.Context, g *cmdutil.Globals) error {
	_, raw, err := api.ReopenLogs.Call(ctx, g.Client, endpoint.None{})
	if err != nil {
		return fmt.Errorf("reload: %w", err)
	}
	return g.PrintResult(raw, "Log files reopened.")
}
