package sim

import (
	"context"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// operate is an operator at work, until the lab stops. Never more than one worker is out of service.
func (l *lab) operate(ctx context.Context) {
	dice := l.source("operator")
	pause := func(least, most int) bool {
		return l.pause(time.Duration(least+dice.IntN(most-least))*time.Millisecond) && l.awaitActive()
	}
	// order tells one replica after the other until one says that it is done, or has a reason against it.
	order := func(what string, c fsm.Command) {
		for l.order(ctx, l.any(dice), what, c) == history.Unknown && pause(50, 200) {
		}
	}
	for pause(500, 2000) {
		who := l.workers[dice.IntN(len(l.workers))].name
		c := fsm.Command{Route: fsm.JVMRoute(who)}
		switch dice.IntN(6) {
		case 0:
			s := fsm.DefaultSettings()
			s.MaxAliases += dice.IntN(20)
			order("settings", fsm.Command{Op: fsm.OpSettings, Settings: &s})
			continue
		case 1:
			if c.Op = fsm.OpDrop; !l.healing.Load() {
				order("remove "+who, c)
			}
			continue
		case 2:
			c.Context = "/shop"
		}
		on := strings.TrimSpace(who + " " + string(c.Context))
		if c.Op = fsm.OpDrain; dice.IntN(2) == 0 {
			c.Op = fsm.OpHold
		}
		order(strings.ToLower(c.Op.String())+" "+on, c)
		pause(500, 3000)
		c.Op = fsm.OpRelease
		order("release "+on, c)
	}
}

// order proposes what an operator has said to a replica.
func (l *lab) order(ctx context.Context, r *Replica, what string, c fsm.Command) history.Outcome {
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
	l.record.Add(o)
	return o.Outcome
}
