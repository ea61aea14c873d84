package history

import (
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// IsObservation reports whether op, in any case, names an event that is not in the Raft log.
func IsObservation(op string) bool {
	_, found := observationVerbs[strings.ToUpper(op)]
	return found
}

// RecordedOps returns the sorted names of the events that the history can contain.
func RecordedOps() []string {
	names := slices.Collect(maps.Keys(verbs))
	for op := range math.MaxUint8 {
		if name := fsm.Op(op).String(); fsm.DescribeOp(name) != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ObservedOps returns the sorted names of the events for which IsObservation is true.
func ObservedOps() []string { return slices.Sorted(maps.Keys(observationVerbs)) }
