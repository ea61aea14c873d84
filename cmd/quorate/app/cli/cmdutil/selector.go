package cmdutil

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// SplitSelector moves the host of a selector such as "shop.example/" to the value of --alias.
func SplitSelector(path, alias *string) error {
	id, err := appid.ParseSelector(*path, *alias)
	if err == nil {
		*path, *alias = string(id.Path), id.Host
	}
	return err
}

// ResolveSite returns the selector and the balancer as a replica resolves them.
func (g *Globals) ResolveSite(ctx context.Context, id appid.ID, balancer string) (appid.ID, string, error) {
	site, err := g.ResolveSelector(ctx, id, balancer)
	return appid.ID{Host: site.Host, Path: fsm.Path(site.Path)}, site.Balancer, err
}

// ResolveIfPossible is like ResolveSite, for commands that must also work without a quorum.
func (g *Globals) ResolveIfPossible(ctx context.Context, id appid.ID) appid.ID {
	resolved, _, err := g.ResolveSite(ctx, id, "")
	if err != nil {
		g.PrintWarning("the other host names of " + id.String() + " are unknown: " + err.Error())
		return id
	}
	return resolved
}

// ResolveSelector is like ResolveSite, but returns the whole response.
func (g *Globals) ResolveSelector(ctx context.Context, id appid.ID, balancer string) (api.Selector, error) {
	isPlainPath := id.Host == "" && id == id.WithoutFinalSlash()
	if isPlainPath || !strings.HasPrefix(string(id.Path), "/") {
		return api.Selector{Host: id.Host, Path: string(id.Path), Balancer: balancer}, nil
	}
	site, _, err := api.ResolveSelector.Call(ctx, g.Client, api.SelectorRequest{Context: id.String(), Balancer: balancer})
	return site, err
}

// CheckApplicationExists returns an error that lists the workers' applications if id selects none of them.
func CheckApplicationExists(workers []api.Worker, id appid.ID) error {
	if len(id.Receivers(view.DeploymentsAt(workers, string(id.Path)))) > 0 {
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

// WarnAboutImpact names the applications that a change makes unavailable.
func (g *Globals) WarnAboutImpact(applications []string) {
	for _, name := range applications {
		g.PrintWarning(view.DescribeImpact(name))
	}
}

// KnownWorkers returns the registered workers on a best-effort basis. It waits at most one second
// and ignores errors.
func (g *Globals) KnownWorkers(ctx context.Context) []api.Worker {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	replica, err := g.NewClient(&g.Streams)
	if err != nil {
		return nil
	}
	list, _ := replica.Workers(ctx)
	return list.Workers
}

// RemovalName is api.Status.RemovalName for the current status. Without a status it returns the
// name, which the removal refuses if it is ambiguous.
func RemovalName(ctx context.Context, g *Globals, name string) string {
	s, _, err := api.GetStatus.Call(ctx, g.Client, api.AtRequest{})
	if err != nil {
		return name
	}
	return s.RemovalName(name)
}
