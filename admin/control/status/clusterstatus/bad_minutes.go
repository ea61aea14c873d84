package clusterstatus

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/worker/errorrate"
)

// badMinutes holds the ends of each application's recent minutes with many failures, oldest first. The
// replicas report only the last minute, so without them, the status would be healthy in the pauses of a
// recurring outage, while the alert is firing.
type badMinutes map[appid.ID][]time.Time

// recent returns a copy without the minutes that are too old to count.
func (b badMinutes) recent(now time.Time) badMinutes {
	const maxMinutes = int(errorrate.BadMinutesPeriod / time.Minute)
	kept := badMinutes{}
	for id, ends := range b {
		first := slices.IndexFunc(ends, func(end time.Time) bool { return now.Sub(end) < errorrate.BadMinutesPeriod })
		if first >= 0 {
			kept[id] = slices.Clone(ends[max(first, len(ends)-maxMinutes):])
		}
	}
	return kept
}

// add starts a bad minute, unless one is in progress.
func (b badMinutes) add(id appid.ID, now time.Time) {
	if ends := b[id]; len(ends) == 0 || !now.Before(ends[len(ends)-1]) {
		b[id] = append(ends, now.Add(time.Minute))
	}
}
