package check

import (
	"fmt"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// A run needs at least this many successful operations to be conclusive.
const (
	minMessages = 100
	minRequests = 500
)

func checkCoverage(f *analysis) Verdict {
	all, good, effect := map[history.Kind]int{}, map[history.Kind]int{}, map[string]int{}
	var missing []string
	for i := range f.Operations {
		o := &f.Operations[i]
		all[o.Kind]++
		switch {
		case o.Outcome == history.OK:
			good[o.Kind]++
			if o.Kind == history.Fault {
				effect[o.What]++
			}
		case o.Kind == history.Fault:
			missing = append(missing, "a fault had no effect: "+o.String())
		case o.Kind == history.Measure:
			missing = append(missing, "a replica did not report its resource use: "+o.String())
		}
	}
	if !f.finished {
		missing = append(missing, "the run did not finish")
	}
	for _, name := range f.About.Faults {
		if effect[name] == 0 {
			missing = append(missing, "this fault was never injected: "+name)
		}
	}
	for _, kind := range f.About.Makes {
		if all[kind] == 0 {
			missing = append(missing, fmt.Sprintf("the history has no %s operation, although the workload includes them", kind))
		}
	}
	if n := good[history.Message]; n < minMessages {
		missing = append(missing, fmt.Sprintf("%d messages were acknowledged, want %d", n, minMessages))
	}
	if n := good[history.Request]; n < minRequests {
		missing = append(missing, fmt.Sprintf("%d requests succeeded, want %d", n, minRequests))
	}
	v := Verdict{Result: Held, Findings: missing,
		Looked: fmt.Sprintf("%d messages, %d requests, %d faults of %d types", good[history.Message], good[history.Request], good[history.Fault], len(effect))}
	if len(missing) > 0 {
		v.Result = Inconclusive
	}
	return v
}
