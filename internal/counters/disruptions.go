package counters

import "slices"

// Disruptions counts what can harm an application's users although no request fails.
type Disruptions struct {
	Moves    []Move    `json:"moves,omitempty"`
	Refusals []Refusal `json:"refusals,omitempty"`
}

// A Move counts the requests that carried one worker's route, and were answered by another.
type Move struct {
	Worker   string `json:"worker,omitempty"` // empty for unknown routes, and beyond the limit of a list
	Sessions uint64 `json:"sessions"`         // the requests that were their session's first such request on a replica
	Requests uint64 `json:"requests"`
	First    int64  `json:"first_ms,omitempty"` // when the first of Sessions was counted, in Unix ms
}

// A Refusal counts the requests with the outcome Refused that have one cause.
type Refusal struct {
	RefusalCause
	Requests uint64 `json:"requests"`
	First    int64  `json:"first_ms"` // when the first was counted, in Unix ms
}

// A RefusalCause says how and why requests were refused. It is zero beyond the limit of a list.
type RefusalCause struct {
	Status  int    `json:"status,omitempty"`
	Setting string `json:"setting,omitempty"` // such as shared.rules[].body_bytes; empty for a login challenge or an unknown path
	Rule    string `json:"rule,omitempty"`    // such as shared.rules[2]
	RuleID  string `json:"rule_id,omitempty"` // stays the same if only the rule's position changes
}

// IsEmpty reports whether nothing has been counted.
func (d *Disruptions) IsEmpty() bool { return len(d.Moves)+len(d.Refusals) == 0 }

// AddMove adds to the counts of a worker. Workers beyond the limit share one further item.
func (d *Disruptions) AddMove(m Move, limit int) {
	i := slices.IndexFunc(d.Moves, func(known Move) bool { return known.Worker == m.Worker })
	switch {
	case i >= 0:
		sum := &d.Moves[i]
		sum.Sessions += m.Sessions
		sum.Requests += m.Requests
		sum.First = earlier(sum.First, m.First)
	case len(d.Moves) < limit || m.Worker == "":
		d.Moves = append(d.Moves, m)
	default:
		m.Worker = ""
		d.AddMove(m, limit)
	}
}

// AddRefusal adds to the count of a cause. Causes beyond the limit share one further item.
func (d *Disruptions) AddRefusal(r Refusal, limit int) {
	i := slices.IndexFunc(d.Refusals, func(known Refusal) bool { return known.RefusalCause == r.RefusalCause })
	switch {
	case i >= 0:
		sum := &d.Refusals[i]
		sum.Requests += r.Requests
		sum.First = earlier(sum.First, r.First)
	case len(d.Refusals) < limit || r.RefusalCause == RefusalCause{}:
		d.Refusals = append(d.Refusals, r)
	default:
		r.RefusalCause = RefusalCause{}
		d.AddRefusal(r, limit)
	}
}

// earlier returns the earlier of two times, of which 0 stands for none.
func earlier(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}
