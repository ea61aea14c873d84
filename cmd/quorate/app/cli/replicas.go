package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
)

func replicasCommand(g *cmdutil.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:     "replicas",
		Short:   "List the cluster members, remove one or transfer leadership",
		GroupID: cmdutil.GroupCluster,
		Example: `  quorate replicas
  quorate replicas remove lb3
  quorate replicas transfer lb1`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, _, err := fetchStatus(cmd.Context(), g, 0)
			if err != nil {
				return err
			}
			if g.Format == "json" {
				return json.NewEncoder(g.Stdout).Encode(map[string]any{"replicas": s.Replicas})
			}
			printMembers(g.Stdout, s)
			return nil
		},
	}
	g.AddClientFlags(c)
	c.AddCommand(removeCommand(g), transferCommand(g))
	return c
}

func printMembers(w io.Writer, s *api.Status) {
	zones := view.ZoneColumn(s.Zones != nil)
	t := textfmt.Table{Head: zones.Insert("ZONE", "REPLICA", "ID", "ROLE", "VOTER", "LAG", "CLUSTER", "VERSION"), Right: map[string]bool{"LAG": true}}
	for _, r := range s.ReplicasByName() {
		name, behind := r.Name, "-"
		if r.ID == s.Replica.ID {
			name += " *"
		}
		if r.Reachable {
			behind = strconv.FormatUint(s.Lag(r), 10)
		}
		t.Add(zones.Insert(r.ShownZone(), name, textfmt.ShortID(r.ID), r.Role, textfmt.YesNo(r.Voter), behind,
			textfmt.Dash(r.Addresses.Cluster), textfmt.Dash(r.Version))...)
	}
	t.Print(w)
	if s.Cluster.ID != "" {
		fmt.Fprintf(w, "%s, %s.\n", textfmt.Plural(s.Cluster.Voters, "voter", "voters"), textfmt.MayFail(s.Cluster.FailureTolerance))
	}
	printReplicaStopAdvice(w, s)
}

// printReplicaStopAdvice prints whether a replica can be stopped now, and the effect on clients and
// workers.
func printReplicaStopAdvice(w io.Writer, s *api.Status) {
	if s.Cluster.Leader == "" { // the first line of the status already reports the missing leader
		return
	}
	worst := clusterstatus.Harmless
	for i := range s.Replicas {
		if s.Replicas[i].Reachable {
			worst = min(worst, clusterstatus.StoppingOf(s, &s.Replicas[i]))
		}
	}
	line := ""
	switch worst {
	case clusterstatus.NoReplica:
		line = "This is the only replica: stopping it interrupts all traffic."
	case clusterstatus.NoOtherReady:
		line = "Do not stop a replica that is serving traffic: no other replica is ready to take over."
	case clusterstatus.NoQuorum:
		line = "Do not stop another voter: the cluster would lose quorum. Traffic would continue, but registrations and changes would fail."
	case clusterstatus.FewerWorkers:
		line = "Any one replica can be stopped without losing quorum, but some replicas cannot reach every worker; see `quorate workers`."
	case clusterstatus.Harmless:
		line = "Any one replica can be stopped without losing quorum or access to a worker. Clients that connect directly to that replica must use another one."
	}
	if name := firstUnready(s); name != "" && !worst.Harmful() {
		line = fmt.Sprintf("Do not stop another replica until %s is ready for traffic.", name)
	}
	fmt.Fprintln(w, strings.Join(textfmt.Wrap(line, 80), "\n"))
}

func removeCommand(g *cmdutil.Globals) *cobra.Command {
	var reason string
	var yes bool
	c := &cobra.Command{
		Use:        "remove NAME|ID",
		SuggestFor: []string{"rm", "delete"},
		Short:      "Permanently remove a replica from the cluster",
		Long: `A leader first transfers leadership. A voter is replaced by a non-voter if one
exists. The command fails if the cluster would lose quorum. On a terminal, it
prompts for confirmation if the replica is running. If two replicas may have the
name, as after the replacement of a host, specify the ID.

Warning: the replica can rejoin only with an empty data directory, because its
ID is permanently banned. The failure tolerance can also drop.`,
		Example: "  quorate replicas remove lb3\n  quorate replicas remove 8b0e4c1a",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !yes && g.HasOperator() {
				if err := confirmRemoval(cmd.Context(), g, args[0]); err != nil {
					return membershipError("replicas remove", args[0], err)
				}
			}
			gone, raw, err := api.RemoveReplica.Call(cmd.Context(), g.Client, api.RemoveReplicaRequest{Replica: args[0], Reason: reason})
			if err != nil {
				return membershipError("replicas remove", args[0], err)
			}
			if g.Format == "json" {
				return g.PrintRaw(raw)
			}
			s, err := waitForRemoval(cmd.Context(), g, gone.ID)
			if err != nil {
				return err
			}
			fmt.Fprintln(g.Stdout, removedText(gone, s))
			return nil
		},
	}
	c.Flags().StringVar(&reason, "reason", "", "`TEXT` to record in the process log")
	c.Flags().BoolVar(&yes, "yes", false, "skip the confirmation prompt")
	g.AddClientFlags(c)
	return c
}

