// Package deploy has the commands that move traffic: drain, hold, release, rollout and workers roll.
package deploy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/internal/textfile"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy"
)

// holdTarget is the target of a drain, hold or release, with the flags of that command.
type holdTarget struct {
	view.Target
	Reason string
	Page   string

	IdleSeconds float64 // only for a drain
	Keep        int
	Without     []string
	WorkerOnly  bool
	ForZone     bool

	group    workerGroup // selects the workers instead of arguments
	allNames bool        // see api.IntentRequest
	dryRun   bool

	siteBalancer  string   // that of the declared site of the application, if it has one; see ResolveSite
	outerContexts []string // see api.Selector
	names         []string // see api.Drain
}

// An intent is a drain, a hold or a release, with its endpoints.
type intent struct {
	name          string
	onWorker      endpoint.Endpoint[api.WorkerIntentRequest, api.Drain]
	onApplication endpoint.Endpoint[api.IntentRequest, api.Drain]
}

var (
	drainIntent   = &intent{"drain", api.DrainWorker, api.DrainApplication}
	holdIntent    = &intent{"hold", api.HoldWorker, api.HoldApplication}
	releaseIntent = &intent{"release", api.ReleaseWorker, api.ReleaseApplication}
)

func (op *intent) String() string { return op.name }

func (i *holdTarget) addFlags(g *cmdutil.Globals, c *cobra.Command) {
	c.Flags().StringVar(&i.Path, "context", "", "one `APPLICATION`, such as /shop or shop.example/ (default all)")
	c.Flags().StringVar(&i.Alias, "alias", "", "the virtual `HOST` of --context")
	c.Flags().StringVar(&i.Reason, "reason", "", "`TEXT` to record in the history")
	c.Flags().BoolVar(&i.allNames, "all-names", false, "select the applications of all sites if --context is only a path")
	c.Flags().BoolVar(&i.dryRun, "dry-run", false, "show the effect without changing anything")
	i.group.addFlags(c)
	g.AddClientFlags(c)
}

// addWithdrawalFlags adds the flags that only drain and hold have.
func (i *holdTarget) addWithdrawalFlags(c *cobra.Command) {
	c.Flags().IntVar(&i.Keep, "keep", 0, "refuse to leave an application with fewer than `N` available workers")
	c.Flags().Func("page", "maintenance page: a `FILE`, or literal text if it contains a space", func(v string) (err error) {
		i.Page, err = readPage(v)
		return err
	})
	c.Flags().Func("page-text", "maintenance page as literal `TEXT`", func(v string) error {
		i.Page = v
		return ruletext.CheckPage(v)
	})
	c.MarkFlagsMutuallyExclusive("page", "page-text")
}

// readPage returns the maintenance page for the value of --page. A value that contains a space or a
// newline is the page itself; any other value is a file name.
func readPage(page string) (string, error) {
	if !strings.ContainsAny(page, " \n") {
		b, err := textfile.Text(page)
		if errors.Is(err, fs.ErrNotExist) {
			return "", textfmt.WithHint(err, "A value without a space is read as a file name. To use it as the page: `--page-text "+textfmt.Word(page)+"`")
		}
		if err != nil {
			return "", err
		}
		page = string(b)
	}
	return page, ruletext.CheckPage(page)
}

// validateArgs requires worker names, --domain, --zone or --context, and rejects conflicting flags.
func (i *holdTarget) validateArgs(cmd *cobra.Command, workers []string) error {
	if err := cmdutil.SplitSelector(&i.Path, &i.Alias); err != nil {
		return err
	}
	if err := i.group.validate(cmd, workers); err != nil {
		return err
	}
	switch hasWorkers := len(workers) > 0 || i.group.name() != ""; {
	case slices.Contains(workers, ""): // an empty shell variable must not select all workers
		return errors.New("the worker name is empty")
	case !hasWorkers && i.Path == "":
		return errors.New("specify a WORKER, --domain NAME, --zone NAME, or --context PATH for an application on all workers")
	case hasWorkers && i.Page != "":
		return errors.New("--page cannot be used with a WORKER: its clients fail over to other workers and never see the page")
	case i.Keep < 0 || (i.Keep > 0 && !hasWorkers):
		return fmt.Errorf("--keep: %d: must not be negative, and requires a WORKER, --domain or --zone", i.Keep)
	case i.Alias != "" && i.Path == "":
		return errors.New("--alias requires --context")
	case i.allNames && hasWorkers:
		return errors.New("--all-names cannot be used with a WORKER, --domain or --zone")
	}
	return nil
}

