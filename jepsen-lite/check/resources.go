package check

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/jepsen-lite/history"
)

const mib = 1 << 20

// room is by how much a value may be above the one from before the faults: a part of that, and a
// number. A replica keeps the last 10,000 commands in memory, pools connections, and writes a log that
// it cuts now and then.
var room = map[string]struct{ part, number float64 }{
	history.Memory:      {0.5, 64 * mib},
	history.Goroutines:  {0.25, 50},
	history.Descriptors: {0.25, 50},
	history.Disk:        {0.5, 64 * mib},
}

func resources(f *facts) Verdict {
	before := map[string]map[string]float64{}
	looked := 0
	var findings []string
	for i := range f.Operations {
		o := &f.Operations[i]
		switch {
		case o.Kind != history.Measure:
		case o.What == history.Before:
			before[o.Who] = o.Values
		case o.What == history.After && before[o.Who] != nil:
			for name, now := range o.Values {
				was, ok := before[o.Who][name]
				if !ok {
					continue
				}
				looked++
				if most := was + was*room[name].part + room[name].number; now > most {
					findings = append(findings, fmt.Sprintf("%s uses more %s than before the faults: %s (was %s, limit %s)",
						o.Who, name, amount(name, now), amount(name, was), amount(name, most)))
				}
			}
		}
	}
	slices.Sort(findings)
	return verdict(looked, "resource measurements compared before and after the faults", findings).unless("resource use was not measured before and after the faults")
}

func amount(name string, v float64) string {
	if name == history.Memory || name == history.Disk {
		return fmt.Sprintf("%.0f MiB", v/mib)
	}
	return fmt.Sprintf("%.0f", v)
}
