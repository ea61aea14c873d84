package check

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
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

// override is a period in which a replica may have routed according to a message that it could not
// commit. Without a leader, a replica rejects a worker's messages or accepts them provisionally. It
// applies them locally until the worker has registered its state again.
type override struct {
	span
	enables bool   // the message was ENABLE, and not DISABLE, STOP or REMOVE
	paths   string // the applications, separated by commas, or "*" for all
}

// findOverrides returns the possible overrides, by replica and worker.
func (f *analysis) findOverrides() map[[2]string][]override {
	all := map[[2]string][]override{}
	pending := map[[2]string]int{} // number of trailing overrides that last until the next STATUS
	for m := range f.operationsOf(history.Message) {
		key := [2]string{m.Via, m.Who}
		switch op, paths, _ := strings.Cut(m.What, " "); {
		case (m.Outcome != history.OK || m.Provisional) && op != fsm.EventConfig && op != fsm.EventStatus:
			o := override{span{m.Began, never}, op == fsm.EventEnable, paths}
			if !m.Once {
				pending[key]++
			} else if acked := f.sent[messageKey{m.Who, m.What}].acked; acked != nil {
				o.to = f.commits.unrest.quietPeriodEnd(acked.Ended, heartbeat)
			}
			all[key] = append(all[key], o)
		case m.Outcome == history.OK && op == fsm.EventStatus && !f.commits.unrest.overlaps(spanOf(m)):
			// With a quorum, a replica acknowledges STATUS only if the worker has nothing to correct.
			for k := len(all[key]) - pending[key]; k < len(all[key]); k++ {
				all[key][k].to = m.Ended
			}
			pending[key] = 0
		}
	}
	f.addKeptWorkers(all)
	return all
}

// addKeptWorkers adds an override for each worker that expired while a replica was partitioned from
// another. The replica keeps routing to the worker until it has registered again, which it does
// before the cluster has recovered from the fault.
func (f *analysis) addKeptWorkers(all map[[2]string][]override) {
	for i := range f.Log {
		committed := span{f.commits.from[i], f.commits.to[i]}
		for _, c := range f.Log[i].Commands {
			if c.Op != fsm.OpExpire || !c.Changed {
				continue
			}
			for _, cut := range f.faults.cuts {
				if !history.IsReplica(cut.Who) || !history.IsReplica(cut.Via) || !(spans{spanOf(&cut)}).overlaps(committed) {
					continue
				}
				key := [2]string{cut.Who, c.Who}
				kept := span{cut.Began, f.commits.unrest.quietPeriodEnd(cut.Ended, heartbeat)}
				all[key] = append(all[key], override{kept, true, "*"})
			}
		}
	}
}

// mayHaveOverridden reports whether the replica may have taken an application out of service
// locally during request o.
func (f *analysis) mayHaveOverridden(o *history.Operation, worker, app string) bool {
	return f.hasOverride(o, worker, app, false)
}

// mayHaveEnabled reports whether the replica may have put an application into service locally
// during request o.
func (f *analysis) mayHaveEnabled(o *history.Operation, worker, app string) bool {
	return f.hasOverride(o, worker, app, true)
}

func (f *analysis) hasOverride(o *history.Operation, worker, app string, enables bool) bool {
	return slices.ContainsFunc(f.overrides[[2]string{o.Via, worker}], func(x override) bool {
		return x.enables == enables && !x.from.After(o.Ended) && !x.to.Before(o.Began) &&
			(x.paths == "*" || slices.Contains(strings.Split(x.paths, ","), app))
	})
}
