package scoring

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Figures describe what the clients of one load balancer saw of one event.
type Figures struct {
	Requests     int
	Failed       int // includes the responses from the wrong site
	Slow         int // served, but only after a long wait
	LostSessions int
	WrongSite    int
	WebSockets   int // the number that were dropped

	// Recovery is the time from the moment at which the application could serve again to the last
	// failed request.
	Recovery time.Duration
	// IsUnrecovered means that requests were still failing when the event ended.
	IsUnrecovered bool
	// HasWrongStatus means that `quorate status` missed an outage, or reported one that there was not.
	HasWrongStatus bool
}

// String lists the figures that are not zero.
func (f Figures) String() string {
	var parts []string
	addCount := func(n int, what string) {
		if n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", what))
		}
	}
	addCount(f.Failed, "failed")
	addCount(f.Slow, "slow")
	addCount(f.LostSessions, "lost")
	addCount(f.WrongSite, "wrong site")
	addCount(f.WebSockets, "dropped")
	switch {
	case f.IsUnrecovered:
		parts = append(parts, "no recovery")
	case f.Recovery > 0:
		parts = append(parts, formatSeconds(f.Recovery))
	}
	if f.HasWrongStatus {
		parts = append(parts, "wrong status")
	}
	return cmp.Or(strings.Join(parts, ", "), "0")
}

func formatSeconds(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }

// median returns the median of each figure. The list must not be empty.
func median(list []Figures) Figures {
	return Figures{
		Requests:       medianOf(list, func(f Figures) int { return f.Requests }),
		Failed:         medianOf(list, func(f Figures) int { return f.Failed }),
		Slow:           medianOf(list, func(f Figures) int { return f.Slow }),
		LostSessions:   medianOf(list, func(f Figures) int { return f.LostSessions }),
		WrongSite:      medianOf(list, func(f Figures) int { return f.WrongSite }),
		WebSockets:     medianOf(list, func(f Figures) int { return f.WebSockets }),
		Recovery:       medianOf(list, func(f Figures) time.Duration { return f.Recovery }),
		IsUnrecovered:  holdsForMost(list, func(f Figures) bool { return f.IsUnrecovered }),
		HasWrongStatus: holdsForMost(list, func(f Figures) bool { return f.HasWrongStatus }),
	}
}

func medianOf[T cmp.Ordered](list []Figures, figure func(Figures) T) T {
	var values []T
	for _, f := range list {
		values = append(values, figure(f))
	}
	slices.Sort(values)
	return values[len(values)/2]
}

func holdsForMost(list []Figures, holds func(Figures) bool) bool {
	n := 0
	for _, f := range list {
		if holds(f) {
			n++
		}
	}
	return 2*n > len(list)
}
