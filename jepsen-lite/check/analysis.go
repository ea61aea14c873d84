package check

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// analysis is a run together with the derived data that several checkers need.
type analysis struct {
	*Run
	finished  bool // the history has an End operation; see unfinishedVerdict
	sent      map[messageKey]*attempts
	faults    *faultPeriods
	commits   *commitTimes
	apps      map[string]map[string]statusHistory // status histories, by application and then by worker
	weights   []weightChange
	arrivals  map[string][]*history.Operation // Arrival operations, by request ID
	overrides map[[2]string][]override        // possible local overrides, by replica and worker
	// unsure holds each worker's operator commands and MCMP messages whose outcome is unknown. They
	// may be in some replica's log.
	unsure map[string][]*history.Operation
}

func analyze(r *Run) *analysis {
	f := &analysis{Run: r, sent: map[messageKey]*attempts{}, arrivals: map[string][]*history.Operation{}, unsure: map[string][]*history.Operation{}}
	for i := range r.Operations {
		switch o := &r.Operations[i]; o.Kind {
		case history.End:
			f.finished = true
		case history.Message:
			f.recordAttempt(o)
			if o.Outcome == history.Unknown {
				f.unsure[o.Who] = append(f.unsure[o.Who], o)
			}
		case history.Order:
			if words := strings.Fields(o.What); o.Outcome == history.Unknown && len(words) > 1 {
				f.unsure[words[1]] = append(f.unsure[words[1]], o)
			}
		case history.Arrival:
			f.arrivals[o.ID] = append(f.arrivals[o.ID], o)
		}
	}
	f.faults = newFaultPeriods(r)
	f.commits = newCommitTimes(r, f.sent, f.faults)
	f.apps = newStatusHistories(r, f.commits)
	f.weights = findWeightChanges(r.Log)
	f.overrides = f.findOverrides()
	return f
}

// attempts summarizes all attempts to send one message.
type attempts struct {
	once  bool
	first time.Time          // start of the first attempt
	acked *history.Operation // the earliest acknowledgement, or nil
}

func (f *analysis) recordAttempt(o *history.Operation) {
	key := messageKey{o.Who, o.What}
	m := f.sent[key]
	if m == nil {
		m = &attempts{once: o.Once, first: o.Began}
		f.sent[key] = m
	}
	if o.Began.Before(m.first) {
		m.first = o.Began
	}
	if o.Outcome == history.OK && (m.acked == nil || o.Ended.Before(m.acked.Ended)) {
		m.acked = o
	}
}

// isFinalMember reports whether a replica belonged to the cluster when the run ended. A removed
// replica was no longer running then, so its archive ends earlier.
func (f *analysis) isFinalMember(replica string) bool {
	i := slices.IndexFunc(f.Operations, func(o history.Operation) bool { return o.Kind == history.End })
	return i < 0 || !f.faults.down[replica].overlaps(spanOf(&f.Operations[i]))
}
