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
		for schema, want := range map[uint16]HoldMode{7: HoldNone, 8: c.want} {
			held := mustAccept(t, deployment(t, schema, "blue1"), c.commands...)
			for _, s := range []*State{held, restoreFrom(t, raisedState(t, schema), held)} {
				if got := mustAccept(t, s, forZone(release)).Node("blue1").Hold; got.Mode != want {
					t.Errorf("%s, schema %d: %+v remains, want %s", name, schema, got, want)
				}
				if got := mustAccept(t, s, release).Node("blue1").Hold; got.Mode != HoldNone {
					t.Errorf("%s, schema %d: %+v outlasts a release by name", name, schema, got)
				}
			}
		}
	}
}
