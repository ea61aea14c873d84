package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

// selectWorkers returns the workers that the arguments or the group select, or "" for all workers. With
// orAway, a group includes its held workers that have unregistered.
func (i *holdTarget) selectWorkers(ctx context.Context, g *cmdutil.Globals, args []string, orAway bool) ([]string, error) {
	if err := i.resolvePath(ctx, g); err != nil {
		return nil, err
	}
	if i.group.name() == "" && len(args) > 0 {
		return args, nil
	}
	if err := i.ResolveSite(ctx, g); err != nil {
		return nil, err
	}
	if i.group.name() == "" {
		return []string{""}, nil
	}
	if err := i.group.checkExists(ctx, g); err != nil {
		return nil, err
	}
	list, err := g.Client.Workers(ctx)
	if err != nil {
		return nil, err
	}
	var names []string
	if orAway {
		names = i.selectAway(g, list.Away, i.group.findRecords(ctx, g, list.Away))
	}
	list.Workers, err = i.group.limitToBalancer(i.ofSite(list.Workers))
	if err != nil && names == nil { // all workers of the balancer can be absent
		return nil, err
	}
	mayHaveUndeployed := func(api.Worker) bool { return false }
	if orAway && i.Path != "" {
		if mayHaveUndeployed, err = i.findUndeployed(ctx, g); err != nil {
			return nil, err
		}
	}
	var groups []string
	serving := workersOf(list.Workers, i.application())
	if err := i.checkOneBalancer(g, list.Workers, serving); err != nil {
		return nil, err
	}
	for _, w := range list.Workers {
		isMember := i.group.includes(w.Domain, w.Zone)
		isInScope := i.Path == "" || serving[w.Route]
		if isInScope || (isMember && mayHaveUndeployed(w)) {
			groups = append(groups, i.group.nameOf(w.Domain, w.Zone))
			if isMember {
				names = append(names, w.Route)
			}
		}
	}
	if names == nil && i.Path != "" && len(serving) == 0 {
		return nil, cmp.Or(i.checkSiteHasApplication(list.Workers), cmdutil.CheckApplicationExists(list.Workers, i.application()))
	}
	if names == nil {
		return nil, i.group.emptyError(cmp.Or(i.Alias+i.Path, "the cluster"), groups)
	}
	if !orAway && i.group.zone != "" {
		warnAboutWorkersWithoutZone(g, list.Workers, func(w api.Worker) bool { return i.Path == "" || serving[w.Route] })
	}
	if !orAway && i.Path != "" && i.Alias == "" {
		list.Workers = slices.DeleteFunc(list.Workers, func(w api.Worker) bool { return !i.group.includes(w.Domain, w.Zone) })
		i.warnAboutScope(g, list)
	}
	slices.SortFunc(names, textfmt.Natural)
	return slices.Compact(names), nil
}

// ResolveSite limits the target to the declared site of its application, if there is one.
func (i *holdTarget) ResolveSite(ctx context.Context, g *cmdutil.Globals) error {
	site, err := g.ResolveSelector(ctx, i.application(), i.group.balancer)
	if err != nil || site.Balancer == "" {
		return err
	}
	if i.group.name() != "" { // for all workers, the response has the host
		i.Alias = site.Host
	} else {
		i.outerContexts = site.OuterContexts
	}
	if i.group.balancer == "" {
		i.siteBalancer = site.Balancer
	}
	return nil
}

// ofSite omits the workers that are not in the balancer of the target's declared site.
func (i *holdTarget) ofSite(workers []api.Worker) []api.Worker {
	return slices.DeleteFunc(slices.Clone(workers), func(w api.Worker) bool { return i.siteBalancer != "" && w.Balancer != i.siteBalancer })
}

// checkSiteHasApplication returns an error if the target has a declared site, none of whose workers has the application.
func (i *holdTarget) checkSiteHasApplication(workers []api.Worker) error {
	if i.siteBalancer == "" || len(i.outerContexts) > 0 || len(workersOf(i.ofSite(workers), i.application())) > 0 {
		return nil
	}
	return fmt.Errorf("no worker has %q in the balancer %q of its site; see `quorate contexts`", i.application(), i.siteBalancer)
}

