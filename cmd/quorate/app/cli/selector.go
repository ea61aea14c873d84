package cli

import (
	"context"
	"errors"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
)

// splitSelector moves the host of a selector such as "shop.example/" to the value of --alias.
func splitSelector(path, alias *string) error {
	id, err := appid.ParseSelector(*path, *alias)
	if err == nil {
		*path, *alias = string(id.Path), id.Host
	}
	return err
}

// resolveSite returns the selector and the balancer as a replica resolves them.
func (g *globals) resolveSite(ctx context.Context, id appid.ID, balancer string) (appid.ID, string, error) {
	site, err := g.resolveSelector(ctx, id, balancer)
	return appid.ID{Host: site.Host, Path: fsm.Path(site.Path)}, site.Balancer, err
}

// resolveIfPossible is like resolveSite, for commands that must also work without a quorum.
func (g *globals) resolveIfPossible(ctx context.Context, id appid.ID) appid.ID {
	resolved, _, err := g.resolveSite(ctx, id, "")
	if err != nil {
		g.printWarning("the other host names of " + id.String() + " are unknown: " + err.Error())
		return id
	}
	return resolved
}

// resolveSelector is like resolveSite, but returns the whole response.
func (g *globals) resolveSelector(ctx context.Context, id appid.ID, balancer string) (api.Selector, error) {
	isPlainPath := id.Host == "" && id == id.WithoutFinalSlash()
	if isPlainPath || !strings.HasPrefix(string(id.Path), "/") {
		return api.Selector{Host: id.Host, Path: string(id.Path), Balancer: balancer}, nil
	}
	site, _, err := api.ResolveSelector.Call(ctx, g.client, api.SelectorRequest{Context: id.String(), Balancer: balancer})
	return site, err
}

// resolvePath removes the final slash from the target's path, if a replica does.
func (i *holdTarget) resolvePath(ctx context.Context, g *globals) error {
	site, err := g.resolveSelector(ctx, appid.ID{Path: fsm.Path(i.Path)}, "")
	if err == nil {
		i.Path = site.Path
	}
	return err
}

// deploymentsAt lists the virtual hosts of the workers that have a context at path.
func deploymentsAt(workers []api.Worker, path string) (list []appid.Deployment) {
	for _, w := range workers {
		for _, c := range w.Contexts {
			if c.Path != path {
				continue
			}
			aliases := c.Aliases
			if c.More > 0 { // the list is truncated
				aliases = append(textfmt.NonEmpty(c.Host), aliases...)
			}
			list = append(list, appid.Deployment{Worker: fsm.JVMRoute(w.Route), Address: w.Host, Aliases: aliases, Site: c.Host})
		}
	}
	return list
}

// checkApplicationExists returns an error that lists the workers' applications if id selects none of them.
func checkApplicationExists(workers []api.Worker, id appid.ID) error {
	if len(id.Receivers(deploymentsAt(workers, string(id.Path)))) > 0 {
		return nil
	}
	var known []appid.ID
	for _, w := range workers {
		for _, c := range w.Contexts {
			known = append(known, appid.ID{Host: c.Host, Path: fsm.Path(c.Path)})
		}
	}
	return errors.New(appid.DescribeUnknown(id, known))
}

// warnAboutImpact names the applications that a change makes unavailable.
func (g *globals) warnAboutImpact(applications []string) {
	for _, name := range applications {
		g.printWarning(describeImpact(name))
	}
}

func describeImpact(application string) string {
	return application + " becomes unavailable: no worker accepts its new sessions after this change"
}
