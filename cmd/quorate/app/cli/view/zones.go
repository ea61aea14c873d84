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

// PrintZones prints a row for each zone, and what the loss of a zone would mean.
func PrintZones(w io.Writer, z *api.Zones) {
	t := textfmt.Table{Head: []string{"ZONE", "AVAILABLE WORKERS"}}
	if z.Summary != "" {
		t.Head = []string{"ZONE", "REPLICAS", "VOTERS", "AVAILABLE WORKERS"}
	}
	for _, zone := range z.List {
		name := cmp.Or(zone.Name, "(none)")
		workers := fmt.Sprintf("%d of %d", zone.Available, zone.Workers)
		if r := zone.Replicas; r != nil {
			t.Add(name, CountReachable(r.Reachable, r.Total), CountReachable(r.ReachableVoters, r.Voters), workers)
		} else {
			t.Add(name, workers)
		}
	}
	t.Print(w)
	for _, note := range append(textfmt.NonEmpty(z.Summary), z.SingleZoneNotes()...) {
		fmt.Fprintln(w, strings.Join(textfmt.Wrap(note, 78), "\n  "))
	}
}

// CountReachable returns a phrase such as "2" or "2 (1 unreachable)".
func CountReachable(reachable, total int) string {
	if reachable == total {
		return strconv.Itoa(total)
	}
	return fmt.Sprintf("%d (%d unreachable)", total, total-reachable)
}

// A ZoneColumn is the second column of a table of replicas or workers. It is false if the table has
// no such column.
type ZoneColumn bool

// ZoneColumnOf returns a column that is shown if any of the workers has a zone.
func ZoneColumnOf(workers []api.Worker) ZoneColumn {
	return ZoneColumn(slices.ContainsFunc(workers, func(w api.Worker) bool { return w.Zone != "" }))
}

// Insert returns the cells of a row with the zone, if the table has the column.
func (c ZoneColumn) Insert(zone string, cells ...string) []string {
	if !c {
		return cells
	}
	return slices.Insert(cells, 1, textfmt.Dash(zone))
}
