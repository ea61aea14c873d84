package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/statusline"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
)

func statusCommand(g *cmdutil.Globals) *cobra.Command {
	var wait time.Duration
	c := &cobra.Command{
		Use:     "status",
		Short:   "Show cluster health",
		GroupID: cmdutil.GroupInspect,
		Long: `Reports whether clients are being served and whether the cluster is sound, with
the voters, leader, replication lag, workers and problems. Exits with 3 if
either has a problem, and otherwise with 0, even if an application is affected.
With --wait, exit code 0 means that a rolling upgrade can continue: the cluster
is sound and every replica is ready for traffic, even if some clients are not
being served.`,
		Example: `  quorate status
  quorate status --addr 10.0.0.12:7302
  quorate status --wait 60s
  quorate status -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, raw, err := fetchStatus(cmd.Context(), g, wait)
			if err != nil {
				return err
			}
			if g.Format == "json" {
				g.Stdout.Write(raw)
			} else {
				printStatus(g.Stdout, s, findFailureSources(cmd.Context(), g, s), time.Now(), g.ColourMode())
				if isStandalone(s) {
					printFirstWorkers(g.Stdout, g.KnownWorkers(cmd.Context()), g.ColourMode())
				}
			}
			isUnhealthy := wait == 0 && !s.Cluster.Healthy
			waitedInVain := wait > 0 && pendingCondition(s) != ""
			if isUnhealthy || waitedInVain {
				return exit.Code(3)
			}
			return nil
		},
	}
	c.Flags().DurationVar(&wait, "wait", 0, "wait up to this long for the cluster to be sound and ready")
	g.AddClientFlags(c)
	return c
}

// fetchStatus requests the status of a replica. If the wait duration is positive, it polls until
// pendingCondition returns "" or that duration has elapsed.
func fetchStatus(ctx context.Context, g *cmdutil.Globals, wait time.Duration) (*api.Status, []byte, error) {
	p := textfmt.NewProgress(g.Stderr)
	defer p.End()
	end := time.Now().Add(wait)
	for {
		if wait > 0 { // an unresponsive replica must not extend the wait
			g.Client.HTTP.Timeout = max(time.Second, min(g.Client.HTTP.Timeout, time.Until(end)))
		}
		status, raw, err := api.GetStatus.Call(ctx, g.Client, api.AtRequest{})
		s := &status
		left := time.Until(end)
		code := endpoint.CodeOf(err)
		unauthorized := code == endpoint.Unauthorized || code == endpoint.Forbidden
		isReached := err == nil && pendingCondition(s) == ""
		if left <= 0 || unauthorized || isReached {
			return s, raw, err
		}
		what := pendingCondition(s)
		if code == endpoint.TokenUnverified {
			what = g.Client.Addr + " to receive the cluster's tokens"
		} else if err != nil {
			what = g.Client.Addr + " to respond"
		}
		p.Say("waiting for %s, %s left", what, textfmt.Duration(left))
		if err := syncutil.Sleep(ctx, min(200*time.Millisecond, left)); err != nil {
			return nil, nil, err
		}
	}
}

func printStatus(w io.Writer, s *api.Status, sources failureSources, now time.Time, c textfmt.Colour) {
	fmt.Fprintln(w, textfmt.Fold(w, statusline.Of(s, now, c), ""))
	for _, why := range statusline.WhyNotFormed(s.Cluster.Forming) {
		fmt.Fprintln(w, "- "+strings.Join(textfmt.Wrap(why, 78), "\n  "))
	}
	if slices.ContainsFunc(s.Problems, func(p api.Problem) bool { return p.Code == problem.NoLeader }) {
		printAdvice(w, s.Advice(api.Problem{Code: problem.NoLeader})) // the first line already describes this problem
	}
	for i, p := range s.Problems {
		if p.Code == problem.NoLeader {
			continue
		}
		fmt.Fprintln(w, textfmt.Fold(w, "- "+problemLine(p, now), "  "))
		// The advice for a code is printed once for each application, after its last problem.
		advice := s.Advice(p)
		sharesAdvice := func(q api.Problem) bool {
			isSameCase := q.Context == p.Context && q.Host == p.Host && q.Cause == p.Cause
			return q.Code == p.Code && (isSameCase || s.Advice(q) == advice)
		}
		if !slices.ContainsFunc(s.Problems[i+1:], sharesAdvice) {
			if p.Remedy != "" {
				fmt.Fprintln(w, indentAdvice(advice)) // the backticks separate its commands from the words that follow
			} else {
				printAdvice(w, advice)
			}
		}
		if p.Code == problem.ApplicationFailing {
			sources.print(w, p.Host, p.Context)
		}
	}
	printAffected(w, s.Workers.Affected, sources)
	if s.Cluster.ID != "" && s.Cluster.Leader == "" {
		fmt.Fprintf(w, "Still routing traffic with the last known state (index %d).\nRegistrations are not stored, and workers will repeat them.\n", s.Replica.AppliedIndex)
	}
	line := fmt.Sprintf("%s, %d available, %s.", textfmt.Plural(s.Workers.Total, "worker", "workers"), s.Workers.Usable,
		textfmt.Plural(cmp.Or(s.Workers.Applications, s.Workers.Contexts), "context", "contexts"))
	if l := s.LastChange; l != nil && (!isStandalone(s) || !isStartupEvent(l.Op)) {
		what := strings.TrimSpace(textfmt.Short(l.Route) + " " + l.Detail)
		if l.Op == fsm.EventAssign {
			what = "floating IP " + l.Detail
		} else if l.Op != fsm.EventStatus && l.Op != fsm.EventACME {
			what = strings.Join(textfmt.NonEmpty(l.Op, textfmt.Short(l.Route), textfmt.Short(l.Context)), " ")
		}
		line += fmt.Sprintf(" Last change %s ago: %s.", textfmt.Duration(now.Sub(l.Time)), what)
	}
	fmt.Fprintln(w, textfmt.Fold(w, line, ""))
	var trouble, lost, holds []string
	for _, x := range s.Workers.Trouble {
		trouble = append(trouble, textfmt.Short(x.Route)+": "+x.Why)
		if x.Status == "unreachable" && !x.Awaited {
			lost = append(lost, x.Route)
		}
	}
	view.PrintTruncatedList(w, trouble)
	if slices.ContainsFunc(s.Workers.Trouble, func(x api.WorkerTrouble) bool { return x.Awaited }) {
		fmt.Fprintln(w, textfmt.Fold(w, "  "+awaitedAdvice, "  "))
	}
	if len(lost) > 0 {
		fmt.Fprintln(w, "  "+restartAdvice(lost, s.Workers.Unasked))
	}
	for _, x := range s.Workers.Holds {
		i := view.Target{Worker: x.Route, Path: x.Context, Alias: x.Alias}
		holds = append(holds, fmt.Sprintf("%s: %s for %s.\nTo release: %s", textfmt.Short(i.String())+view.OtherNamesNote(&x), view.HoldNote(&x.Hold), textfmt.Duration(now.Sub(x.Hold.Since)), i.ReleaseCommandLine()))
	}
	view.PrintTruncatedList(w, holds)
	view.PrintTruncatedList(w, describeWeights(s.Workers.Weights, now))
	for _, r := range s.Rollouts {
		fmt.Fprintln(w, view.RolloutLine(&r))
		if r.State != "running" || r.Doubt != "" {
			fmt.Fprintln(w, view.RolloutCommands(&r))
		}
	}
	view.PrintTruncatedList(w, view.DescribeIdleVersions(s.LiveVersions, view.DescribeLiveVersion))
	view.PrintRollLines(w, s.Rolls)
	view.PrintTruncatedList(w, s.Notices)
	for _, p := range s.Replica.OldProcesses {
		fmt.Fprintf(w, "- The old process %d of %s stays for %s.\n", p.PID, s.Replica.Name, describeOldClients(p))
	}
	if isStandalone(s) {
		fmt.Fprintln(w)
		printStandalone(w, s)
	} else if len(s.Replicas) > 0 { // empty until the cluster is formed
		fmt.Fprintln(w)
		printReplicas(w, s)
	}
	if s.Zones != nil {
		fmt.Fprintln(w)
		view.PrintZones(w, s.Zones)
	}
	if len(s.FloatingIPs) > 0 {
		fmt.Fprintln(w)
		printFloatingIPs(w, s.FloatingIPs, false)
	}
	printACMESummary(w, s.Certificates, now)
}

// describeOldClients names what keeps a replaced process running.
func describeOldClients(p api.OldProcess) string {
	if p.Requests == 0 && p.Connections > 0 {
		return textfmt.Plural(int(p.Connections), "idle connection", "idle connections")
	}
	return textfmt.Plural(int(p.Requests), "request or tunnel", "requests and tunnels")
}

// printAdvice prints a remedy, given in Markdown, as plain text. It does not break a command into lines.
func printAdvice(w io.Writer, advice string) {
	if cmdutil.AddsConnection(w, advice) {
		fmt.Fprintln(w, indentAdvice(advice)) // the backticks mark where the flags belong
	} else if advice != "" {
		fmt.Fprintln(w, strings.ReplaceAll(indentAdvice(advice), "`", ""))
	}
}

