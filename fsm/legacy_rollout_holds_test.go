package fsm

import "testing"

func TestUndeployedLoserIsDrainedForItsOwnSiteFromSchema8(t *testing.T) {
	onSite := func(op Op, w JVMRoute, alias string) Command {
		return Command{Op: op, Origin: FromWorker, Route: w, Aliases: []string{alias}, Contexts: []Path{"/shop"}}
	}
	const own, other = "localhost", "b.example"
	for _, c := range []struct {
		schema             uint16
		hasOtherSite       bool // at the time of the rollback
		wantOwn, wantOther HoldMode
	}{
		{7, true, HoldNone, HoldNone},
		{7, false, HoldDrain, HoldDrain},
		{8, true, HoldDrain, HoldNone},
		{8, false, HoldDrain, HoldNone},
	} {
		start := startCommand("")
		start.Rollout.Alias, start.Rollout.NewWorkers = own, []JVMRoute{"green1"}
		s := mustAccept(t, deployment(t, c.schema, "blue1", "green1"), start, onSite(OpRemove, "green1", own))
		if c.hasOtherSite {
			s = mustAccept(t, s, onSite(OpEnable, "green1", other))
		}
		s = act(t, s, RolloutRollBack, RolloutFinish)
		n := mustAccept(t, s, onSite(OpEnable, "green1", own), onSite(OpEnable, "green1", other)).Node("green1")
		gotOwn, gotOther := n.Context(own, "/shop").Hold.Mode, n.Context(other, "/shop").Hold.Mode
		if gotOwn != c.wantOwn || gotOther != c.wantOther {
			t.Errorf("%+v: the loser has the mode %v, and the other site %v", c, gotOwn, gotOther)
		}
	}
}
