package cli

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/internal/appid"
)

func eventsCommand(g *cmdutil.Globals) *cobra.Command {
	var since string
	var follow bool
	var wanted cmdutil.EventFilter
	c := &cobra.Command{
		Use:     "events",
		Short:   "Show recent changes and who made them",
		GroupID: cmdutil.GroupHistory,
		Long: `Queries a replica for changes to the cluster state. The text output also
includes what that replica has observed, such as workers that became unreachable
(LOST), outages (UNAVAILABLE), problems (PROBLEM) and elections (LEADER). For
the times when it was not running, it shows what another replica observed. The
JSON output includes observations only with --observations, or if --op names one
of them. With an index, --since starts after that index.

With --follow, the command reconnects to any address of --addr if its replica
stops, and continues after the last change that it has received.`,
		Example: `  quorate events
  quorate events -f --worker app-3
  quorate events --context /shop
  quorate events --since 2h -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			m, err := g.ParseMoment(since)
			if err != nil {
				return exit.Usagef("--since: %w", err)
			}
			wanted.WarnOfUnknownOps(&g.Streams)
			wanted.AddSiteNames(func(id appid.ID) appid.ID { return g.ResolveIfPossible(cmd.Context(), id) })
			q := api.EventsRequest{Since: m.String(), Seen: wanted.WantsObservations(cmd, g.Format), Follow: &follow}
			return g.WithPager(follow, func(w io.Writer) error {
				p := cmdutil.NewEventPrinter(&g.Streams, w)
				laterStart, err := g.Client.StreamEvents(cmd.Context(), q, func(e *api.Event) error {
					if e == nil { // no more events are buffered
						return p.Flush()
					}
					return p.Add(e, &wanted)
				})
				if err == nil && !p.HasRows() && g.Format != "json" {
					fmt.Fprintln(w, describeNoEvents(laterStart))
				}
				return err
			})
		},
	}
	c.Flags().StringVar(&since, "since", "1h", "start `TIME`: "+history.MomentHelp)
	c.Flags().BoolVarP(&follow, "follow", "f", false, "keep printing new events until interrupted")
	wanted.AddFlags(c)
	g.AddPagerFlag(c)
	g.AddClientFlags(c)
	return c
}

// describeNoEvents explains an empty list of events. start is a result of Client.StreamEvents.
func describeNoEvents(start *api.Moment) string {
	if start == nil {
		return "No events in this period."
	}
	return "No events since the start of this replica's history."
}
