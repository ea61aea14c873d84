package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
)

func floatingIPsCommand(g *cmdutil.Globals) *cobra.Command {
	list := func(cmd *cobra.Command, _ []string) error {
		s, _, err := fetchStatus(cmd.Context(), g, 0)
		switch {
		case err != nil:
		case g.Format == "json":
			err = json.NewEncoder(g.Stdout).Encode(api.FloatingIPs{FloatingIPs: append([]api.FloatingIP{}, s.FloatingIPs...)})
		case len(s.FloatingIPs) == 0:
			fmt.Fprintln(g.Stdout, "No floating IP addresses. Add them to shared.floating_ips, and run\n`quorate config apply FILE`.")
		default:
			printFloatingIPs(g.Stdout, s.FloatingIPs, true)
		}
		return err
	}
	c := &cobra.Command{
		Use:     "floating-ips",
		Short:   "List the floating IP addresses and their holders, or move one",
		GroupID: cmdutil.GroupCluster,
		Example: "  quorate floating-ips\n  quorate floating-ips move 192.0.2.10 lb2",
		Args:    cobra.NoArgs,
		RunE:    list,
	}
	g.AddClientFlags(c)
	c.AddCommand(moveFloatingIPCommand(g))
	return c
}

// printFloatingIPs prints a table of the addresses. If withNotes is true, it explains why a replica
// cannot take an address.
func printFloatingIPs(w io.Writer, list []api.FloatingIP, withNotes bool) {
	t := textfmt.Table{Head: []string{"FLOATING IP", "STATE", "HOLDER", "INTERFACE", "STANDBY"}}
	var notes []string
	for _, f := range list {
		device := ""
		for _, r := range f.Replicas {
			if r.Holds {
				device = r.Interface
			}
			switch {
			case r.Problem != "":
				notes = append(notes, r.Name+" cannot hold "+f.Address+": "+r.Problem+".")
			case r.Conflict != "":
				notes = append(notes, r.Name+" sees another host use "+f.Address+" (MAC address "+r.Conflict+").")
			case !r.Eligible && !r.Holds:
				notes = append(notes, r.Name+" cannot take "+f.Address+" until it is ready.")
			}
		}
		t.Add(f.Address, f.State, textfmt.Dash(f.Holder), textfmt.Dash(device), textfmt.Dash(strings.Join(f.Standby(), ", ")))
	}
	t.Print(w)
	if withNotes {
		for _, note := range notes {
			fmt.Fprintln(w, "- "+strings.Join(textfmt.Wrap(note, 78), "\n  "))
		}
	}
}

func moveFloatingIPCommand(g *cmdutil.Globals) *cobra.Command {
	var reason string
	var timeout time.Duration
	c := &cobra.Command{
		Use:   "move ADDRESS [REPLICA]",
		Short: "Move a floating IP address to another replica",
		Long: `The holder lets in-flight requests finish for up to
replica.floating_ip_drain_timeout, and then hands the address over. The command
returns when the move is complete. Without REPLICA, it chooses the standby
replica with the fewest addresses.`,
		Example: "  quorate floating-ips move 192.0.2.10\n  quorate floating-ips move 192.0.2.10 lb2 --reason \"kernel update\"",
		Args:    cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			q := api.MoveRequest{Address: args[0], Reason: reason}
			if len(args) == 2 {
				q.To = args[1]
			}
			began := time.Now()
			move, raw, err := api.MoveFloatingIP.Call(cmd.Context(), g.Client, q)
			if err != nil {
				return fmt.Errorf("floating-ips move: %w", err)
			}
			err = waitForMove(cmd.Context(), g, move, timeout)
			switch {
			case err != nil:
				return err
			case move.From == move.To:
				return g.PrintResult(raw, "%s already holds %s.", move.To, move.Address)
			case timeout <= 0:
				return g.PrintResult(raw, "%s is moving to %s.", move.Address, move.To)
			}
			return g.PrintResult(raw, "%s moved to %s after %s.", move.Address, move.To, textfmt.Duration(time.Since(began)))
		},
	}
	c.Flags().StringVar(&reason, "reason", "", "`TEXT` to record in the history")
	c.Flags().DurationVar(&timeout, "wait", time.Minute, "wait up to this long for the move to complete; 0 returns immediately")
	g.AddClientFlags(c)
	return c
}

// waitForMove polls until the new holder has the address. It tolerates failed requests, because the
// admin API may be reached through the address that moves.
func waitForMove(ctx context.Context, g *cmdutil.Globals, move api.FloatingIPMove, timeout time.Duration) error {
	const hint = "Run `quorate floating-ips` to see the current holder"
	for end := time.Now().Add(timeout); timeout > 0; {
		if s, _, err := fetchStatus(ctx, g, 0); err == nil && s.Replica.AppliedIndex >= move.Index {
			i := slices.IndexFunc(s.FloatingIPs, func(f api.FloatingIP) bool { return f.Address == move.Address })
			switch {
			case i < 0 || s.FloatingIPs[i].Recorded != move.To:
				return textfmt.WithHint(fmt.Errorf("floating-ips move: the move of %s to %s was canceled", move.Address, move.To), hint)
			case s.FloatingIPs[i].Holder == move.To:
				return nil
			}
		}
		if time.Now().After(end) {
			return textfmt.WithHint(fmt.Errorf("floating-ips move: %s has not reached %s after %s", move.Address, move.To, textfmt.Duration(timeout)), hint)
		}
		if err := syncutil.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}
