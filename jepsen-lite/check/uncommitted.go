package check

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// mayRouteByUncommitted reports whether the replica may have routed the request according to an
// operator command or MCMP message that was never committed. A killed replica can have such an
// entry in its log, and after a restart it routes according to that log until it has contact with a
// leader.
func (f *analysis) mayRouteByUncommitted(o *history.Operation, worker string) bool {
	for _, d := range slices.Backward(f.faults.down[o.Via]) {
		if d.to.After(o.Ended) {
			continue
		}
		return !f.commits.unrest.quietPeriodEnd(d.to, heartbeat).Before(o.Began) && slices.ContainsFunc(f.unsure[worker], func(x *history.Operation) bool { return x.Began.Before(d.to) })
	}
	return false
}

// mayHaveOverridden reports whether the replica may have taken an application out of service
// locally during request o. Without a leader, a replica rejects a worker's messages, but it still
// honors DISABLE, STOP and REMOVE until the worker's next message is committed.
func (f *analysis) mayHaveOverridden(o *history.Operation, worker, app string) bool {
	for _, m := range f.refused[[2]string{o.Via, worker}] {
		op, paths, _ := strings.Cut(m.What, " ")
		if op != "DISABLE" && op != "STOP" && op != "REMOVE" || m.Began.After(o.Ended) ||
			paths != "*" && !slices.Contains(strings.Split(paths, ","), app) {
			continue
		}
		acked := f.sent[messageKey{m.Who, m.What}].acked
		if acked == nil || !f.commits.unrest.quietPeriodEnd(acked.Ended, heartbeat).Before(o.Began) {
			return true
		}
	}
	return false
}
