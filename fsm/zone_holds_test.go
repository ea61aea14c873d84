package fsm

import "testing"

func forZone(c Command) Command {
	c.SetForZone()
	return c
}

func TestReleaseOfAZoneEndsOnlyItsOwnHoldsFromSchema8(t *testing.T) {
	on := func(op Op) Command { return Command{Op: op, Origin: FromOperator, Route: "blue1"} }
	drain, hold, release := on(OpDrain), on(OpHold), on(OpRelease)
	repair := drain
	repair.Reason = "repair"
	for name, c := range map[string]struct {
		commands []Command
		want     HoldMode
	}{
		"the zone's drain":          {[]Command{forZone(drain)}, HoldNone},
		"the zone's drain and hold": {[]Command{forZone(drain), forZone(hold)}, HoldNone},
		"a wait for one worker":     {[]Command{forZone(drain), drain}, HoldNone},
		"an earlier drain":          {[]Command{drain, forZone(drain)}, HoldDrain},
		"an earlier hold":           {[]Command{hold, forZone(drain)}, HoldAll},
		"a stricter zone":           {[]Command{drain, forZone(hold)}, HoldAll},
		"a later hold":              {[]Command{forZone(drain), hold}, HoldAll},
		"a later reason":            {[]Command{forZone(drain), repair}, HoldDrain},
	} {
		held := mustAccept(t, deployment(t, 8, "blue1"), c.commands...)
		for _, s := range []*State{held, restoreFrom(t, raisedState(t, 8), held)} {
			if got := mustAccept(t, s, forZone(release)).Node("blue1").Hold; got.Mode != c.want {
				t.Errorf("%s: %+v remains, want %s", name, got, c.want)
			}
			if got := mustAccept(t, s, release).Node("blue1").Hold; got.Mode != HoldNone {
				t.Errorf("%s: %+v outlasts a release by name", name, got)
			}
		}
	}
}

func TestZoneMarkRequiresSchema8(t *testing.T) {
	drain := forZone(Command{Op: OpDrain, Origin: FromOperator, Route: "blue1"})
	for schema, want := range map[uint16]bool{7: false, 8: true} {
		if why := raisedState(t, schema).NotYet(&drain); (why == "") != want {
			t.Errorf("schema %d: %q", schema, why)
		}
	}
}

func TestOriginOfAHoldThroughUpgradeAndRestore(t *testing.T) {
	drain := Command{Op: OpDrain, Origin: FromOperator, Route: "blue1"}
	whole := drain
	whole.Whole = true
	after := func(schema uint16, c Command) *State { return mustAccept(t, deployment(t, schema, "blue1"), c) }
	raise := func(s *State, to uint16) *State { return mustAccept(t, s, Command{Op: OpSchema, Version: to}) }
	own, zone := after(8, drain), after(8, forZone(drain))
	for name, c := range map[string]struct {
		state *State
		want  HoldMode
	}{
		"Whole is no mark":         {after(8, whole), HoldDrain},
		"from schema 6":            {raise(after(6, drain), 8), HoldNone},
		"from schema 7":            {raise(after(7, drain), 8), HoldNone},
		"backup of schema 7":       {restoreFrom(t, raisedState(t, 8), after(7, drain)), HoldNone},
		"a known origin stays":     {restoreFrom(t, own, after(7, drain)), HoldDrain},
		"restore adds the mark":    {restoreFrom(t, own, zone), HoldNone},
		"restore removes the mark": {restoreFrom(t, zone, own), HoldDrain},
	} {
		s := mustAccept(t, c.state, forZone(Command{Op: OpRelease, Origin: FromOperator, Route: "blue1"}))
		if got := s.Node("blue1").Hold; got.Mode != c.want {
			t.Errorf("%s: %+v remains, want %s", name, got, c.want)
		}
	}
	if got := raise(after(6, drain), 7).Node("blue1").Hold; got.owner == ownerZone {
		t.Errorf("schema 7 has converted %+v", got)
	}
}

func TestReleaseOfAZonesApplicationKeepsOtherHolds(t *testing.T) {
	drain, hold, end := onShop(OpDrain, "blue1"), onShop(OpHold, "blue1"), onShop(OpRelease, "blue1")
	holdOfAlias := hold
	holdOfAlias.Alias = "localhost"
	after := func(schema uint16, commands ...Command) *State {
		return mustAccept(t, deployment(t, schema, "blue1"), commands...)
	}
	for name, c := range map[string]struct {
		state *State
		want  HoldMode
	}{
		"the zone's drain and hold": {after(8, forZone(drain), forZone(hold)), HoldNone},
		"a wait for one worker":     {after(8, forZone(drain), drain), HoldNone},
		"an earlier drain":          {after(8, drain, forZone(drain)), HoldDrain},
		"an earlier hold":           {after(8, hold, forZone(drain)), HoldAll},
		"a hold with an alias":      {after(8, holdOfAlias, forZone(drain)), HoldAll},
		"a later hold":              {after(8, forZone(drain), hold), HoldAll},
		"a held worker":             {after(8, Command{Op: OpHold, Origin: FromOperator, Route: "blue1"}, forZone(drain)), HoldNone},
		"a losing version":          {release(t, after(8), "green1"), HoldNone},
		"from schema 7":             {after(7, drain, Command{Op: OpSchema, Version: 8}), HoldNone},
		"backup of schema 7":        {restoreFrom(t, raisedState(t, 8), after(7, drain)), HoldNone},
		"a known origin stays":      {restoreFrom(t, after(8, drain), after(7, drain)), HoldDrain},
	} {
		for _, s := range []*State{c.state, restoreFrom(t, raisedState(t, 8), c.state)} {
			if got := mustAccept(t, s, forZone(end)).Node("blue1").Context("", "/shop").Hold; got.Mode != c.want {
				t.Errorf("%s: %+v remains, want %s", name, got, c.want)
			}
			if got := mustAccept(t, s, end).Node("blue1").Context("", "/shop").Hold; got.Mode != HoldNone {
				t.Errorf("%s: %+v outlasts a release by name", name, got)
			}
		}
	}
}
