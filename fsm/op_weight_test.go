package fsm

import (
	"bytes"
	"testing"
)

// stateWithWorker returns a state of the given schema version in which w1 is registered.
func stateWithWorker(t *testing.T, version uint16) *State {
	s, _ := mustApply(t, New(), Entry{Schema: 1, Time: 1000, Commands: []Command{
		{Op: OpSchema, Version: version},
		{Op: OpConfig, Route: "w1", Config: &NodeConfig{Type: "http", Host: "10.0.0.1", Port: 8080}},
	}})
	return s
}

func setWeight(t *testing.T, s *State, route JVMRoute, percent int) (*State, Result) {
	c := Command{Op: OpWeight, Origin: FromOperator, Route: route, Load: percent, By: "alice", Reason: "canary"}
	next, results := mustApply(t, s, Entry{Schema: s.Schema(), Time: s.Time() + 1, Commands: []Command{c}})
	return next, results[0]
}

func TestWeightRequiresSchema4(t *testing.T) {
	s := stateWithWorker(t, 3)
	if got, want := s.NotYet(&Command{Op: OpWeight}), notRaisedYet; got != want {
		t.Errorf("NotYet = %q, want %q", got, want)
	}
	if next, r := setWeight(t, s, "w1", 10); r.Code == OK || next.Intent("w1") != nil {
		t.Errorf("schema 3 accepted a weight: %+v", r)
	}
}

func TestWeightCommands(t *testing.T) {
	s := stateWithWorker(t, 4)
	for _, c := range []struct {
		route       JVMRoute
		percent     int
		ok, changed bool
		want        int
	}{
		{"w1", 100, true, false, 100},
		{"w1", 10, true, true, 10},
		{"w1", 10, true, false, 10},
		{"w1", -1, false, false, 10},
		{"w1", MaxWeight + 1, false, false, 10},
		{"w9", 50, false, false, 10},
		{"w1", 0, true, true, 0},
		{"w1", 100, true, true, 100},
	} {
		var r Result
		if s, r = setWeight(t, s, c.route, c.percent); (r.Code == OK) != c.ok || r.Changed != c.changed || s.WeightOf("w1") != c.want {
			t.Errorf("%+v: weight %d, result %+v", c, s.WeightOf("w1"), r)
		}
		checkState(t, s)
	}
	if i := s.Intent("w1"); i != nil {
		t.Errorf("an empty intent remains: %+v", i)
	}
}

func TestReleaseKeepsWeight(t *testing.T) {
	s, _ := setWeight(t, stateWithWorker(t, 4), "w1", 10)
	s, _ = mustApply(t, s, Entry{Schema: 4, Time: s.Time(), Commands: []Command{{Op: OpHold, Route: "w1", By: "ops"}, {Op: OpRelease, Route: "w1"}}})
	if s.WeightOf("w1") != 10 || s.Holds() != 0 {
		t.Errorf("weight %d and %d holds, want 10 and none", s.WeightOf("w1"), s.Holds())
	}
}

func TestWeightIsPseudonymized(t *testing.T) {
	s, _ := setWeight(t, stateWithWorker(t, 4), "w1", 10)
	var snapshot bytes.Buffer
	if err := s.Renamed(func(kind, _ string) string { return kind }).WriteSnapshot(&snapshot); err != nil {
		t.Fatal(err)
	}
	renamed, err := ReadSnapshot(&snapshot)
	if err != nil {
		t.Fatal(err)
	}
	if w := renamed.Intents()[0].Weight; w.Percent != 10 || w.By != "user" || w.Reason != "reason" {
		t.Errorf("%+v", w)
	}
}
