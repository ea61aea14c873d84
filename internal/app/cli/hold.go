package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/textfile"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/spf13/cobra"
)

// holdTarget is the subject of a drain, hold or release: a worker, one of its contexts, or an
// application on all workers. Its exported fields are the body of the API request.
type holdTarget struct {
	worker string // "" means all current and future workers
	Path   string `json:"context,omitempty"`
	Alias  string `json:"alias,omitempty"`
	Reason string `json:"reason,omitempty"`
	Page   string `json:"page,omitempty"`
}

func (i *holdTarget) addFlags(g *globals, c *cobra.Command) {
	c.Flags().StringVar(&i.Path, "context", "", "context `PATH` of one application (default all)")
	c.Flags().StringVar(&i.Alias, "alias", "", "limit --context to this virtual `HOST`")
	c.Flags().StringVar(&i.Reason, "reason", "", "`TEXT` to record in the history")
	c.RegisterFlagCompletionFunc("context", g.completeContexts)
	g.addClientFlags(c)
}

// addPageFlags adds the flags of drain and hold that set a maintenance page.
func (i *holdTarget) addPageFlags(c *cobra.Command) {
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

// validateArgs returns a validator that requires worker names or --context, and rejects conflicting
// flags. maxWorkers limits the number of names; 0 means no limit.
func (i *holdTarget) validateArgs(maxWorkers int) cobra.PositionalArgs {
	return func(_ *cobra.Command, workers []string) error {
		switch {
		case len(workers) == 0 && i.Path == "":
			return errors.New("specify a WORKER, or --context PATH for an application on all workers")
		case slices.Contains(workers, ""): // an empty shell variable must not select all workers
			return errors.New("the worker name is empty")
		case maxWorkers > 0 && len(workers) > maxWorkers:
			return fmt.Errorf("accepts %s, received %d", textfmt.Plural(maxWorkers, "worker", "workers"), len(workers))
		case len(workers) > 0 && i.Page != "":
			return errors.New("--page cannot be used with a WORKER: its clients fail over to other workers and never see the page")
		case i.Alias != "" && i.Path == "":
			return errors.New("--alias requires --context")
		}
		return nil
	}
}

// String describes the target for messages, such as "/shop of w1".
func (i *holdTarget) String() string {
	name := i.Path
	if i.Alias != "" {
		name = i.Alias + name
	}
	switch {
	case i.worker == "":
		return name + " on all workers"
	case i.Path != "":
		return name + " of " + i.worker
	}
	return i.worker
}

// releaseCommandLine returns the command that ends a drain or hold of the target.
func (i *holdTarget) releaseCommandLine() textfmt.CommandLine {
	return textfmt.Command("quorate", "release").Operands(textfmt.NonEmpty(i.worker)...).Flag("--context", i.Path).Flag("--alias", i.Alias)
}

// apiPath returns the admin API path for the operation op, which is "drain", "hold" or "release".
func (i *holdTarget) apiPath(op string, query url.Values) string {
	if i.worker == "" {
		return (&url.URL{Path: "/api/v1/contexts/" + op, RawQuery: query.Encode()}).String()
	}
	return admin.URLFor(workerPattern+"/"+op, i.worker, query)
}

// send requests the operation op ("drain", "hold" or "release") for the target, and warns about
// replicas that have not confirmed it.
func (i *holdTarget) send(ctx context.Context, g *globals, op string) (raw []byte, d admin.Drain, err error) {
	path := i.apiPath(op, nil)
	if raw, err = g.client.sendJSON(ctx, "POST", path, i, &d); err != nil {
		return nil, d, fmt.Errorf("%s: %w", op, err)
	}
	i.warnUnconfirmed(g, d.Unconfirmed)
	return raw, d, nil
}

// warnUnconfirmed prints a warning about replicas that have not confirmed a drain, hold or release.
func (i *holdTarget) warnUnconfirmed(g *globals, unconfirmed []string) {
	if len(unconfirmed) > 0 {
		fmt.Fprintf(g.stderr, "quorate: warning: not confirmed by %s: requests for %s that arrive there may still be routed as before\n", strings.Join(unconfirmed, ", "), i)
	}
}

// ifConfirmed returns the given message if all replicas have confirmed the change. Otherwise it
// returns "", because the message might be untrue and a warning has already been printed.
func ifConfirmed(now admin.Drain, what string) string {
	if len(now.Unconfirmed) > 0 {
		return ""
	}
	return what
}

// forEachWorker returns a RunE function that runs the callback for each worker argument and stops
// at the first error. Without arguments, the callback runs once with "", which means all workers.
func forEachWorker(do func(ctx context.Context, worker string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, workers []string) error {
		if len(workers) == 0 {
			workers = []string{""}
		}
		for _, w := range workers {
			if err := do(cmd.Context(), w); err != nil {
				return err
			}
		}
		return nil
	}
}

// warnIfLastWorker warns about contexts for which no other worker accepts new sessions. The last
// argument is appended to each warning. If the target is an application, the method instead warns
// about an unknown path or alias.
func (i *holdTarget) warnIfLastWorker(ctx context.Context, g *globals, more string) {
	// Errors only skip the warning, because the change itself has already succeeded.
	if i.worker == "" {
		var list admin.Workers
		if _, err := g.client.getJSON(ctx, "/api/v1/workers", &list); err != nil {
			return
		}
		rows := applicationsOf(list.Workers)
		if !slices.ContainsFunc(rows, func(x *contextRow) bool { return x.Path == i.Path }) {
			fmt.Fprintf(g.stderr, "quorate: warning: no worker currently serves %s; %s\n", i.Path, admin.ThereAre("no application is deployed", pathsOf(rows)))
		}
		i.warnIfUnknownAlias(g, list.Workers)
		return
	}
	var preview admin.Drain
	dryRun := i.apiPath("drain", url.Values{"dry_run": {"true"}})
	if _, err := g.client.sendJSON(ctx, "POST", dryRun, map[string]string{"context": i.Path, "alias": i.Alias}, &preview); err != nil {
		return
	}
	for _, path := range preview.Unserved {
		fmt.Fprintf(g.stderr, "quorate: warning: %s has no other available worker: new sessions will fail%s\n", path, more)
	}
}

// warnIfUnknownAlias warns if the workers of the application have registered aliases, but none that
// matches --alias.
func (i *holdTarget) warnIfUnknownAlias(g *globals, workers []admin.Worker) {
	var names []string
	for _, w := range workers {
		for _, c := range w.Contexts {
			if c.Path != i.Path || i.Alias == "" {
				continue
			}
			for _, name := range c.Aliases {
				domain, wild := strings.CutPrefix(strings.ToLower(name), "*")
				if c.More > 0 || strings.EqualFold(name, i.Alias) || wild && strings.HasSuffix(strings.ToLower(i.Alias), domain) {
					return
				}
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	names = slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "localhost" }) // ignore Tomcat's default alias
	if len(names) > 0 {
		g.printWarning("no worker has registered the alias " + i.Alias + " for " + i.Path + "; " + admin.ThereAre("", names))
	}
}

func pathsOf(rows []*contextRow) (paths []string) {
	for _, x := range rows { // rows is sorted by path, so Compact removes all duplicates
		paths = append(paths, x.Path)
	}
	return slices.Compact(paths)
}

func holdCommand(g *globals) *cobra.Command {
	var i holdTarget
	c := &cobra.Command{
		Use:     "hold [WORKER...]",
		Short:   "Stop all requests to a worker or application (maintenance mode)",
		GroupID: groupChange,
		Long: `In-flight requests complete. Without WORKER, the application at --context is
held on all current and future workers, and clients receive 503 with the
maintenance page, if set.

Warning: a held worker's sessions fail over and are lost unless the application
replicates them. Use "quorate drain" to let them finish.`,
		Example: `  quorate hold app-3 --reason "returns errors"
  quorate hold app-3 --context /shop
  quorate hold --context /shop --page sorry.html`,
		Args:              i.validateArgs(0),
		ValidArgsFunction: g.completeWorkerList,
		RunE: forEachWorker(func(ctx context.Context, worker string) error {
			i.worker = worker
			raw, now, err := i.send(ctx, g, "hold")
			if err != nil {
				return err
			}
			i.warnIfLastWorker(ctx, g, ", as will the existing sessions on "+worker)
			what := ": it receives no new requests"
			if worker == "" {
				what = ": clients receive 503"
			}
			return g.printResult(raw, "%s held%s, %s in flight.\nTo release: %s", &i, ifConfirmed(now, what),
				textfmt.Plural(now.InFlight, "request", "requests"), i.releaseCommandLine())
		}),
	}
	i.addFlags(g, c)
	i.addPageFlags(c)
	return c
}

// activeHolds returns the drains and holds that apply to the target's worker or to all workers. The
// second result is false if the replica could not be queried.
func (i *holdTarget) activeHolds(ctx context.Context, g *globals) (all []holdTarget, known bool) {
	var list admin.Workers
	if _, err := g.client.getJSON(ctx, "/api/v1/workers", &list); err != nil {
		return nil, false
	}
	for _, x := range append(list.Away, list.Applications...) {
		if x.Route == "" || x.Route == i.worker {
			all = append(all, holdTarget{worker: x.Route, Path: x.Context, Alias: x.Alias})
		}
	}
	for _, w := range list.Workers {
		if w.Route != i.worker {
			continue
		}
		if w.Hold != nil {
			all = append(all, holdTarget{worker: w.Route})
		}
		for _, c := range w.Contexts {
			if c.Hold != nil && !c.Hold.AllWorkers {
				all = append(all, holdTarget{worker: w.Route, Path: c.Path})
			}
		}
	}
	return all, true
}

// releaseCovers reports whether releasing i also ends the drain or hold x. Releasing a worker
// covers all its contexts, and a release without an alias covers all aliases. The API does not
// report the alias of a hold on a single worker, so such a hold matches any alias.
func (i *holdTarget) releaseCovers(x holdTarget) bool {
	return x.worker == i.worker && (x.Path == i.Path || i.worker != "" && i.Path == "") && (i.Alias == "" || x.worker != "" || strings.EqualFold(x.Alias, i.Alias))
}

// describeOthers returns a further line that starts with label and lists the targets other than i. It
// returns "" if there are none.
func (i *holdTarget) describeOthers(label string, list []holdTarget) string {
	var names []string
	for _, x := range list {
		if x.String() != i.String() {
			names = append(names, x.String())
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "\n" + label + ": " + textfmt.Some(slices.Compact(names), 5) + "."
}

func releaseCommand(g *globals) *cobra.Command {
	var i holdTarget
	c := &cobra.Command{
		Use:     "release [WORKER...]",
		Short:   "Return a drained or held worker or application to service",
		GroupID: groupChange,
		Long: `Routing again follows the state that the worker reports, so a context that the
worker has disabled stays disabled.`,
		Example: `  quorate release app-3
  quorate release app-3 app-4
  quorate release app-3 --context /shop
  quorate release --context /shop`,
		Args:              i.validateArgs(0),
		ValidArgsFunction: g.completeWorkerList,
		RunE: forEachWorker(func(ctx context.Context, worker string) error {
			i.worker = worker
			all, known := i.activeHolds(ctx, g)
			ended := slices.DeleteFunc(slices.Clone(all), func(x holdTarget) bool { return !i.releaseCovers(x) })
			done, more := "released", i.describeOthers("Also released", ended)
			if known && len(ended) == 0 {
				done, more = "was not held or draining", i.describeOthers("Held or draining", all)
			}
			raw, _, err := i.send(ctx, g, "release")
			if err != nil {
				return err
			}
			why := "it is not currently registered"
			workers := g.knownWorkers(ctx)
			for _, w := range workers {
				if w.Route == i.worker {
					why = w.Why
				}
			}
			if worker == "" {
				usable := 0
				for _, x := range applicationsOf(workers) {
					if x.Path == i.Path {
						usable += x.Usable
					}
				}
				why = textfmt.Plural(usable, "worker accepts", "workers accept") + " new sessions"
			}
			return g.printResult(raw, "%s %s: %s.%s", &i, done, why, more)
		}),
	}
	i.addFlags(g, c)
	return c
}
