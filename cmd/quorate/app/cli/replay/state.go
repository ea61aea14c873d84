package replay

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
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
				_, err := textfmt.Exact(r.Stdout).Write(mcmp.Info(state))
				return err
			}
			w := past.Workers()
			w.FloatingIPs = stateview.FloatingIPsOf(state)
			w.Zones = clusterstatus.PastZones(past)
			if r.Format == "json" {
				return r.PrintJSON(struct {
					api.Workers
					Observers []string              `json:"observers,omitempty"`
					Observed  []observation.Finding `json:"observed,omitempty"`
				}{w, past.Picture.Replicas(), past.Picture.Findings()})
			}
			return r.WithPager(false, func(out io.Writer) error {
				err := view.PrintState(out, &w, view.FormatPosition(past.Index, history.TimeOf(state), r.TimeZone()), r.ColourMode())
				printPicture(out, past, r.TimeZone())
				return err
			})
		},
	}
	c.Flags().StringVar(&at, "at", "", "show the state at `TIME`: "+history.MomentHelp)
	c.Flags().BoolVar(&info, "info", false, "print the MCMP INFO response instead; its counters are 0 because they are not recorded")
	r.AddPagerFlag(c)
	r.AddOutputFlag(c)
	return c
}

// openPast opens the history, and builds the routing table at the time in --at. An empty value selects the latest.
func (r *replay) openPast(at string) (*history.Past, error) {
	a, m, err := r.openArchiveAt("at", at)
	if err != nil {
		return nil, err
	}
	past, err := history.PastAt(a, r.opened.Observations, m, at == "")
	return past, cmdutil.WithEarliestHint(err)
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
	m, err := r.MomentFlag(flag, at)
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
