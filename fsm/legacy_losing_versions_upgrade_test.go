package fsm

import "testing"

func TestFinalizationKeepsAbsentLosersOut(t *testing.T) {
	byDomain := release(t, deployment(t, 9, "blue1", "blue2"), "green1")
	byName := act(t, mustAccept(t, deployment(t, 9, "blue1", "blue2", "green1"), startToWorkers("green1")),
		RolloutPromote, RolloutPromote, RolloutFinish)
	for _, s := range []*State{byDomain, byName} {
		s = mustAccept(t, depart(t, s, "blue2"), Command{Op: OpSchema, Version: SchemaVersion})
		for _, w := range []JVMRoute{"blue2", "red1"} {
			s = mustAccept(t, s, deployCommands(w)...)
		}
		wantDrained(t, s, "blue1", "blue2")
		wantRejection(t, s, startCommand("blue"), "still runs on blue1;")
		if len(s.Intents())+len(s.lostDomains) > 0 {
			t.Errorf("left over: %v, %v", s.Intents(), s.lostDomains)
		}
	}
}

func TestFinalizationLeavesAWorkerThatAwaitsItsDeploymentToTheOperator(t *testing.T) {
	s := mustAccept(t, release(t, deployment(t, 9, "blue1"), "green1"), startCommand("blue"))
	s = mustAccept(t, s, Command{Op: OpSchema, Version: SchemaVersion})
	wantDrained(t, mustAccept(t, s, deployCommands("blue1")...), "blue1")
	wantDrained(t, mustAccept(t, s, Command{Op: OpRelease, Origin: FromOperator, Route: "blue1", Context: "/shop"}))
}
