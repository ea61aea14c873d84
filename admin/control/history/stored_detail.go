package history

import (
	"strconv"
	"strings"
)

// The archive stores the detail of an event as one string, in a format that must stay compatible
// with released versions. STATUS and CONFIG details hold values that are not in the command. This
// file decodes them strictly; a detail in any other format yields no values.

// statusDetail is the decoded detail of a STATUS event.
type statusDetail struct {
	changed  bool // the load factor changed
	from, to int
	redeploy bool // the worker was told to send its applications again
}

func decodeStatus(detail string) (d statusDetail) {
	for field := range strings.SplitSeq(detail, ", ") {
		if field == "told to deploy again" {
			d.redeploy = true
			continue
		}
		loads, isLoad := strings.CutPrefix(field, "load ")
		before, after, _ := strings.Cut(loads, " -> ")
		from, errFrom := strconv.Atoi(before)
		to, errTo := strconv.Atoi(after)
		if !isLoad || errFrom != nil || errTo != nil {
			return statusDetail{}
		}
		d.changed = true
		d.from, d.to = from, to
	}
	return d
}

// isRoutine reports whether a worker in service only changed its load factor.
func (d statusDetail) isRoutine() bool { return d.changed && d.from > 0 && d.to > 0 && !d.redeploy }

// decodeConfig returns the fields that a CONFIG event changed, or "" for a registration.
func decodeConfig(detail string) (changed string) {
	_, changed, _ = strings.Cut(detail, ": ") // the URL before the separator cannot contain ": ", because it has no spaces
	return changed
}
