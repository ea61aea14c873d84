package fsm

import (
	"slices"
	"testing"
)

func TestFinalizingKeepsTheDrainsThatNoLostDomainExplains(t *testing.T) {
	// lose makes blue lose at the time of the command.
	lose := func(app scope, isRollback bool) []Command {
		return []Command{{Op: opLostDomain, payload: &lostDomain{app, defeat{isRollback, HoldDrain}, "blue", 1 << 40}}}
	}
	drain, lost := []Command{loserDrain("w1", "", "/shop")}, lose(shopScope(""), false)
	leave := []Command{{Op: OpRemove, Route: "w1", Whole: true}}
	for name, c := range map[string]struct {
		commands []Command
		want     []JVMRoute
	}{
		"replaced later":               {slices.Concat(drain, lost), nil},
		"replaced earlier":             {slices.Concat(lost, drain), []JVMRoute{"w1"}},
		"rolled back later":            {slices.Concat(drain, lose(shopScope(""), true)), []JVMRoute{"w1"}},
		"another application":          {slices.Concat(drain, lose(scope{path: "/wiki"}, false)), []JVMRoute{"w1"}},
		"has just left the domain":     {slices.Concat(deployIn("w1", "blue"), leave, lost, drain), nil},
		"has just left another domain": {slices.Concat(deployIn("w1", "red"), drain, lost, leave), []JVMRoute{"w1"}},
		"a winner inherited the name":  {slices.Concat(drain, lost, deployIn("w1", "green")), nil},
		"registered before the drain":  {slices.Concat(deployIn("w1", "green"), drain, lost), []JVMRoute{"w1"}},
		"during a rollout":             {slices.Concat(drain, lost, deployIn("w1", "green"), []Command{startCommand("red")}), []JVMRoute{"w1"}},
		"its domain does not serve":    {slices.Concat(drain, lost, deployIn("w1", "red"), deployIn("w2", "red")[:1]), []JVMRoute{"w1"}},
	} {
		t.Run(name, func(t *testing.T) {
			wantIntents(t, mustAccept(t, deployment(t, 6, "green1"), append(c.commands, finalize)...), c.want...)
		})
	}
}