// confirmRemoval prompts if the replica with the given name or ID prefix is running. It leaves an
// unknown or ambiguous name for the server to reject.
func confirmRemoval(ctx context.Context, g *cmdutil.Globals, nameOrID string) error {
	s, _, err := fetchStatus(ctx, g, 0)
	if err != nil {
		return err
	}
	for _, r := range s.Replicas {
		matches := r.Name == nameOrID || strings.HasPrefix(r.ID, nameOrID)
		if matches && r.Reachable {
			return g.Confirm(ctx, fmt.Sprintf("%s (%s) is running. It can rejoin only with an empty data directory.\nRemove it permanently?",
				r.Name, textfmt.ShortID(r.ID)))
		}
	}
	return nil
}

// waitForRemoval polls for up to ten seconds until the queried replica no longer lists the removed
// one, and any available non-voter has been promoted. It returns a nil status if the queried
// replica is the removed one or does not respond.
func waitForRemoval(ctx context.Context, g *cmdutil.Globals, gone string) (*api.Status, error) {
	p := textfmt.NewProgress(g.Stderr)
	defer p.End()
	for end := time.Now().Add(10 * time.Second); ; {
		s, _, err := fetchStatus(ctx, g, 0)
		if err != nil || s.Replica.ID == gone {
			return nil, ctx.Err()
		}
		next := slices.IndexFunc(s.Replicas, func(r api.Replica) bool { return !r.Voter && r.Reachable && r.ID != gone })
		known := slices.ContainsFunc(s.Replicas, func(r api.Replica) bool { return r.ID == gone })
		left := time.Until(end)
		awaitsPromotion := s.Cluster.Voters < s.Cluster.WantedVoters && next >= 0
		isSettled := !known && !awaitsPromotion
		if left <= 0 || isSettled {
			return s, nil
		}
		if !known {
			p.Say("waiting for %s to become a voter, %s left", s.Replicas[next].Name, textfmt.Duration(left))
		}
		if err := syncutil.Sleep(ctx, 100*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

// removedText describes the removal of a replica and the resulting failure tolerance. The status s
// is from after the removal, or nil if it is unknown.
func removedText(gone api.Removed, s *api.Status) string {
	name := gone.Name
	if s != nil {
		gone.Voters = s.Cluster.Voters
		gone.WantedVoters = s.Cluster.WantedVoters
		gone.FailureTolerance = s.Cluster.FailureTolerance
		if slices.ContainsFunc(s.Replicas, func(r api.Replica) bool { return r.Name == gone.Name }) {
			name += " (" + textfmt.ShortID(gone.ID) + ")" // add the ID, because a replica that rejoined after losing its disk has the same name
		}
	}
	more := ""
	if gone.Voters < gone.WantedVoters {
		more = ": add a replica"
	}
	return fmt.Sprintf("%s removed. %s, %s%s.\nIts ID is banned. To rejoin, delete its data directory and restart it.",
		name, textfmt.Plural(gone.Voters, "voter", "voters"), textfmt.MayFail(gone.FailureTolerance), more)
}

func transferCommand(g *cmdutil.Globals) *cobra.Command {
	var reason string
	c := &cobra.Command{
		Use:     "transfer [NAME|ID]",
		Short:   "Transfer leadership to another replica",
		Long:    `Without an argument, the cluster chooses the new leader.`,
		Example: "  quorate replicas transfer\n  quorate replicas transfer lb1",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			q := api.TransferRequest{Reason: reason}
			if len(args) == 1 {
				q.To = args[0]
			}
			now, raw, err := api.TransferLeadership.Call(cmd.Context(), g.Client, q)
			if err != nil {
				return membershipError("replicas transfer", q.To, err)
			}
			if now.Took == 0 {
				return g.PrintResult(raw, "%s is already the leader (term %d).", now.Name, now.Term)
			}
			return g.PrintResult(raw, "%s became the leader (term %d) after %s.", now.Name, now.Term, textfmt.Duration(time.Duration(now.Took*float64(time.Second))))
		},
	}
	c.Flags().StringVar(&reason, "reason", "", "`TEXT` to record in the process log")
	g.AddClientFlags(c)
	return c
}

// membershipError adds the command to err, and the replica unless err already names it.
func membershipError(command, replica string, err error) error {
	if replica != "" && endpoint.CodeOf(err) != endpoint.NotFound {
		command += " " + replica
	}
	return fmt.Errorf("%s: %w", command, err)
}
