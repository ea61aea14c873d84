package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/config"
)

// staticWorker is an item of shared.workers. Omitted fields take their default values.
type staticWorker struct {
	Name            string   `json:"name"`
	URL             string   `json:"url"`
	Contexts        []string `json:"contexts,omitempty"`
	Hosts           []string `json:"hosts,omitempty"`
	Balancer        string   `json:"balancer,omitempty"`
	Domain          string   `json:"domain,omitempty"`
	Zone            string   `json:"zone,omitempty"`
	Load            int      `json:"load"`
	AffinityCookie  string   `json:"affinity_cookie,omitempty"`
	ResponseTimeout string   `json:"response_timeout,omitempty"`
}

// staticWorkerFlags maps the keys of shared.workers to the flags of `workers add`. The name is a
// positional argument.
var staticWorkerFlags = map[string]string{
	"url": "--url", "contexts": "--context", "hosts": "--alias", "balancer": "--balancer", "domain": "--domain", "zone": "--zone", "load": "--load",
	"affinity_cookie": "--affinity-cookie", "response_timeout": "--response-timeout",
}

func workersAddCommand(g *cmdutil.Globals) *cobra.Command {
	var w staticWorker
	replace := false
	c := &cobra.Command{
		Use:   "add NAME --url URL",
		Short: "Add a static worker",
		Long: `A static worker is a backend without mod_cluster. It stays until you remove it,
and can also be defined in shared.workers. NAME is also its route (jvmRoute),
the session ID's suffix after the dot. If the backend adds no route, use
--affinity-cookie for sticky sessions.`,
		Example: `  quorate workers add api-1 --url http://10.0.0.5:9000 --context /api
  quorate workers add api-2 --url https://api-2:9443 --affinity-cookie ROUTEID
  quorate workers add old-1 --url ajp://10.0.0.7:8009 --load 0
  quorate workers add mqtt-1 --url tcp://10.0.0.8:1883 --balancer mqtt`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			w.Name = args[0]
			return w.add(cmd.Context(), g, replace)
		},
	}
	f := c.Flags()
	f.StringVar(&w.URL, "url", "", "`URL` of the backend (http, https, ajp or tcp)")
	f.StringSliceVar(&w.Contexts, "context", nil, "context `PATH` to serve; repeatable (default /)")
	f.StringSliceVar(&w.Hosts, "alias", nil, "`HOST` name to serve; repeatable. '*' shares the requests of all sites (default all, unless that affects a named site)")
	f.StringVar(&w.Balancer, "balancer", "", "balancer `NAME` (default shared.default_balancer; required for tcp)")
	f.StringVar(&w.Domain, "domain", "", "`NAME` of the domain that is preferred for failover")
	f.StringVar(&w.Zone, "zone", "", "`NAME` of the zone, if the address does not show it")
	f.IntVar(&w.Load, "load", 100, "load factor, 1 to 100, or 0 for a standby")
	f.StringVar(&w.AffinityCookie, "affinity-cookie", "", "set a sticky session cookie with this `NAME`")
	f.StringVar(&w.ResponseTimeout, "response-timeout", "", "maximum `DURATION` to wait for response data (default upstream.response_timeout)")
	f.BoolVar(&replace, "replace", false, "replace an existing static worker; omitted flags revert to their defaults")
	g.AddClientFlags(c)
	return c
}

func (w *staticWorker) add(ctx context.Context, g *cmdutil.Globals, replace bool) error {
	item, err := json.Marshal(w)
	if err != nil {
		return err
	}
	if _, err := config.LoadWorker(item); err != nil {
		return exit.Usagef("workers add: %w", withFlagName(err))
	}
	did, raw, err := api.AddWorker.Call(ctx, g.Client, api.AddWorkerRequest{Worker: item, Replace: replace})
	if err != nil {
		return fmt.Errorf("workers add: %w", err)
	}
	g.WarnUnconfirmed(did.Unconfirmed)
	if did.Trouble != "" {
		g.PrintWarning(did.Trouble)
	}
	if len(did.Also) > 0 {
		g.PrintWarning(strings.Join(did.Also, ", ") + " has the same address, so the backend receives the requests for each of these workers")
	}
	for _, warning := range did.Warnings {
		g.PrintWarning(warning)
	}
	if did.FileDiffers {
		fmt.Fprintf(g.Stderr, "quorate: warning: shared.workers in the replica's configuration file does not match: update the file, or the next `quorate config apply` will revert this change\n")
	}
	if g.Format == "json" {
		return g.PrintRaw(raw)
	}
	printAdded(g.Stdout, &did)
	list, _ := g.Client.Workers(ctx)                                 // an error only skips the notice
	for _, x := range (view.Target{Worker: w.Name}).HoldsIn(&list) { // drains and holds outlive a removed worker
		if x.Worker != "" || slices.Contains(did.Contexts, x.Path) {
			fmt.Fprintf(g.Stdout, "%s: an earlier drain or hold still applies. To release: %s\n", x, x.ReleaseCommandLine())
		}
	}
	return nil
}

func printAdded(w io.Writer, did *api.Added) {
	what := "added"
	switch {
	case did.Index == 0:
		what = "already exists"
	case did.Replaced:
		what = "changed"
	}
	fmt.Fprintf(w, "%s %s: %s serves %s.\n", did.Route, what, did.URL, strings.Join(did.Contexts, ", "))
}

// withFlagName returns the first validation error in err, with the configuration key replaced by
// its flag.
func withFlagName(err error) error {
	all, ok := errors.AsType[config.Errors](err)
	if !ok {
		return err
	}
	first := all.List[0]
	key, _, _ := strings.Cut(first.Key, "[")
	if flag, ok := staticWorkerFlags[key]; ok {
		first.Key = flag
	}
	return errors.New(first.Message())
}
