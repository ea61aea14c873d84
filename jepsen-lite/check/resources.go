package check

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/jepsen-lite/history"
)

const mib = 1 << 20

// allowedGrowth is how far each measurement may exceed its value before the faults: a fraction of
// that value plus a constant. Some growth is normal, because a replica keeps the last 10,000
// commands in memory, pools connections, and compacts its log only periodically.
var allowedGrowth = map[string]struct{ part, number float64 }{
	history.Memory:      {0.5, 64 * mib},
	history.Goroutines:  {0.25, 50},
	history.Descriptors: {0.25, 50},
	history.Disk:        {0.5, 64 * mib},
}

func checkResources(f *analysis) Verdict {
	before := map[string]map[string]float64{}
	checked := 0
	var findings []string
	for o := range f.operationsOf(history.Measure) {
		switch {
		case o.What == history.Before:
			before[o.Who] = o.Values
		case o.What == history.Idle && o.Values[history.Slots] > 0:
			findings = append(findings, fmt.Sprintf("%s has %.0f slots in use after the last request", o.Who, o.Values[history.Slots]))
		case o.What == history.After && before[o.Who] != nil:
			for name, now := range o.Values {
				was, ok := before[o.Who][name]
				if !ok {
					continue
				}
				checked++
				if most := was + was*allowedGrowth[name].part + allowedGrowth[name].number; now > most {
					findings = append(findings, fmt.Sprintf("%s uses more %s than before the faults: %s (was %s, limit %s)",
						o.Who, name, formatAmount(name, now), formatAmount(name, was), formatAmount(name, most)))
				}
			}
		}
	}
	slices.Sort(findings)
	return newVerdict(checked, "resource measurements compared before and after the faults", findings).orLeftOut("resource use was not measured before and after the faults")
}

func formatAmount(name string, v float64) string {
	if name == history.Memory || name == history.Disk {
		return fmt.Sprintf("%.0f MiB", v/mib)
	}
	return fmt.Sprintf("%.0f", v)
}
