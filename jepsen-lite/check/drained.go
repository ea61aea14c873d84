package check

import (
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// checkDrained compares the in-flight count in each STOP-APP reply with the requests that were
// certainly in flight: those that reached the worker before STOP-APP was sent and were still
// running after the reply.
func checkDrained(f *analysis) Verdict {
	type place struct{ worker, app string }
	type visit struct {
		arrival, request *history.Operation
	}
	visits, longest := map[place][]visit{}, time.Duration(0)
	for o := range f.operationsOf(history.Request) {
		for _, a := range f.arrivals[o.ID] {
			if a.Ended.After(a.Began) {
				at := place{a.Who, f.applicationOf(o)}
				visits[at] = append(visits[at], visit{a, o})
				longest = max(longest, a.Ended.Sub(a.Began))
			}
		}
	}
	for _, list := range visits {
		sort.Slice(list, func(i, j int) bool { return list[i].arrival.Began.Before(list[j].arrival.Began) })
	}
	checked := 0
	findings := f.newFindings()
	for o := range f.operationsOf(history.Message) {
		app, isStop := strings.CutPrefix(o.What, "STOP ")
		told, err := strconv.Atoi(o.Saw)
		if o.Outcome != history.OK || !isStop || err != nil {
			continue
		}
		list, n, example := visits[place{o.Who, app}], 0, ""
		for i := sort.Search(len(list), func(i int) bool { return list[i].arrival.Began.After(o.Began) }) - 1; i >= 0 && o.Began.Sub(list[i].arrival.Began) <= longest; i-- {
			a, r := list[i].arrival, list[i].request
			// Replicas exchange their in-flight counts. The reply cannot include a request that
			// went through a replica partitioned from the replying one.
			heard := r.Via == o.Via || !f.faults.between(o.Via, r.Via, history.Replicas).overlaps(spanOf(o).extendBack(time.Second))
			if a.Ended.After(o.Ended) && r.Ended.After(o.Ended) && heard {
				n, example = n+1, r.String()
			}
		}
		if n > 0 {
			checked++
		}
		if told < n {
			findings.add(o, time.Second, "%s reported %d requests in flight, but there were %d, including %s", o, told, n, example)
		}
	}
	return findings.verdict(checked, "STOP-APP responses with requests in flight").orLeftOut("no application was stopped while a request was in flight")
}
