package fsm

import (
	"bytes"
	"testing"
)

// stopCommands returns the STOP-APP for all versions of /shop on blue1, and that for one of them.
func stopCommands() (all, one Command) {
	all = deployCommands("blue1")[1]
	all.Op = OpStop
	one = all
	one.SetForOneVersion()
	return all, one
}

func TestStopOfOneVersionKeepsTheSessions(t *testing.T) {
	all, one := stopCommands()
	for name, c := range map[string]struct {
		commands   []Command
		want       Effective
		wantResync bool
	}{
		"unconfirmed":     {[]Command{one}, EffDisabled, true},
		"two versions":    {[]Command{one, one}, EffDisabled, true},
		"held":            {[]Command{one, onShop(OpHold, "blue1")}, EffStopped, true},
		"another runs":    {[]Command{one, deployCommands("blue1")[1]}, EffEnabled, false},
		"none runs":       {[]Command{one, all}, EffStopped, false},
		"already stopped": {[]Command{all, one}, EffStopped, false},
		"whole worker":    {[]Command{one, {Op: OpStop, Route: "blue1", Whole: true}}, EffStopped, false},
	} {
		s := mustAccept(t, deployment(t, commandMarksSchema, "blue1"), c.commands...)
		s, err := ReadSnapshot(bytes.NewReader(snapshotBytes(t, s)))
		if err != nil {
			t.Fatal(err)
		}
		n := s.Node("blue1")
		if got := n.Effective(n.Context("", "/shop")); got != c.want || n.Resync != c.wantResync {
			t.Errorf("%s: %s with Resync=%t, want %s with %t", name, got, n.Resync, c.want, c.wantResync)
		}
	}
}

func TestConfirmationReleasesNoLosingVersion(t *testing.T) {
	all, one := stopCommands()
	s := release(t, deployment(t, commandMarksSchema, "blue1"), "green1")
	s = mustAccept(t, s, startCommand("blue"))
	wantDrained(t, mustAccept(t, s, one, deployCommands("blue1")[1]), "blue1")
	wantDrained(t, mustAccept(t, s, all, deployCommands("blue1")[1]))
}

func TestOneVersionStopsFromSchema8(t *testing.T) {
	_, one := stopCommands()
	for schema, want := range map[uint16]Code{7: Mem, 8: OK} {
		if _, got := Preview(deployment(t, schema, "blue1"), one); got.Code != want {
			t.Errorf("schema %d: %+v, want %s", schema, got, want)
		}
	}
}