// checkOneBalancer returns an error if the target is an application, and its domain exists in several
// balancers, as with staging and production. For whole workers it only warns, because a domain can be a rack.
func (i *holdTarget) checkOneBalancer(g *cmdutil.Globals, workers []api.Worker, serving map[string]bool) error {
	balancers := balancersOf(workers, func(w api.Worker) bool { return w.Domain == i.group.domain && (i.Path == "" || serving[w.Route]) })
	if i.group.domain == "" || len(balancers) < 2 {
		return nil
	}
	where := "in several balancers: " + textfmt.Some(balancers, 10) + "; select one with --balancer"
	if i.Path != "" {
		return fmt.Errorf("--domain: %s has %s %s", i.group.domain, i.Alias+i.Path, where)
	}
	g.PrintWarning("this affects the domain " + i.group.domain + " " + where)
	return nil
}

// warnAboutWorkersWithoutZone names the relevant workers that --zone leaves out although they may be in the zone.
func warnAboutWorkersWithoutZone(g *cmdutil.Globals, workers []api.Worker, isRelevant func(api.Worker) bool) {
	var names []string
	for _, w := range workers {
		if w.Zone == "" && isRelevant(w) {
			names = append(names, w.Route)
		}
	}
	if names != nil {
		g.PrintWarning("workers without a zone are not selected, and count for --keep: " + textfmt.Some(names, 10))
	}
}

// withoutHeldWorkers removes the workers on which the target is already held. A drain would replace
// that hold, and send their sessions back to them.
func (i *holdTarget) withoutHeldWorkers(ctx context.Context, g *cmdutil.Globals, names []string) ([]string, error) {
	list, err := g.Client.Workers(ctx)
	if err != nil {
		return nil, err
	}
	isHeld := func(h *api.Hold) bool { return h != nil && h.Mode == fsm.HoldAll.String() && !h.AllWorkers }
	held := map[string]bool{}
	for _, w := range list.Workers {
		held[w.Route] = (i.Path == "" && isHeld(w.Hold)) || slices.ContainsFunc(w.Contexts, func(c api.Context) bool {
			if c.Path != i.Path || !isHeld(c.Hold) {
				return false
			}
			return i.Alias == "" || i.application().Selects(c.Aliases, fsm.Path(c.Path))
		})
	}
	var skipped []string
	names = slices.DeleteFunc(names, func(name string) bool {
		if held[name] {
			skipped = append(skipped, name)
		}
		return held[name]
	})
	if skipped != nil {
		warning := "already held, and left as they are: " + textfmt.Some(skipped, 10) + "."
		if !i.ForZone {
			warning += " `quorate release --zone` will release them too"
		}
		g.PrintWarning(warning)
	}
	return names, nil
}

// findUndeployed returns a function that reports whether a worker may have undeployed the target's
// application while it was held. A group can also have workers that never had the application, for
// which --wait would wait in vain, so its workers must still have a drain or hold at the path that none
// of their registered contexts has.
func (i *holdTarget) findUndeployed(ctx context.Context, g *cmdutil.Globals) (func(api.Worker) bool, error) {
	s, _, err := api.GetStatus.Call(ctx, g.Client, api.AtRequest{})
	return func(w api.Worker) bool {
		if i.group.domain != "" && len(w.Contexts) == 0 {
			return true // it may be starting
		}
		unmatched := 0
		for _, h := range s.Workers.Holds {
			if h.Route == w.Route && h.Context == i.Path {
				unmatched++
			}
		}
		for _, c := range w.Contexts {
			if c.Path == i.Path && c.Hold != nil {
				unmatched--
			}
		}
		return unmatched > 0
	}, err
}

