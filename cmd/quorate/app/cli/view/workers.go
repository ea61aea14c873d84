// Package view formats the API's workers, rollouts and routing decisions as text, so that a past state looks like
// the current one.
package view

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/route"
)

// IsServingNormally reports whether a worker receives its share of new sessions, so that its status
// needs no explanation.
func IsServingNormally(w api.Worker) bool { return w.Usable && w.Status == route.StatusUp }

// CountWorkers returns a phrase such as "3 workers, 2 available".
func CountWorkers(workers []api.Worker) string {
	available, unknown := 0, 0
	for i := range workers {
		if w := &workers[i]; w.Usable && w.Unobserved {
			unknown++
		} else if w.Usable {
			available++
		}
	}
	total := textfmt.Plural(len(workers), "worker", "workers")
	switch {
	case unknown == 0:
		return fmt.Sprintf("%s, %d available", total, available)
	case available == 0:
		return fmt.Sprintf("%s, %d unknown", total, unknown)
	}
	return fmt.Sprintf("%s, %d available, %d unknown", total, available, unknown)
}

// ColourStatus colours a worker's status by its severity.
func ColourStatus(s string, c textfmt.Colour) string {
	switch s {
	case "up":
		return c.Green(s)
	case "down", "unreachable", "removed":
		return c.Red(s)
	}
	return c.Yellow(s)
}

// PrintApplicationHolds lists the applications that are drained or held on all workers.
func PrintApplicationHolds(w io.Writer, list []api.Intent) {
	for _, x := range list {
		i := Target{Path: x.Context, Alias: x.Alias}
		fmt.Fprintf(w, "%s%s: %s.\n  To release: %s\n", &i, OtherNamesNote(&x), HoldNote(&x.Hold), i.ReleaseCommandLine())
	}
}

// OtherNamesNote lists the further host names that a drain or hold covers, as in " (also www.shop.example)".
func OtherNamesNote(x *api.Intent) string {
	names := slices.DeleteFunc(slices.Clone(x.OtherNames), func(name string) bool { return name == fsm.AnyName })
	if len(names) == 0 {
		return ""
	}
	return " (also " + textfmt.Some(names, 3) + ")"
}

// PrintUnregisteredHolds lists the drains and holds on workers that are not currently registered.
func PrintUnregisteredHolds(w io.Writer, list []api.Away) {
	for _, x := range list {
		i := Target{Worker: x.Route, Path: x.Context}
		fmt.Fprintf(w, "%s is not registered: %s.\n  To release: %s\n", &i, HoldNote(&x.Hold), i.ReleaseCommandLine())
	}
}

// DescribeHold describes the effect of a drain or hold, as in "held by ops".
func DescribeHold(h *api.Hold) string {
	text := map[string]string{"drain": "draining", "hold": "held"}[h.Mode] + " by " + h.By
	if h.AllWorkers {
		text += " on all workers"
	}
	return text
}

// HoldNote describes a drain or hold with its reason, as in: hold by ops ("kernel update").
func HoldNote(h *api.Hold) string {
	text := h.Mode + " by " + h.By
	if h.Reason != "" {
		text += fmt.Sprintf(" (%q)", h.Reason)
	}
	return text
}

// WeightNote describes a weight override in the same form as a hold.
func WeightNote(w *api.Weight) string {
	return HoldNote(&api.Hold{Mode: fmt.Sprintf("weight %d%%", w.Percent), By: w.By, Reason: w.Reason})
}

// PrintUnregisteredWeights lists the weight overrides of workers that are not currently registered.
func PrintUnregisteredWeights(w io.Writer, weights map[string]*api.Weight) {
	for _, route := range slices.Sorted(maps.Keys(weights)) {
		fmt.Fprintf(w, "%s is not registered: %s.\n", route, WeightNote(weights[route]))
	}
}

// PrintTruncatedList prints the first five entries of a list about workers, and refers to `quorate
// workers` for the rest. The second line of an entry has a command, and is not wrapped.
func PrintTruncatedList(w io.Writer, list []string) {
	const maxEntries = 5
	for _, x := range list[:min(len(list), maxEntries)] {
		text, command, _ := strings.Cut(x, "\n")
		lines := append(textfmt.Wrap(text, 78), textfmt.NonEmpty(command)...)
		fmt.Fprintln(w, "- "+strings.Join(lines, "\n  "))
	}
	if more := len(list) - maxEntries; more > 0 {
		fmt.Fprintf(w, "- and %d more; see quorate workers\n", more)
	}
}