// call requests op for the target.
func (i *holdTarget) call(ctx context.Context, g *cmdutil.Globals, op *intent, dryRun bool) (api.Drain, []byte, error) {
	q := api.IntentRequest{DryRun: dryRun, Context: i.Path, Alias: i.Alias, Reason: i.Reason, Page: i.Page,
		Keep: i.Keep, Without: i.Without, WorkerOnly: i.WorkerOnly, ForZone: i.ForZone}
	q.AllNames = i.allNames && i.Alias == ""
	if op == drainIntent {
		q.Idle = i.IdleSeconds
	}
	if i.Worker == "" {
		return op.onApplication.Call(ctx, g.Client, q)
	}
	return op.onWorker.Call(ctx, g.Client, api.WorkerIntentRequest{Route: i.Worker, IntentRequest: q})
}

// progress returns the target's drain or hold, and its remaining traffic.
func (i *holdTarget) progress(ctx context.Context, g *cmdutil.Globals) (api.Drain, []byte, error) {
	if i.Worker == "" {
		return api.GetApplicationDrain.Call(ctx, g.Client, api.ApplicationDrainRequest{Context: i.Path, Alias: i.Alias})
	}
	return api.GetWorkerDrain.Call(ctx, g.Client, api.WorkerDrainRequest{Route: i.Worker, Context: i.Path, Alias: i.Alias})
}

// send requests op for the target, and warns about replicas that have not confirmed it.
func (i *holdTarget) send(ctx context.Context, g *cmdutil.Globals, op *intent) ([]byte, api.Drain, error) {
	d, raw, err := i.call(ctx, g, op, false)
	if err != nil {
		return nil, d, fmt.Errorf("%s: %w", op, err)
	}
	i.adoptNames(d)
	g.WarnTargetUnconfirmed(i.Target, d.Unconfirmed)
	return raw, d, nil
}

// adoptNames sets the host names under which a replica has stored the target. Any of them selects it.
func (i *holdTarget) adoptNames(d api.Drain) {
	if (i.siteBalancer != "" || i.Worker == "") && d.Alias != "" {
		i.Alias, i.names = d.Alias, d.Names
	}
}

// describeNames returns further lines with the other host names that a drain or hold covers or leaves out.
func describeNames(d api.Drain) (lines string) {
	if len(d.Names) > 1 {
		lines = "\nIt also covers " + textfmt.Some(d.Names[1:], 10) + "."
	}
	if len(d.ForeignNames) > 0 {
		lines += "\nThe workers still serve " + textfmt.Some(d.ForeignNames, 10) + ", which counts as another site. To cover such a name, repeat the command for it."
	}
	return lines
}

// ifConfirmed returns the given message if all replicas have confirmed the change. Otherwise it
// returns "", because the message might be untrue and a warning has already been printed.
func ifConfirmed(now api.Drain, what string) string {
	if len(now.Unconfirmed) > 0 {
		return ""
	}
	return what
}

// warnIfLastWorker warns about contexts for which no other worker accepts new sessions. The last
// argument is appended to each warning. If the target is an application, the method instead warns
// about a site without it, or an alias that no worker lists.
func (i *holdTarget) warnIfLastWorker(ctx context.Context, g *cmdutil.Globals, more string) {
	// Errors only skip the warning, because the change itself has already succeeded.
	if i.Worker == "" {
		list, err := g.Client.Workers(ctx)
		if err != nil {
			return
		}
		if i.siteBalancer != "" {
			if err := i.checkSiteHasApplication(list.Workers); err != nil {
				g.PrintWarning(err.Error())
			}
			return
		}
		i.warnIfUnknownAlias(g, list.Workers)
		return
	}
	alone := holdTarget{Worker: i.Worker, Path: i.Path, Alias: i.Alias}
	preview, _, err := alone.call(ctx, g, drainIntent, true)
	if err != nil {
		return
	}
	if preview.TCP {
		more = "" // connections have no sessions
	}
	for _, path := range preview.Unserved {
		fmt.Fprintf(g.Stderr, "quorate: warning: %s has no other available worker: %s will fail%s\n", path, preview.NewTraffic(), more)
	}
}

