package configcmd

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

func configHistoryCommand(g *cmdutil.Globals) *cobra.Command {
	var limit int
	var diff bool
	c := &cobra.Command{
		Use:   "history",
		Short: "List the changes of the shared settings, with author and reason",
		Example: `  quorate config history
  quorate config history --diff --limit 3`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if limit == 0 { // the request would omit it
				return exit.Usagef("--limit must be at least 1")
			}
			g.Client.HTTP.Timeout = client.StateTimeout
			h, raw, err := api.GetSettingsHistory.Call(cmd.Context(), g.Client, api.SettingsHistoryRequest{Limit: limit, Diff: diff})
			if err != nil {
				return fmt.Errorf("config history: %w", err)
			}
			if g.Format == "json" {
				return g.PrintRaw(raw)
			}
			return g.WithPager(false, func(w io.Writer) error {
				printSettingsHistory(w, &h, diff)
				return nil
			})
		},
	}
	c.Flags().IntVar(&limit, "limit", 20, "list at most `N` changes, newest first")
	c.Flags().BoolVar(&diff, "diff", false, "show each change completely")
	g.AddPagerFlag(c)
	g.AddClientFlags(c)
	return c
}

func printSettingsHistory(w io.Writer, h *api.SettingsHistory, diff bool) {
	t := textfmt.Table{Head: []string{"INDEX", "TIME", "BY", "REASON", "CHANGE"}}
	for _, e := range h.Changes {
		when := e.Time.Local().Format(time.DateTime)
		if diff {
			fmt.Fprintf(textfmt.Unedited(w), "Index %d, %s, by %s: %s\n%s\n", e.Index, when, e.Source, cmp.Or(e.Reason, "no reason given"), cmp.Or(e.Diff, e.Summary+"\n"))
		}
		t.Add(strconv.FormatUint(e.Index, 10), when, e.Source, cmp.Or(e.Reason, "-"), textfmt.Short(e.Summary))
	}
	if len(h.Changes) == 0 {
		fmt.Fprintln(w, "This replica's history has no change of the shared settings.")
	} else if !diff {
		t.Print(w)
	}
	if !h.Complete {
		fmt.Fprintln(w, "Earlier changes are not listed.")
	}
	if h.Start != nil {
		fmt.Fprintf(w, "This replica's %s.\n", client.DescribeHistoryStart(h.Start))
	}
}

func configRevertCommand(g *cmdutil.Globals) *cobra.Command {
	var change settingsChange
	var to string
	var yes bool
	c := &cobra.Command{
		Use:   "revert --to INDEX",
		Short: "Return to earlier shared settings",
		Long: `Shows the difference to the shared settings and static workers at INDEX, asks
for confirmation, and applies them as a new change. INDEX is
` + history.MomentHelp + ".",
		Example: `  quorate config revert --to 812
  quorate config revert --to 10m --yes --reason "locked out the office"`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if to == "" {
				return exit.Usagef("--to is required: `quorate config history` lists the indexes")
			}
			m, err := g.ParseMoment(to)
			if err != nil {
				return exit.Usagef("--to: %w", err)
			}
			change.RevertTo = new(m.String())
			change.Reason = cmp.Or(change.Reason, "revert to "+to)
			g.Client.HTTP.Timeout = client.StateTimeout
			preview := change
			preview.DryRun = true
			raw, would, err := preview.send(cmd.Context(), g.Client, nil)
			if endpoint.CodeOf(err) == endpoint.MaskedSecret {
				return textfmt.WithHint(fmt.Errorf("config revert: %w", err), fmt.Sprintf("The history has no secrets. A replica that has run longer may still know them: select it with --addr. "+
					"Otherwise, save the output of `%s`, fill them in, delete voters, and apply it with --prune",
					textfmt.Command("quorate", "config", "print", "--cluster").Flag("--at", to)))
			} else if err != nil {
				return fmt.Errorf("config revert: %w", err)
			} else if change.DryRun || len(would.Changes) == 0 {
				return change.report(g, raw, would)
			}
			if !yes {
				fmt.Fprintln(textfmt.Unedited(g.Stderr), would.Diff)
				warnAboutSettings(g, would)
				if err := g.Confirm(cmd.Context(), "Apply this change?"); err != nil {
					return fmt.Errorf("config revert: %w", err)
				}
			}
			change.IfIndex = new(strconv.FormatUint(would.BaseIndex, 10))
			raw, did, err := change.send(cmd.Context(), g.Client, nil)
			if err != nil {
				return fmt.Errorf("config revert: %w", err)
			}
			if !yes {
				// The preview has shown these.
				did.Diff = ""
				did.Unmet = nil
				did.Doubts = nil
				did.Impact = nil
			}
			return change.report(g, raw, did)
		},
	}
	c.Flags().StringVar(&to, "to", "", "log `INDEX` or time of the settings")
	c.Flags().BoolVar(&yes, "yes", false, "skip the confirmation prompt; required without a terminal")
	change.addFlags(c)
	g.AddClientFlags(c)
	return c
}
