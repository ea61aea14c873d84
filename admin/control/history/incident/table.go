package incident

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// Table returns the cells of the traffic table, starting with its headers. It is nil without traffic.
func (p presenter) Table() [][]string {
	if len(p.Traffic) == 0 {
		return nil
	}
	rows := [][]string{{"Application", "Requests", "Failed", "Slow", "p50", "p99", "Outcomes"}}
	for _, t := range p.Traffic {
		rows = append(rows, t.cells(cmp.Or(t.Name, "(none)")))
		for m := range t.Minutes.All() {
			rows = append(rows, m.cells("  "+p.Clock(m.Start)))
		}
	}
	return rows
}

func (c Counts) cells(name string) []string {
	slow := fmt.Sprint(c.Latency.Slow)
	median := c.Latency.quantile(0.5)
	tail := c.Latency.quantile(0.99)
	switch unknown := c.Outcomes[outcome.Unknown]; {
	case unknown > 0 && unknown == c.Requests:
		slow = "unknown"
		median = "unknown"
		tail = "unknown"
	case unknown > 0:
		slow += "+"
	}
	var parts []string
	for _, kind := range kindsIn(c.Outcomes) {
		parts = append(parts, fmt.Sprintf("%d %s", c.Outcomes[kind], kind))
	}
	return []string{name, fmt.Sprint(c.Requests), fmt.Sprint(c.Failed), slow, median, tail, strings.Join(parts, ", ")}
}

// kindsIn returns the kinds that have occurred, the most frequent first.
func kindsIn(counts outcome.Counts) (kinds []outcome.Kind) {
	for kind := range outcome.NumKinds {
		if counts[kind] > 0 {
			kinds = append(kinds, kind)
		}
	}
	slices.SortStableFunc(kinds, func(x, y outcome.Kind) int { return cmp.Compare(counts[y], counts[x]) })
	return kinds
}

// quantile returns the bound of the bucket that has a quantile, such as "<250ms".
func (l Latency) quantile(q float64) string {
	var total, below uint64
	for _, n := range l.Buckets {
		total += n
	}
	if total == 0 {
		return "-"
	}
	var bound time.Duration
	for i, seconds := range counters.LatencyBounds {
		bound = time.Duration(seconds * float64(time.Second))
		below += l.Buckets[i]
		if share(below, total) >= q {
			return "<" + bound.String()
		}
	}
	return ">" + bound.String()
}

// Legend explains the failures and the unknown outcomes in the table.
func (p presenter) Legend() (lines []string) {
	var all outcome.Counts
	for _, t := range p.Traffic {
		all.Add(t.Outcomes)
	}
	for _, kind := range kindsIn(all) {
		if kind.FailsUser() {
			lines = append(lines, fmt.Sprintf("%s: %s.", kind, kind.Meaning()))
		}
	}
	if all[outcome.Unknown] > 0 {
		lines = append(lines, "unknown: release 0.5.0 recorded no outcomes and no latency; its 5xx responses count as failed.")
	}
	return lines
}
