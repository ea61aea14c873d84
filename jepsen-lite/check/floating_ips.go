package check

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

const (
	// MaxWithoutHolder is how long clients can reach no holder of a floating IP address. The limit
	// includes the 3 s in which the address of a hung holder expires.
	MaxWithoutHolder = 5 * time.Second
	// maxSeveralHolders is how long connected replicas can hold the same address.
	maxSeveralHolders = 2 * time.Second
)

// checkFloatingIPs verifies that every floating IP address returns to exactly one reachable holder
// in time. Adjacent periods are merged, so a change of holders does not restart a limit. Periods in
// which no replica was running do not count. It also verifies that healthy holders keep their addresses.
func checkFloatingIPs(f *analysis) Verdict {
	vacant, shared := map[string][]span{}, map[string][]span{}
	checked := 0
	for o := range f.operationsOf(history.Holders) {
		checked++
		if o.Via == "" && o.Note != history.AllDown {
			vacant[o.What] = append(vacant[o.What], spanOf(o))
		}
		if len(strings.Fields(o.Saw)) > 1 && !f.isLeftoverOverlap(o) {
			shared[o.What] = append(shared[o.What], spanOf(o))
		}
	}
	findings := findDisplacedHolders(f.Operations)
	checkLimit := func(periods map[string][]span, limit time.Duration, condition string) (longest time.Duration) {
		for _, address := range slices.Sorted(maps.Keys(periods)) {
			for _, s := range union(periods[address]) {
				length := s.to.Sub(s.from)
				longest = max(longest, length)
				if length > limit {
					findings = append(findings, fmt.Sprintf("%s had %s for %.2f s (limit %.0f s), starting at %s",
						address, condition, length.Seconds(), limit.Seconds(), s.from.Format("15:04:05.000")))
				}
			}
		}
		return longest
	}
	gap := checkLimit(vacant, MaxWithoutHolder, "no reachable holder")
	overlap := checkLimit(shared, maxSeveralHolders, "several holders")
	what := fmt.Sprintf("periods; at most %.2f s without a holder and %.2f s with several", gap.Seconds(), overlap.Seconds())
	return newVerdict(checked, what, findings).orLeftOut("the run had no floating IP address; only `sim` with a fault that targets a holder or a standby has one")
}

// findDisplacedHolders reports the addresses that a gap at a standby took from their holder. It also
// counts if clients briefly reach another host that has the address, because that host resets their
// connections.
func findDisplacedHolders(operations []history.Operation) (findings []string) {
	var gaps, periods []*history.Operation
	for i := range operations {
		switch o := &operations[i]; o.Kind {
		case history.StandbyGap:
			gaps = append(gaps, o)
		case history.Holders:
			periods = append(periods, o)
		}
	}
	for _, gap := range gaps {
		for _, before := range periods {
			holder := before.Via
			if !before.Began.Before(gap.Began) || before.Ended.Before(gap.Began) || holder == "" || holder == gap.Who {
				continue
			}
			i := slices.IndexFunc(periods, func(o *history.Operation) bool {
				during := o.What == before.What && !o.Began.Before(gap.Began) && o.Began.Before(gap.Ended)
				return during && (!slices.Contains(strings.Fields(o.Saw), holder) || (o.Via != "" && o.Via != holder))
			})
			if i >= 0 {
				findings = append(findings, fmt.Sprintf("the healthy holder %s lost %s or its clients at %s, after a gap at the standby %s",
					holder, before.What, periods[i].Began.Format("15:04:05.000"), gap.Who))
			}
		}
	}
	return findings
}
