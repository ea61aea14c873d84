package rules

import (
	"reflect"
	"sync/atomic"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/counters"
)

// Count counts a request for each rule that applies to it.
func (m *Matched) Count() {
	for _, r := range m.effective {
		r.requests.Add(1)
	}
}

// lastID is the last Rule.id that was assigned.
var lastID atomic.Uint64

// inheritCounts gives each rule a counter and an ID. An unchanged rule keeps its own, even if rules were inserted or
// removed in one place.
func inheritCounts(rules, old []Rule) {
	taken := make([]bool, len(old))
	for i := range rules {
		r := &rules[i]
		r.requests = new(atomic.Uint64)
		r.id = lastID.Add(1)
		for _, at := range [...]int{i, i + len(old) - len(rules)} {
			isAvailable := at >= 0 && at < len(old) && !taken[at]
			if isAvailable && reflect.DeepEqual(&old[at].Rule, &r.Rule) {
				r.requests = old[at].requests
				r.id = old[at].id
				taken[at] = true
				break
			}
		}
	}
}

// Counters describes the rules, with the number of requests to which each has applied.
func (s *Set) Counters() []counters.Rule {
	list := make([]counters.Rule, len(s.List))
	for i := range s.List {
		r := &s.List[i]
		alone := Matched{Request: r.request, Response: r.response, effective: []*Rule{r}}
		for k := range keyCount {
			if r.keys&(1<<k) != 0 {
				alone.ruleForKey[k] = r
			}
		}
		list[i] = counters.Rule{Matches: r.describeMatchers(fsm.NoValues), Effects: alone.appliedKeys(r, fsm.NoValues), Requests: r.requests.Load()}
	}
	return list
}
