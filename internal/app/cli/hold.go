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
	"github.com/quorate/quorate/internal/base/ruletemplate"
	"github.com/quorate/quorate/internal/base/textfile"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/spf13/cobra"
)

// intent is an operator's wish for a worker, for one of its contexts, or for an application on all workers.
type intent struct {
	worker string // "": all, also those that register later
	Path   string `json:"context,omitempty"`
	Alias  string `json:"alias,omitempty"`
	Reason string `json:"reason,omitempty"`
	Page   string `json:"page,omitempty"`
}

func (i *intent) flags(g *globals, c *cobra.Command) {
	c.Flags().StringVar(&i.Path, "context", "", "context `PATH` of one application (default all)")
	c.Flags().StringVar(&i.Alias, "alias", "", "limit --context to this virtual `HOST`")
	c.Flags().StringVar(&i.Reason, "reason", "", "`TEXT` to record in the history")
	c.RegisterFlagCompletionFunc("context", g.completeContexts)
	g.clientFlags(c)
}

// pages adds the flags of drain and hold that set a maintenance page.
func (i *intent) pages(c *cobra.Command) {
	c.Flags().Func("page", "maintenance page: a `FILE`, or literal text if it contains a space", func(v string) (err error) {
		i.Page, err = pageOf(v)
		return err
	})
	c.Flags().Func("page-text", "maintenance page as literal `TEXT`", func(v string) error {
		i.Page = v
		return ruletemplate.CheckPage(v)
	})
	c.MarkFlagsMutuallyExclusive("page", "page-text")
}

// pageOf reads a page from a file. A value that contains a space is the page itself.
func pageOf(page string) (string, error) {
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
	return page, ruletemplate.CheckPage(page)
}

// args says whether the arguments name workers, or with --context none. most is how many there can be, 0 any
// number.
func (i *intent) args(most int) cobra.PositionalArgs {
	return func(_ *cobra.Command, workers []string) error {
		switch {
		case len(workers) == 0 && i.Path == "":
			return errors.New("specify a WORKER, or --context PATH for an application on all workers")
		case slices.Contains(workers, ""): // a script's variable may be empty, and all workers are not meant then
			return errors.New("the worker name is empty")
		case most > 0 && len(workers) > most:
			return fmt.Errorf("accepts %s, received %d", textfmt.Plural(most, "worker", "workers"), len(workers))
		case len(workers) > 0 && i.Page != "":
			return errors.New("--page cannot be used with a WORKER: its clients fail over to other workers and never see the page")
		case i.Alias != "" && i.Path == "":
			return errors.New("--alias requires --context")
		}
		return nil
	}
}

// String names the worker, or the context and the worker.
func (i *intent) String() string {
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

// release is the command that ends a drain or hold.
func (i *intent) release() textfmt.CommandLine {
	return textfmt.Command("quorate", "release").Operands(textfmt.NonEmpty(i.worker)...).Flag("--context", i.Path).Flag("--alias", i.Alias)
}

// address is where a replica is told drain, hold or release.
func (i *intent) address(word string, query url.Values) string {
	if i.worker == "" {
		return (&url.URL{Path: "/api/v1/contexts/" + word, RawQuery: query.Encode()}).String()
	}
	return admin.URLFor(workerPattern+"/"+word, i.worker, query)
}

// send asks a replica to do it. word is drain, hold or release.
func (i *intent) send(ctx context.Context, g *globals, c *apiClient, word string) (raw []byte, d admin.Drain, err error) {
	path := i.address(word, nil)
	if raw, err = c.change(ctx, "POST", path, i); err == nil {
		err = c.decode(path, raw, &d)
	}
	if err != nil {
		return nil, d, fmt.Errorf("%s: %w", word, err)
	}
	i.warn(g, d.Unconfirmed)
	return raw, d, nil
}

// warn names the replicas that have not confirmed a drain, hold or release.
func (i *intent) warn(g *globals, unconfirmed []string) {
	if len(unconfirmed) > 0 {
		fmt.Fprintf(g.stderr, "quorate: warning: not confirmed by %s: the routing of requests for %s is unknown there\n", strings.Join(unconfirmed, ", "), i)
	}
}

// run sends the wish for a worker. With -o json it has also printed the answer.
func (i *intent) run(ctx context.Context, g *globals, worker, word string) (now admin.Drain, printed bool, err error) {
	client, err := g.client()
	if err != nil {
		return now, false, err
	}
	i.worker = worker
	raw, now, err := i.send(ctx, g, client, word)
	if err == nil && g.output == "json" {
		_, err = g.stdout.Write(raw)
		return now, true, err
	}
	return now, false, err
}

// ifSure returns what is only true if all replicas have confirmed it. Else the warning says enough.
func ifSure(now admin.Drain, what string) string {
	if len(now.Unconfirmed) > 0 {
		return ""
	}
	return what
}

// each does something for one worker after the other, until an error. Without any it does it once, for all.
func each(do func(ctx context.Context, worker string) error) func(*cobra.Command, []string) error {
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

// warnOfLast warns of contexts that no other worker serves to new users. more says who else gets an error.
func (i *intent) warnOfLast(ctx context.Context, g *globals, more string) {
	client, err := g.client()
	if err != nil {
		return
	}
	var list admin.Workers
	if _, err := client.getJSON(ctx, "/api/v1/workers", &list); err != nil {
		return // the change is made all the same
	}
	if i.worker == "" {
		rows := applicationsOf(list.Workers)
		if !slices.ContainsFunc(rows, func(x *contextRow) bool { return x.Path == i.Path }) {
			fmt.Fprintf(g.stderr, "quorate: warning: no worker currently serves %s; %s\n", i.Path, admin.ThereAre("no application is deployed", pathsOf(rows)))
		}
		i.warnOfHost(g, list.Workers)
		return
	}
	for _, path := range list.Without(i.worker, i.Path, i.Alias) {
		fmt.Fprintf(g.stderr, "quorate: warning: %s has no other available worker: new sessions will fail%s\n", path, more)
	}
}

// warnOfHost warns of a host that no worker with the application names, if they name others.
func (i *intent) warnOfHost(g *globals, workers []admin.Worker) {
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
	names = slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "localhost" }) // what Tomcat says of itself
	if len(names) > 0 {
		g.warning("no worker has registered the alias " + i.Alias + " for " + i.Path + "; " + admin.ThereAre("", names))
	}
}

