package sim

import (
	"context"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// runOperator simulates an operator until the workload stops. It takes at most one worker out of
// service at a time.
func (sr *simRunner) runOperator(ctx context.Context) {
	rng := sr.newRand("operator")
	pause := func(least, most int) bool {
		return sr.workload.Pause(time.Duration(least+rng.IntN(most-least))*time.Millisecond) && sr.awaitActive()
	}
	// order retries a command at random replicas until one accepts or rejects it.
	order := func(what string, c fsm.Command) {
		for sr.sendOperatorCommand(ctx, sr.randomReplica(rng), what, c) == history.Unknown && pause(50, 200) {
		}
	}
	for pause(500, 2000) {
		who := sr.workers[rng.IntN(len(sr.workers))].name
		c := fsm.Command{Route: fsm.JVMRoute(who)}
		switch rng.IntN(6) {
		case 0:
			s := sr.baseSettings()
			s.MaxAliases += rng.IntN(20)
			order("settings", fsm.Command{Op: fsm.OpSettings, Settings: &s})
			continue
		case 1:
			if c.Op = fsm.OpDrop; !sr.healing.Load() {
				order("remove "+who, c)
			}
			continue
		case 2:
			c.Context = "/shop"
		}
		on := strings.TrimSpace(who + " " + string(c.Context))
		if c.Op = fsm.OpDrain; rng.IntN(2) == 0 {
			c.Op = fsm.OpHold
		}
		order(strings.ToLower(c.Op.String())+" "+on, c)
		pause(500, 3000)
		c.Op = fsm.OpRelease
		order("release "+on, c)
	}
}

// sendOperatorCommand proposes an operator command through r, records it and returns its outcome.
func (sr *simRunner) sendOperatorCommand(ctx context.Context, r *Replica, what string, c fsm.Command) history.Outcome {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	o := history.Operation{Kind: history.Order, Who: "operator", Via: r.Name, What: what, Began: time.Now(), Outcome: history.OK}
	c.Origin, c.Replica, c.Source, c.By = fsm.FromOperator, r.Name, "cli:operator", "operator"
	if !r.Runs() {
		return history.Unknown
	}
	result, _, err := r.Node().Propose(ctx, c)
	o.Ended = time.Now()
	switch {
	case err != nil:
		o.Outcome, o.Note = history.Unknown, err.Error()
	case result.Code != fsm.OK:
		o.Outcome, o.Note = history.Refused, result.Mess
	}
	sr.record.Add(o)
	return o.Outcome
}
