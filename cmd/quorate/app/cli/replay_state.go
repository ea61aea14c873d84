package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/raftnode/archive"
)

func replayStateCommand(r *replay) *cobra.Command {
	var at string
	var info bool
	c := &cobra.Command{
		Use:   "state",
		Short: "Show the workers and contexts at a point in time",
		Long: `Without --at, shows the latest state. A worker's status is "unknown" if no
replica was observing at that time, and "suspect" if the replicas disagreed.`,
		Example: `  quorate replay state --at 14:05
  quorate replay state --at 8412 --info
  quorate replay state --at -10m -o json`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			past, err := r.openPast(at)
			if err != nil {
				return err
			}
			state := past.State
			if info {
				_, err := textfmt.Exact(r.stdout).Write(mcmp.Info(state))
				return err
			}
			w := past.Workers()
			w.FloatingIPs = stateview.FloatingIPsOf(state)
			w.Zones = clusterstatus.PastZones(past)
			if r.output == "json" {
				return r.printJSON(struct {
					api.Workers
					Observers []string              `json:"observers,omitempty"`
					Observed  []observation.Finding `json:"observed,omitempty"`
				}{w, past.Picture.Replicas(), past.Picture.Findings()})
			}
			return r.withPager(false, func(out io.Writer) error {
				err := printState(out, &w, formatPosition(past.Index, history.TimeOf(state), r.timeZone()), r.colourMode())
				printPicture(out, past, r.timeZone())
				return err
			})
		},
	}
	c.Flags().StringVar(&at, "at", "", "show the state at `TIME`: "+history.MomentHelp)
	c.Flags().BoolVar(&info, "info", false, "print the MCMP INFO response instead; its counters are 0 because they are not recorded")
	r.addPagerFlag(c)
	r.addOutputFlag(c)
	return c
}

// openPast opens the history, and builds the routing table at the time in --at. An empty value selects the latest.
func (r *replay) openPast(at string) (*history.Past, error) {
	a, m, err := r.openArchiveAt("at", at)
	if err != nil {
		return nil, err
	}
	past, err := history.PastAt(a, r.opened.Observations, m, at == "")
	return past, withEarliestHint(err)
}

// printPicture prints what the replicas observed.
func printPicture(out io.Writer, past *history.Past, zone *time.Location) {
	at := past.Instant.In(zone).Format("15:04:05 MST")
	if len(past.Picture) == 0 {
		fmt.Fprintf(out, "\nNo replica's observations cover %s,\nso it is unknown which workers were reachable.\n", at)
		return
	}
	fmt.Fprintf(out, "\nObserved at %s by %s:\n", at, strings.Join(past.Picture.Replicas(), ", "))
	for _, f := range past.Picture.Findings() {
		fmt.Fprintf(out, "  %s\n", f.String())
	}
}

// openArchiveAt opens the archive and parses the value of the named flag as a point in time. An
// empty value selects the latest entry.
func (r *replay) openArchiveAt(flag, at string) (*archive.Reader, history.Moment, error) {
	m, err := r.momentFlag(flag, at)
	if err != nil {
		return nil, m, err
	}
	a, err := r.openArchive()
	if err != nil {
		return nil, m, err
	}
	if at == "" {
		m.Index = history.LastIndex(a)
	}
	r.warnClockSkew(a, m)
	return a, m, nil
}

func printState(out io.Writer, list *api.Workers, at string, c textfmt.Colour) error {
	zones := zoneColumn(list.Zones != nil)
	workers := textfmt.Table{Head: zones.insert("ZONE", "WORKER", "ADDRESS", "LOAD", "STATUS"), Right: map[string]bool{"LOAD": true}}
	contexts := textfmt.Table{Head: []string{"WORKER", "CONTEXT", "ALIASES", "STATUS"}}
	slices.SortFunc(list.Workers, func(a, b api.Worker) int { return textfmt.Natural(a.Route, b.Route) })
	for _, w := range list.Workers {
		workers.Add(zones.insert(w.Zone, w.Route, w.Address(), strconv.Itoa(w.Load), colourStatus(w.ShownStatus(), c))...)
		if !isServingNormally(w) {
			workers.Note(w.Why)
		}
		if w.Weight != nil {
			workers.Note(weightNote(w.Weight))
		}
		for _, k := range w.Contexts {
			contexts.Add(w.Route, k.Path, k.Hosts(), strings.ToLower(k.Effective))
			if k.Hold != nil {
				contexts.Note(holdNote(k.Hold))
			}
		}
	}
	total := contexts.Len()
	fmt.Fprintf(out, "at %s\n", at)
	if len(list.Workers) > 0 {
		workers.Print(out)
		fmt.Fprintln(out)
	}
	if total > 0 {
		contexts.Print(out)
		fmt.Fprintln(out)
	}
	if list.Zones != nil {
		printZones(out, list.Zones)
		fmt.Fprintln(out)
	}
	printOutages(out, list)
	for _, name := range list.VacantHosts {
		fmt.Fprintf(out, "the remembered host name %s has no worker\n", name)
	}
	for _, f := range list.FloatingIPs {
		fmt.Fprintf(out, "floating IP %s: %s\n", f.Address, cmp.Or(f.Holder, f.State))
	}
	_, err := fmt.Fprintf(out, "%s\n", countWorkers(list.Workers))
	printUnregisteredHolds(out, list.Away)
	printUnregisteredWeights(out, list.AwayWeights)
	printApplicationHolds(out, list.Applications)
	printRolloutLines(out, list.Rollouts)
	printTruncatedList(out, describeIdleVersions(list.LiveVersions, liveVersionLine))
	printRollLines(out, list.Rolls)
	return err
}
