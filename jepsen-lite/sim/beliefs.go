package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// beliefsWithin is how long the stored registrations can differ from the workers' after a fault. It
// allows for messages that time out, an error, and the registration that follows.
const beliefsWithin = 10 * statusPeriod

// recordBeliefs waits until every replica has stored what each running worker believes, or
// beliefsWithin has passed, and records the last comparison.
func (sr *simRunner) recordBeliefs(ctx context.Context) {
	began := time.Now()
	_ = sr.poll(ctx, beliefsWithin, sr.checkBeliefs) // the checker reports what still differs
	for _, o := range sr.compareBeliefs() {
		o.Began, o.Ended = began, time.Now()
		sr.record.Add(o)
	}
}

// checkBeliefs returns an error unless every replica has stored what each running worker believes.
func (sr *simRunner) checkBeliefs() error {
	for _, o := range sr.compareBeliefs() {
		if o.Saw != o.Want {
			return fmt.Errorf("%s has stored %s as [%s] instead of [%s]", o.Via, o.Who, o.Saw, o.Want)
		}
	}
	return nil
}

// compareBeliefs returns a history.Belief without times for each replica and running worker.
func (sr *simRunner) compareBeliefs() (list []history.Operation) {
	for _, w := range sr.runningWorkers() {
		want := w.describeBelief()
		for _, r := range sr.replicas {
			stored := r.Node().State().State.Node(fsm.JVMRoute(w.name))
			list = append(list, history.Operation{Kind: history.Belief, Who: w.name, Via: r.Name, Want: want, Saw: describeStored(stored), Outcome: history.OK})
		}
	}
	return list
}

func (w *worker) describeBelief() string {
	var contexts []string
	for _, c := range w.contexts {
		status := fsm.Enabled
		if c.Stopped {
			status = fsm.Stopped
		}
		contexts = append(contexts, c.Path+" "+status.String())
	}
	return describeRegistration(w.address, contexts)
}

func describeStored(n *fsm.Node) string {
	if n == nil || n.Removed != 0 {
		return "unregistered"
	}
	if n.New {
		return "no load factor"
	}
	var contexts []string
	for _, v := range n.VHosts {
		for _, c := range v.Contexts {
			contexts = append(contexts, string(c.Path)+" "+c.Status.String())
		}
	}
	return describeRegistration(addressOf(n), contexts)
}

func describeRegistration(address string, contexts []string) string {
	slices.Sort(contexts)
	return address + ": " + strings.Join(contexts, ", ")
}