// workersOf returns the set of the workers that have an application. A bare path stands for all its sites.
func workersOf(workers []api.Worker, id appid.ID) map[string]bool {
	all := view.DeploymentsAt(workers, string(id.Path))
	selected := id.Receivers(all)
	if appid.IsSiteName(id.Host) {
		selected, _ = id.Select(all) // only a bare path can be ambiguous
	}
	set := map[string]bool{}
	for _, d := range selected {
		set[string(d.Worker)] = true
	}
	return set
}

// withdrawEach sets i.Worker to each selected worker in turn and calls do, which sends op, a drain or a
// hold. It stops at the first error. For a dry run, it prints the effect instead.
func (i *holdTarget) withdrawEach(ctx context.Context, g *cmdutil.Globals, op *intent, args []string, do func() error) error {
	workers, err := i.selectWorkers(ctx, g, args, false)
	i.ForZone = i.group.zone != ""
	if err == nil && op == drainIntent && i.group.zone != "" {
		workers, err = i.withoutHeldWorkers(ctx, g, workers)
	}
	if err == nil {
		err = i.checkPermission(ctx, g, op, workers)
	}
	if err != nil {
		return err
	}
	return i.withdraw(ctx, g, op, workers, do)
}

// checkPermission returns an error if the token can change only some of the workers, as with a domain that spans
// balancers. Without it, the command would stop halfway. It leaves all other errors to the change itself.
func (i *holdTarget) checkPermission(ctx context.Context, g *cmdutil.Globals, op *intent, workers []string) error {
	if len(workers) < 2 || !g.Client.HasToken() {
		return nil
	}
	list, err := g.Client.Workers(ctx)
	if err != nil {
		return err
	}
	samples := oneOfEachBalancer(workers, list.Workers)
	if len(samples) < 2 {
		return nil
	}
	for _, name := range samples {
		sample := *i
		sample.Worker = name
		if _, _, err := sample.call(ctx, g, op, true); endpoint.CodeOf(err) == endpoint.Forbidden {
			return fmt.Errorf("%s: %w", op, err)
		}
	}
	return nil
}

// oneOfEachBalancer returns the first of the names in each balancer, and all that are not registered.
func oneOfEachBalancer(names []string, registered []api.Worker) (samples []string) {
	balancerOf := map[string]string{}
	for _, w := range registered {
		balancerOf[w.Route] = w.Balancer
	}
	hasSample := map[string]bool{}
	for _, name := range names {
		balancer, isRegistered := balancerOf[name]
		if !isRegistered || !hasSample[balancer] {
			samples = append(samples, name)
		}
		hasSample[balancer] = true
	}
	return samples
}

// withdraw is withdrawEach for the selected workers.
func (i *holdTarget) withdraw(ctx context.Context, g *cmdutil.Globals, op *intent, workers []string, do func() error) (err error) {
	if len(workers) > 1 && (i.Keep > 0 || i.dryRun) {
		i.Without = workers
	}
	// Check all workers first, so that --keep refuses all of them or none.
	if i.dryRun || i.Without != nil {
		for _, i.Worker = range workers {
			if err := i.preview(ctx, g, op); err != nil {
				return err
			}
		}
	}
	if i.group.zone != "" && i.Path == "" { // the zone's replicas are probably stopped next
		warnAboutQuorum(ctx, g, i.group.zone)
	}
	for _, i.Worker = range workers {
		if !i.dryRun && err == nil {
			err = do()
		}
	}
	return err
}

// preview sends a dry run of op and, for --dry-run, prints the effect.
func (i *holdTarget) preview(ctx context.Context, g *cmdutil.Globals, op *intent) error {
	effect, raw, err := i.call(ctx, g, op, true)
	if err != nil {
		return fmt.Errorf("%s %s: %w", op, i, err)
	}
	if !i.dryRun {
		return nil
	}
	result := view.DescribeAvailability(effect.Impact, effect.Unserved)
	if i.Worker == "" {
		result = "New sessions would fail." + describeNames(effect)
	}
	return g.PrintResult(raw, "Dry run of the %s of %s. %s", op, i, result)
}