func indentAdvice(advice string) string {
	return "  " + strings.Join(textfmt.Wrap(advice, 78), "\n  ")
}

func problemLine(p api.Problem, now time.Time) string {
	if p.Code == problem.ReplicaUnreachable {
		return fmt.Sprintf("%s unreachable for %s (%s)", p.Replica, textfmt.Duration(now.Sub(p.Since)), p.Detail)
	}
	return strings.Join(textfmt.NonEmpty(p.Replica, p.Detail), " ")
}

func printReplicas(w io.Writer, s *api.Status) {
	differs := map[string]bool{}
	for _, p := range s.Problems {
		if p.Code == problem.StateDiffers {
			differs[p.Replica] = true
		}
	}
	zones := view.ZoneColumn(s.Zones != nil)
	t := textfmt.Table{
		Head:  zones.Insert("ZONE", "REPLICA", "ROLE", "VOTER", "REACHABLE", "LAG", "STATE", "VERSION", "TRAFFIC"),
		Right: map[string]bool{"LAG": true},
	}
	for _, r := range s.ReplicasByName() {
		name := r.Name
		if r.ID == s.Replica.ID {
			name += " *"
		}
		behind, state := "-", "-"
		if r.Reachable {
			behind = strconv.FormatUint(s.Lag(r), 10)
			state = "equal"
		}
		if differs[r.Name] {
			state = "differs"
		}
		t.Add(zones.Insert(r.ShownZone(), name, r.Role, textfmt.YesNo(r.Voter), textfmt.YesNo(r.Reachable), behind, state,
			textfmt.Dash(r.Version), describeTrafficAddresses(r))...)
	}
	t.Print(w)
	fmt.Fprintln(w, "* replica queried")
	printReplicaStopAdvice(w, s)
}

// describeTrafficAddresses lists a replica's first traffic addresses, and counts the others.
func describeTrafficAddresses(r api.Replica) string {
	const maxListed = 6
	list := r.ShownTrafficAddresses()
	if len(list) > maxListed {
		return fmt.Sprintf("%s and %d more", strings.Join(list[:maxListed], " "), len(list)-maxListed)
	}
	return textfmt.Dash(strings.Join(list, " "))
}
