package cli

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/deploy"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/route"
)

// releaseFor returns the command that ends the drains and holds that make a request fail, and
// reports whether there are any.
func releaseFor(why *api.Why) (textfmt.CommandLine, bool) {
	if h := why.Hold; h != nil {
		return view.Target{Path: h.Context, Alias: h.Alias}.ReleaseCommandLine(), true
	}
	fails := why.Status != nil && *why.Status == http.StatusServiceUnavailable
	var held []string
	for _, s := range why.Steps {
		switch s.Status {
		case route.StatusHeld, route.StatusDraining:
			held = append(held, s.Worker)
		case route.StatusSuspect, "unreachable":
			fails = fails || s.Worker == why.Worker
		}
	}
	return textfmt.Command("quorate", "release").Operands(held...), fails && len(held) > 0
}

func whyCommand(g *cmdutil.Globals) *cobra.Command {
	var f cmdutil.RequestFlags
	var id string
	c := &cobra.Command{
		Use:     "why [URL|REQUEST-ID]",
		Short:   "Explain how a request is routed, or what happened to a real one",
		GroupID: cmdutil.GroupInspect,
		Long: `With a URL, simulates the request on a replica, without contacting a worker or
changing a counter. If a setting rejects the request or drops one of its
headers, the output names that setting. tcp://HOST:PORT explains a connection.

With a request ID, finds that request on any replica, and shows its attempts,
its routing and the events around it. This requires the drain role.`,
		Example: `  quorate why /shop/a --cookie JSESSIONID=8F.app-4
  quorate why http://localhost/ejb -H 'Upgrade: jboss-remoting'
  quorate why --host localhost --path /shop/a --at -10m
  quorate why 01KAWT5Z3B8Q0M6N2V9XH4R7CD`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case id != "" && len(args) > 0:
				return exit.Usagef("specify either an argument or --id, not both")
			case id != "":
				return explainRequest(g, cmd, id)
			case len(args) == 1 && requestlog.LooksLikeID(strings.TrimSpace(args[0])):
				return explainRequest(g, cmd, strings.TrimSpace(args[0]))
			}
			q, err := f.BuildRequest(cmd, args)
			if err != nil {
				return err
			}
			if q.At != "" {
				m, err := g.MomentFlag("at", q.At)
				if err != nil {
					return err
				}
				q.At = m.String()
			}
			why, raw, err := api.ExplainRouting.Call(cmd.Context(), g.Client, q)
			if err != nil {
				return cmdutil.WithEarliestHint(err)
			}
			if g.Format == "json" {
				return g.PrintRaw(raw)
			}
			view.PrintWhy(g.Stdout, &why, g.TimeZone())
			if q.IsConnection() && why.Status != nil && *why.Status == http.StatusForbidden && !cmd.Flags().Changed("client") {
				fmt.Fprintln(g.Stderr, "To ask for another client, add --client ADDRESS")
			}
			isForFile := slices.ContainsFunc(why.Steps, func(s api.Step) bool { return s.Step == "file" })
			if why.Status != nil && *why.Status == http.StatusNotFound && !isForFile {
				fmt.Fprintln(g.Stderr, "To list the deployed applications: quorate contexts")
			}
			resemblesID := func(arg string) bool {
				return requestlog.IsID(arg) && strings.ContainsAny(arg, "0123456789") && !strings.Contains(arg, ".")
			}
			if len(args) == 1 && resemblesID(args[0]) {
				fmt.Fprintf(g.Stderr, "%s was read as a host name. For a request ID, use --id\n", args[0])
			}
			if release, ok := releaseFor(&why); ok && q.At == "" {
				fmt.Fprintln(g.Stdout, "To end a drain or hold:", release)
			}
			if why.Status != nil && *why.Status == http.StatusServiceUnavailable && why.Context != "" && q.At == "" {
				live, _ := deploy.LiveVersionsAt(cmd.Context(), g, appid.ID{Host: q.Host, Path: fsm.Path(why.Context)}, "") // an error only omits the advice
				view.PrintTruncatedList(g.Stdout, view.DescribeIdleVersions(live, view.DescribeLiveVersion))
			}
			if len(args) == 1 && slices.ContainsFunc(g.KnownWorkers(cmd.Context()), func(w api.Worker) bool { return w.Route == args[0] }) {
				show := textfmt.Command("quorate", "workers").Operands(args[0])
				if _, rest, _ := cmd.Root().Find([]string{"workers", args[0]}); len(rest) == 0 { // the worker has the same name as a subcommand
					show = show.Separated()
				}
				fmt.Fprintf(g.Stdout, "%s is also the name of a worker. To inspect it: %s\n", args[0], show)
			}
			return nil
		},
	}
	f.AddFlags(c)
	c.Flags().StringVar(&id, "id", "", "request `ID` from a front-end proxy, if it could be mistaken for a host name")
	g.AddClientFlags(c)
	return c
}
