package check

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// mayHaveMore says whether the replica of a request may have routed by an order or a message that the
// cluster never agreed on. One that was killed has it in its log, and goes by that log until it hears a
// leader again.
func (f *facts) mayHaveMore(o *history.Operation, worker string) bool {
	for _, d := range slices.Backward(f.trouble.down[o.Via]) {
		if d.to.After(o.Ended) {
			continue
		}
		return !f.moments.unrest.quiet(d.to, heartbeat).Before(o.Began) && slices.ContainsFunc(f.unsure[worker], func(x *history.Operation) bool { return x.Began.Before(d.to) })
	}
	return false
}

// alone says whether a replica may have taken an application out of service by itself while a request
// was there. Without a leader it refuses what a worker says, but it follows a DISABLE, STOP or REMOVE
// until the cluster agrees on what the worker says next.
func (f *facts) alone(o *history.Operation, worker, app string) bool {
	for _, m := range f.refused[[2]string{o.Via, worker}] {
		op, paths, _ := strings.Cut(m.What, " ")
		if op != "DISABLE" && op != "STOP" && op != "REMOVE" || m.Began.After(o.Ended) ||
			paths != "*" && !slices.Contains(strings.Split(paths, ","), app) {
			continue
		}
		acked := f.sent[told{m.Who, m.What}].acked
		if acked == nil || !f.moments.unrest.quiet(acked.Ended, heartbeat).Before(o.Began) {
			return true
		}
	}
	return false
}
