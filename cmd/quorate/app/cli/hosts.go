package cli

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

func hostsCommand(g *cmdutil.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:     "hosts",
		Short:   "List the declared and the remembered host names",
		GroupID: cmdutil.GroupInspect,
		Long: `A name in shared.sites is listed with the balancer of each of its paths.

The cluster remembers the host names that workers register, except default
aliases such as localhost. While no worker has a remembered name, its requests
receive an error instead of reaching another site.`,
		Example: `  quorate hosts
  quorate hosts -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, raw, err := api.ListHosts.Call(cmd.Context(), g.Client, endpoint.None{})
			if err != nil {
				return err
			}
			if g.Format == "json" {
				_, err = g.Stdout.Write(raw)
				return err
			}
			printHosts(g.Stdout, &list)
			return nil
		},
	}
	g.AddClientFlags(c)
	c.AddCommand(hostsForgetCommand(g))
	return c
}

func printHosts(w io.Writer, list *api.Hosts) {
	if len(list.Hosts) == 0 {
		fmt.Fprintln(w, "No host names are remembered.")
		return
	}
	t := &textfmt.Table{Head: []string{"HOST", "STATE"}}
	for _, h := range list.Hosts {
		for _, site := range list.Sites[h.Name] {
			t.Add(h.Name, fmt.Sprintf("declared: %s goes to the balancer %s (%s)", site.Path, site.Balancer, textfmt.Plural(site.Workers, "worker", "workers")))
		}
		if len(list.Sites[h.Name]) > 0 {
			continue
		}
		state := "no worker"
		if h.Registered {
			state = "registered"
		}
		t.Add(h.Name, state)
	}
	t.Print(w)
}

func hostsForgetCommand(g *cmdutil.Globals) *cobra.Command {
	var reason string
	c := &cobra.Command{
		Use:   "forget HOST...",
		Short: "Forget host names that no worker has",
		Long: `A forgotten name is treated like any name that nobody has listed: by default,
its requests reach the workers that list no name. Forget a name if clients no
longer use it, or if those workers should serve it.`,
		Example: `  quorate hosts forget old.example.org --reason "decommissioned"
  quorate hosts forget a.example.org "*.a.example.org"`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			done, raw, err := api.ForgetHosts.Call(cmd.Context(), g.Client, api.ForgetHostsRequest{Hosts: args, Reason: reason})
			if err != nil {
				return fmt.Errorf("hosts forget: %w", err)
			}
			g.WarnUnconfirmed(done.Unconfirmed)
			return g.PrintResult(raw, "The cluster has forgotten %s.", textfmt.Some(done.Hosts, 5))
		},
	}
	c.Flags().StringVar(&reason, "reason", "", "`TEXT` to record in the history")
	g.AddClientFlags(c)
	return c
}
