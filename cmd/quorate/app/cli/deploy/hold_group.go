package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/internal/textfmt"
)

// A workerGroup selects the workers of a domain or of a zone. At most one of the two is set.
type workerGroup struct {
	domain, zone string
	balancer     string // "" means any
}

func (w *workerGroup) addFlags(c *cobra.Command) {
	c.Flags().StringVar(&w.domain, "domain", "", "all workers of the domain (load-balancing group) `NAME`")
	c.Flags().StringVar(&w.zone, "zone", "", "all workers of the zone `NAME`")
	c.Flags().StringVar(&w.balancer, "balancer", "", "limit --domain or --zone to the workers of the balancer `NAME`")
}

// validate rejects an empty name, and a second way of selecting workers.
func (w workerGroup) validate(c *cobra.Command, workers []string) error {
	for _, flag := range []string{"domain", "zone"} {
		if f := c.Flag(flag); f.Changed && (f.Value.String() == "" || len(workers) > 0) {
			return errors.New("--" + flag + " must not be empty, and cannot be used with a WORKER")
		}
	}
	if w.domain != "" && w.zone != "" {
		return errors.New("--domain cannot be used with --zone")
	}
	if c.Flags().Changed("balancer") && (w.balancer == "" || w.name() == "") {
		return errors.New("--balancer must not be empty, and requires --domain or --zone")
	}
	return nil
}

// name returns the name of the domain or zone, or "" if none is selected.
func (w workerGroup) name() string { return cmp.Or(w.domain, w.zone) }

// nameOf returns the name that selects a worker with the given domain and zone.
func (w workerGroup) nameOf(domain, zone string) string {
	if w.zone != "" {
		return zone
	}
	return domain
}

// includes reports whether a worker with the given domain and zone belongs to the group.
func (w workerGroup) includes(domain, zone string) bool { return w.nameOf(domain, zone) == w.name() }

// limitToBalancer removes the workers of other balancers from the list.
func (w workerGroup) limitToBalancer(workers []api.Worker) ([]api.Worker, error) {
	if w.balancer == "" {
		return workers, nil
	}
	known := balancersOf(workers, func(api.Worker) bool { return true })
	workers = slices.DeleteFunc(workers, func(x api.Worker) bool { return !strings.EqualFold(x.Balancer, w.balancer) })
	if len(workers) == 0 {
		return nil, fmt.Errorf("--balancer: no worker is in the balancer %q; %s", w.balancer, api.ThereAre("no workers are registered", known))
	}
	return workers, nil
}

// balancersOf returns the sorted balancers of the selected workers.
func balancersOf(workers []api.Worker, isSelected func(api.Worker) bool) (names []string) {
	for _, w := range workers {
		if isSelected(w) {
			names = append(names, w.Balancer)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// checkExists returns an error if the group is a zone that shared.zones lacks. Domains are not declared.
func (w workerGroup) checkExists(ctx context.Context, g *cmdutil.Globals) error {
	if w.zone == "" {
		return nil
	}
	settings, _, err := api.GetSettings.Call(ctx, g.Client, api.AtRequest{})
	if err != nil {
		return err
	}
	names, err := ZonesOf(settings)
	if err != nil || slices.Contains(names, w.zone) {
		return err
	}
	return fmt.Errorf("--zone: %q is not in shared.zones; %s", w.zone, api.ThereAre("the cluster has no zones", names))
}

// emptyError returns the error for a group without workers. The scope is the application or the
// cluster, and others are the groups of its workers.
func (w workerGroup) emptyError(scope string, others []string) error {
	others = textfmt.NonEmpty(slices.Compact(slices.Sorted(slices.Values(others)))...)
	if w.balancer != "" {
		scope += " with the balancer " + w.balancer
	}
	switch {
	case w.zone == "":
		return fmt.Errorf("--domain: no worker of %s is in the domain %q; %s", scope, w.domain, api.ThereAre("none has a domain", others))
	case len(others) == 0:
		return fmt.Errorf("--zone: no worker of %s is in the zone %q, or in any other", scope, w.zone)
	}
	return fmt.Errorf("--zone: no worker of %s is in the zone %q; it has workers in %s", scope, w.zone, textfmt.Some(others, 10))
}

// ZonesOf returns the names in shared.zones.
func ZonesOf(settings api.SharedKeys) (names []string, err error) {
	var zones []struct{ Name string }
	for _, k := range settings.Keys {
		if k.Key != "shared.zones" {
			continue
		}
		if err := yaml.Unmarshal([]byte(k.Value), &zones); err != nil {
			return nil, fmt.Errorf("shared.zones: %w", err)
		}
	}
	for _, z := range zones {
		names = append(names, z.Name)
	}
	return names, nil
}
