package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// forEachName calls do for the target. With --all-names, it first sets i.Alias to each host name of the
// application in turn. It stops at the first error.
func (i *holdTarget) forEachName(ctx context.Context, g *globals, do func() error) error {
	if !i.allNames || i.siteBalancer != "" { // any name of a declared site stands for all of them
		return do()
	}
	names, err := i.findNames(ctx, g)
	if err != nil {
		return fmt.Errorf("--all-names: %w", err)
	}
	for _, i.Alias = range names {
		if err := do(); err != nil {
			return fmt.Errorf("%s: %w", i, err)
		}
	}
	return nil
}

// findNames returns the host names that workers have registered together with the target's, followed by that
// name. Its hold thus ends last, and an interrupted release can be repeated.
func (i *holdTarget) findNames(ctx context.Context, g *globals) ([]string, error) {
	const hint = "Omit the flag, and run the command for each host name. `quorate status` lists those in maintenance"
	list, err := g.client.workers(ctx)
	if err != nil {
		return nil, err
	}
	id, workers := i.application(), list.Workers
	at := slices.IndexFunc(list.Applications, func(h admin.Intent) bool { return h.Context == i.Path && h.Alias == id.Host })
	if at >= 0 && len(workersOf(workers, id)) == 0 { // the workers were stopped for the maintenance
		workers = g.workersAt(ctx, list.Applications[at].Hold.Since)
	}
	selected, _ := id.Select(deploymentsAt(workers, i.Path)) // only a bare path can be ambiguous
	if len(selected) == 0 {
		return nil, textfmt.WithHint(fmt.Errorf("no worker has %s, so its other host names are unknown", id), hint)
	}
	isTruncated := func(c admin.Context) bool { return c.More > 0 && id.Selects(c.Aliases, fsm.Path(c.Path)) }
	if slices.ContainsFunc(workers, func(w admin.Worker) bool { return slices.ContainsFunc(w.Contexts, isTruncated) }) {
		return nil, textfmt.WithHint(fmt.Errorf("%s has too many host names to list", id), hint)
	}
	var names []string
	for _, name := range i.otherNames(selected) {
		_, balancer, err := g.resolveSite(ctx, appid.ID{Host: name, Path: id.Path}, "")
		if err != nil {
			return nil, err
		}
		if balancer != "" {
			g.printWarning(name + " is left as it is, because shared.sites declares it for another site")
			continue
		}
		names = append(names, name)
	}
	return append(names, i.Alias), nil
}

// otherNames returns the sorted site names of the deployments, except the target's.
func (i *holdTarget) otherNames(deployments []appid.Deployment) (names []string) {
	for _, d := range deployments {
		names = append(names, d.SiteNames()...)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return fsm.Lower(name) == fsm.Lower(i.Alias) })
}
