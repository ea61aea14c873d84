package replay

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

func replayDiffCommand(r *replay) *cobra.Command {
	c := &cobra.Command{
		Use:   "diff FROM TO",
		Short: "Compare the state at two points in time",
		Long: `The output marks additions with +, removals with - and changes with ~, in the
state and in what the replicas observed. Put "--" before arguments that start
with a hyphen. Each argument is
` + history.MomentHelp + ".",
		Example: `  quorate replay diff 8402 8412
  quorate replay diff 14:05 14:10
  quorate replay diff 5m now
  quorate replay diff -- -10m -5m`,
		Args: cobra.ExactArgs(2),
		RunE: func(_ *cobra.Command, args []string) error {
			a, err := r.openArchive()
			if err != nil {
				return err
			}
			var pasts [2]*history.Past
			out := struct {
				From    uint64           `json:"from"`
				To      uint64           `json:"to"`
				Changes []history.Change `json:"changes"`
				Diff    string           `json:"settings_diff,omitempty"`

				Ended []observation.Finding `json:"observed_only_before,omitempty"`
				Begun []observation.Finding `json:"observed_only_after,omitempty"`
			}{}
			var notes []string
			for i, at := range []*uint64{&out.From, &out.To} {
				m, err := r.ParseMoment(args[i])
				if err != nil {
					return exit.Usage(err)
				}
				r.warnClockSkew(a, m)
				if pasts[i], err = history.PastAt(a, r.opened.Observations, m, false); err != nil {
					return err
				}
				*at = pasts[i].Index
				if len(pasts[i].Picture) == 0 {
					notes = append(notes, "No replica's observations cover "+args[i]+", so it is unknown which workers were reachable then.")
				}
			}
			if notes == nil {
				out.Ended, out.Begun = observation.Compare(pasts[0].Picture, pasts[1].Picture)
			}
			before, after := history.RedactAlike(pasts[0].State, pasts[1].State)
			out.Changes = history.Changes(before, after)
			out.Diff = sharedsettings.Diff(before, after, fsm.OrdinaryValues)
			defer r.PrintNotes(notes)
			if r.Format == "json" {
				return r.PrintJSON(out)
			}
			return r.WithPager(false, func(w io.Writer) error {
				err := printChanges(w, slices.Concat(out.Changes, observedChanges("removed", out.Ended), observedChanges("added", out.Begun)))
				if err == nil && out.Diff != "" {
					_, err = fmt.Fprint(w, "\n"+out.Diff)
				}
				return err
			})
		},
	}
	r.AddPagerFlag(c)
	r.AddOutputFlag(c)
	return c
}

// observedChanges converts conditions that have ended or begun to lines of the text output.
func observedChanges(change string, list []observation.Finding) (changes []history.Change) {
	for _, f := range list {
		changes = append(changes, history.Change{Change: change, Route: "observed", Detail: f.String()})
	}
	return changes
}

var changeSigns = map[string]string{"added": "+", "removed": "-", "changed": "~"}

func printChanges(w io.Writer, list []history.Change) error {
	if len(list) == 0 {
		_, err := fmt.Fprintln(w, "No change.")
		return err
	}
	of := func(c history.Change) string {
		if c.Route == "" && c.Context != "" {
			return "all workers"
		}
		return cmp.Or(c.Route, "shared")
	}
	width := 0
	for _, c := range list {
		width = max(width, len(of(c)))
	}
	for _, c := range list {
		line := fmt.Sprintf("%s %-*s  %s", changeSigns[c.Change], width, of(c), strings.Join(textfmt.NonEmpty(c.Context, c.Detail), " "))
		if _, err := fmt.Fprintln(w, strings.TrimRight(line, " ")); err != nil {
			return err
		}
	}
	return nil
}