// outerWorkers returns the workers that serve a declared site at the target's path with a context outside that path.
// Each has only those contexts. The result is empty if the target has a host, for which ResolveSite finds them.
func (i *holdTarget) outerWorkers(workers []api.Worker) (list []api.Worker) {
	if i.Alias != "" {
		return nil
	}
	for _, w := range workers {
		w.Contexts = slices.DeleteFunc(slices.Clone(w.Contexts), func(c api.Context) bool { return c.SitePath != i.Path })
		if len(w.Contexts) > 0 {
			list = append(list, w)
		}
	}
	return list
}

// warnAboutScope warns if a change on the listed workers affects several applications.
func (i *holdTarget) warnAboutScope(g *cmdutil.Globals, list api.Workers) {
	inSites := slices.DeleteFunc(slices.Clone(list.Workers), func(w api.Worker) bool { return !w.HasSites })
	if list.AnyHost && len(workersOf(inSites, i.application())) == 0 {
		return
	}
	_, err := i.application().Select(view.DeploymentsAt(list.Workers, i.Path))
	if ambiguous, ok := errors.AsType[*appid.AmbiguousError](err); ok {
		g.PrintWarning("this affects all applications at " + i.Path + ": " + textfmt.Some(appid.Strings(ambiguous.Candidates), 10))
	}
}

// application returns the selector of the target's application.
func (i *holdTarget) application() appid.ID {
	return appid.ID{Host: fsm.Lower(i.Alias), Path: fsm.Path(i.Path)}
}

// warnIfUnknownAlias warns if the workers of the application have registered aliases, but none that
// matches --alias.
func (i *holdTarget) warnIfUnknownAlias(g *cmdutil.Globals, workers []api.Worker) {
	var names []string
	for _, w := range workers {
		for _, c := range w.Contexts {
			if c.Path != i.Path || i.Alias == "" {
				continue
			}
			for _, name := range c.Aliases {
				domain, wild := strings.CutPrefix(strings.ToLower(name), "*")
				matchesWildcard := wild && strings.HasSuffix(strings.ToLower(i.Alias), domain)
				if c.More > 0 || strings.EqualFold(name, i.Alias) || matchesWildcard {
					return
				}
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	names = slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "localhost" }) // ignore Tomcat's default alias
	if len(names) > 0 {
		g.PrintWarning("no worker has registered the alias " + i.Alias + " for " + i.Path + "; " + api.ThereAre("", names))
	}
}

func describeHoldEffect(now api.Drain) string {
	switch {
	case now.Route != "" && now.TCP:
		return "it receives no new connections, and open ones are reset after " + proxy.TCPHoldGrace.String()
	case now.Route != "":
		return "it receives no new requests"
	case now.TCP:
		return "new connections are reset, and open ones after " + proxy.TCPHoldGrace.String()
	}
	return "clients receive 503"
}

// HoldCommand returns `quorate hold`.
func HoldCommand(g *cmdutil.Globals) *cobra.Command {
	var i holdTarget
	c := &cobra.Command{
		Use:        "hold [WORKER...]",
		SuggestFor: []string{"stop", "maintenance"},
		Short:      "Stop all requests to a worker or application (maintenance mode)",
		GroupID:    cmdutil.GroupChange,
		Long: `In-flight requests complete. Without WORKER, the application at --context is
held on all current and future workers and under all of its host names. Clients
receive 503 with the maintenance page, if set. TCP connections are reset after
10 seconds.

Warning: users lose their sessions on a held worker, unless the application
replicates them. Use "quorate drain" to let them finish.`,
		Example: `  quorate hold app-3 --reason "returns errors"
  quorate hold app-3 --context /shop --keep 1
  quorate hold --zone dc1 --keep 1
  quorate hold --context shop.example/ --page sorry.html`,
		Args: i.validateArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			return i.withdrawEach(ctx, g, holdIntent, args, func() error {
				raw, now, err := i.send(ctx, g, holdIntent)
				if err != nil {
					return err
				}
				i.warnIfLastWorker(ctx, g, ", as will the existing sessions on "+i.Worker)
				return g.PrintResult(raw, "%s held%s, %s.%s\nTo release: %s", &i, ifConfirmed(now, ": "+describeHoldEffect(now)),
					now.DescribeInFlight(), describeNames(now), i.ReleaseCommandLine())
			})
		},
	}
	i.addFlags(g, c)
	i.addWithdrawalFlags(c)
	return c
}

// resolvePath removes the final slash from the target's path, if a replica does.
func (i *holdTarget) resolvePath(ctx context.Context, g *cmdutil.Globals) error {
	site, err := g.ResolveSelector(ctx, appid.ID{Path: fsm.Path(i.Path)}, "")
	if err == nil {
		i.Path = site.Path
	}
	return err
}