func pathsOf(rows []*contextRow) (paths []string) {
	for _, x := range rows { // by path
		paths = append(paths, x.Path)
	}
	return slices.Compact(paths)
}

func holdCommand(g *globals) *cobra.Command {
	var i intent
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
		Args:              i.args(0),
		ValidArgsFunction: g.completeMoreWorkers,
		RunE: each(func(ctx context.Context, worker string) error {
			now, printed, err := i.run(ctx, g, worker, "hold")
			if err != nil {
				return err
			}
			i.warnOfLast(ctx, g, ", as will the existing sessions on "+worker)
			if !printed {
				what := ": it receives no new requests"
				if worker == "" {
					what = ": clients receive 503"
				}
				fmt.Fprintf(g.stdout, "%s held%s, %s in flight.\nTo release: %s\n", &i, ifSure(now, what),
					textfmt.Plural(now.InFlight, "request", "requests"), i.release())
			}
			return nil
		}),
	}
	i.flags(g, c)
	i.pages(c)
	return c
}

// inForce lists the drains and holds of a worker, and those for all workers. It returns false if no replica tells.
func (i *intent) inForce(ctx context.Context, g *globals) (all []intent, known bool) {
	client, err := g.client()
	if err != nil {
		return nil, false
	}
	var list admin.Workers
	if _, err := client.getJSON(ctx, "/api/v1/workers", &list); err != nil {
		return nil, false
	}
	for _, x := range append(list.Away, list.Applications...) {
		if x.Route == "" || x.Route == i.worker {
			all = append(all, intent{worker: x.Route, Path: x.Context, Alias: x.Alias})
		}
	}
	for _, w := range list.Workers {
		if w.Route != i.worker {
			continue
		}
		if w.Hold != nil {
			all = append(all, intent{worker: w.Route})
		}
		for _, c := range w.Contexts {
			if c.Hold != nil && !c.Hold.AllWorkers {
				all = append(all, intent{worker: w.Route, Path: c.Path})
			}
		}
	}
	return all, true
}

// ends says whether a release ends x. That of a worker ends those of its applications, too. Without an alias it is for
// all hosts. Of a worker a replica does not tell for which host something is held.
func (i *intent) ends(x intent) bool {
	return x.worker == i.worker && (x.Path == i.Path || i.worker != "" && i.Path == "") && (i.Alias == "" || x.worker != "" || strings.EqualFold(x.Alias, i.Alias))
}

// others names those of a list that are not i itself, on a line that begins with a word. It is empty if there are none.
func (i *intent) others(word string, list []intent) string {
	var names []string
	for _, x := range list {
		if x.String() != i.String() {
			names = append(names, x.String())
		}
	}
	if len(names) == 0 {
		return ""
	}
	return word + ": " + textfmt.Some(slices.Compact(names), 5) + ".\n"
}

func releaseCommand(g *globals) *cobra.Command {
	var i intent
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
		Args:              i.args(0),
		ValidArgsFunction: g.completeMoreWorkers,
		RunE: each(func(ctx context.Context, worker string) error {
			i.worker = worker
			all, known := i.inForce(ctx, g)
			ended := slices.DeleteFunc(slices.Clone(all), func(x intent) bool { return !i.ends(x) })
			done, more := "released", i.others("Also released", ended)
			if known && len(ended) == 0 {
				done, more = "was not held or draining", i.others("Held or draining", all)
			}
			_, printed, err := i.run(ctx, g, worker, "release")
			if err != nil || printed {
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
			fmt.Fprintf(g.stdout, "%s %s: %s.\n%s", &i, done, why, more)
			return nil
		}),
	}
	i.flags(g, c)
	return c
}
