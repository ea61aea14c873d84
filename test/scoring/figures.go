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
	Avoidable    int // the failed requests that a load balancer could have saved by waiting
	Slow         int // served, but only after a long wait
	LostSessions int
	WrongSite    int
	WebSockets   int // the number that were dropped

	// Recovery is the time from the moment at which the application could serve again to the last
	// failed request.
	Recovery time.Duration
	// FailureTime is the longest time that a request needed to fail, late in a lasting outage. It is zero
	// in other events.
	FailureTime time.Duration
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
	if f.FailureTime > 0 {
		parts = append(parts, "fails within "+formatUpperBound(f.FailureTime))
	}
	if f.HasWrongStatus {
		parts = append(parts, "wrong status")
	}
	return cmp.Or(strings.Join(parts, ", "), "0")
}

func formatSeconds(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }

// formatUpperBound is like formatSeconds, but rounds up.
func formatUpperBound(d time.Duration) string {
	const step = 100 * time.Millisecond
	return formatSeconds((d + step - 1).Truncate(step))
}

// median returns the median of each figure. The list must not be empty.
func median(list []Figures) Figures {
	return Figures{
		Requests:       medianOf(list, func(f Figures) int { return f.Requests }),
		Failed:         medianOf(list, func(f Figures) int { return f.Failed }),
		Avoidable:      medianOf(list, func(f Figures) int { return f.Avoidable }),
		Slow:           medianOf(list, func(f Figures) int { return f.Slow }),
		LostSessions:   medianOf(list, func(f Figures) int { return f.LostSessions }),
		WrongSite:      medianOf(list, func(f Figures) int { return f.WrongSite }),
		WebSockets:     medianOf(list, func(f Figures) int { return f.WebSockets }),
		Recovery:       medianOf(list, func(f Figures) time.Duration { return f.Recovery }),
		FailureTime:    medianOf(list, func(f Figures) time.Duration { return f.FailureTime }),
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
