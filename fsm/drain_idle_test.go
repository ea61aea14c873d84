package fsm

import (
	"testing"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

func drainUntilIdle(route JVMRoute, context Path, ms int64) Command {
	c := Command{Op: OpDrain, Origin: FromOperator, Route: route, Context: context}
	c.SetIdle(ms)
	return c
}

func TestIdleTimeIsStoredWithItsDrain(t *testing.T) {
	empty := deployment(t, 10, "blue1")
	path := empty.Node("blue1").VHosts[0].Contexts[0].Path
	drains := []Command{drainUntilIdle("blue1", "", 1000), drainUntilIdle("blue1", path, 2000), drainUntilIdle("", path, 3000)}
	drained := mustAccept(t, empty, drains...)
	for name, s := range map[string]*State{"applied": drained, "restored": restoreFrom(t, raisedState(t, 10), drained)} {
		for _, c := range drains {
			if got := s.HoldReplacedBy(&c).Idle; got != c.marks.idle {
				t.Errorf("%s: %q %q has the idle time %d, want %d", name, c.Route, c.Context, got, c.marks.idle)
			}
		}
	}

	held := mustAccept(t, drained, Command{Op: OpHold, Origin: FromOperator, Route: "blue1"})
	if got := held.Node("blue1").Hold.Idle; got != 0 {
		t.Errorf("a hold has the idle time %d", got)
	}
	ofZone := mustAccept(t, drained, forZone(drainUntilIdle("blue1", "", 5000)))
	if got := ofZone.Node("blue1").Hold.Idle; got != 5000 {
		t.Errorf("after the drain of the zone, the idle time is %d", got)
	}
}

func TestIdleTimeSurvivesTheCodecs(t *testing.T) {
	data, err := EncodeEntry(Entry{Schema: 10, Commands: []Command{drainUntilIdle("blue1", "", 1234)}})
	if err != nil {
		t.Fatal(err)
	}
	entry, err := DecodeEntry(data)
	if err != nil || entry.Commands[0].marks != (commandMarks{idle: 1234}) {
		t.Errorf("decoded %+v, %v", entry, err)
	}

	var w canonical.Writer
	var decoded Hold
	want := Hold{Mode: HoldDrain, Idle: 1234}
	want.write(&w)
	if err := canonical.DecodeExactly(w.Buffer, decoded.read); err != nil || decoded != want {
		t.Errorf("decoded %+v, %v", decoded, err)
	}
}

func TestOnlyADrainHasAnIdleTime(t *testing.T) {
	hold := drainUntilIdle("blue1", "", 1000)
	hold.Op = OpHold
	for _, c := range []Command{hold, drainUntilIdle("blue1", "", -1)} {
		if _, result := Preview(deployment(t, 10, "blue1"), c); result.Code == OK {
			t.Errorf("%s with the idle time %d was accepted", c.Op, c.marks.idle)
		}
	}
}
