package view

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

// PrintState prints the workers and contexts of a past state. The at argument is from FormatPosition.
func PrintState(out io.Writer, list *api.Workers, at string, c textfmt.Colour) error {
	zones := ZoneColumn(list.Zones != nil)
	workers := textfmt.Table{Head: zones.Insert("ZONE", "WORKER", "ADDRESS", "LOAD", "STATUS"), Right: map[string]bool{"LOAD": true}}
	contexts := textfmt.Table{Head: []string{"WORKER", "CONTEXT", "ALIASES", "STATUS"}}
	slices.SortFunc(list.Workers, func(a, b api.Worker) int { return textfmt.Natural(a.Route, b.Route) })
	for _, w := range list.Workers {
		workers.Add(zones.Insert(w.Zone, w.Route, w.Address(), strconv.Itoa(w.Load), ColourStatus(w.ShownStatus(), c))...)
		if !IsServingNormally(w) {
			workers.Note(w.Why)
		}
		if w.Weight != nil {
			workers.Note(WeightNote(w.Weight))
		}
		for _, k := range w.Contexts {
			contexts.Add(w.Route, k.Path, k.Hosts(), strings.ToLower(k.Effective))
			if k.Hold != nil {
				contexts.Note(HoldNote(k.Hold))
			}
		}
	}
	total := contexts.Len()
	fmt.Fprintf(out, "at %s\n", at)
	if len(list.Workers) > 0 {
		workers.Print(out)
		fmt.Fprintln(out)
	}
	if total > 0 {
		contexts.Print(out)
		fmt.Fprintln(out)
	}
	if list.Zones != nil {
		PrintZones(out, list.Zones)
		fmt.Fprintln(out)
	}
	printOutages(out, list)
	for _, name := range list.VacantHosts {
		fmt.Fprintf(out, "the remembered host name %s has no worker\n", name)
	}
	for _, f := range list.FloatingIPs {
		fmt.Fprintf(out, "floating IP %s: %s\n", f.Address, cmp.Or(f.Holder, f.State))
	}
	_, err := fmt.Fprintf(out, "%s\n", CountWorkers(list.Workers))
	PrintUnregisteredHolds(out, list.Away)
	PrintUnregisteredWeights(out, list.AwayWeights)
	PrintApplicationHolds(out, list.Applications)
	PrintRolloutLines(out, list.Rollouts)
	PrintTruncatedList(out, DescribeIdleVersions(list.LiveVersions, LiveVersionLine))
	PrintRollLines(out, list.Rolls)
	return err
}
