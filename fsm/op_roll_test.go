package fsm

import (
	"bytes"
	"reflect"
	"testing"
)

func rollOf(run int64, alias string, workers ...JVMRoute) *Roll {
	r := &Roll{Path: "/shop", Alias: alias, Run: run, Script: "ab12"}
	for _, w := range workers {
		r.Workers = append(r.Workers, RollWorker{Route: w, Host: "10.0.0.1", Port: 8009})
	}
	return r
}

func TestRollRecordsTheChangesOfItsWorkers(t *testing.T) {
	s := mustAccept(t, raisedState(t, 6), rollOf(1, "", "a", "c").StartCommand(0))
	change := rollOf(1, "", "a", "b")
	change.Workers[0].Stage, change.Failure = RollUpdated, "b: not ready"
	s = mustAccept(t, s, change.UpdateCommand())
	if _, repeated := Preview(s, change.UpdateCommand()); repeated.Changed {
		t.Error("a repeated update changes the state")
	}
	r := s.Roll("/shop", "")
	if r.String() != "1 of 3 workers updated" || r.Failure != "b: not ready" || r.Script != "ab12" {
		t.Errorf("got %+v", r)
	}
	for route, want := range map[JVMRoute]Version{"a": NewVersion, "b": OldVersion, "c": OldVersion, "d": NoVersion} {
		if got := r.Worker(route).Version(); got != want {
			t.Errorf("%s has the version %d, want %d", route, got, want)
		}
	}
	restored, err := ReadSnapshot(bytes.NewReader(snapshotBytes(t, s)))
	if err != nil || !reflect.DeepEqual(restored.Rolls(), s.Rolls()) {
		t.Errorf("the snapshot differs: %v", err)
	}
	if ended := mustAccept(t, s, r.EndCommand(), r.EndCommand()); len(ended.Rolls()) > 0 {
		t.Error("the record outlives its end")
	}
}

func TestOnlyOneRunOwnsTheRollOfAnApplication(t *testing.T) {
	const unfinished = "another rolling deployment of /shop is unfinished: 0 of 2 workers updated"
	const takenOver = "another command has taken over or ended the rolling deployment"
	s := mustAccept(t, raisedState(t, 6), rollOf(1, "", "a", "b").StartCommand(0))
	for name, c := range map[string]struct {
		command Command
		want    string
		rolls   int
	}{
		"a second start":           {rollOf(2, "", "c").StartCommand(0), unfinished, 1},
		"under another selector":   {rollOf(2, "shop.example", "b").StartCommand(0), unfinished, 1},
		"a retried start":          {rollOf(1, "", "a", "b").StartCommand(0), "", 1},
		"a resumption":             {rollOf(2, "shop.example", "b").StartCommand(1), "", 1},
		"another site":             {rollOf(2, "git.example", "c").StartCommand(0), "", 2},
		"an update by another run": {rollOf(2, "", "a").UpdateCommand(), takenOver, 1},
		"an end by another run":    {rollOf(2, "").EndCommand(), takenOver, 1},
		"unsorted workers":         {rollOf(1, "", "b", "a").UpdateCommand(), "The workers must be distinct and sorted", 1},
		"no run":                   {rollOf(0, "").StartCommand(1), "The rolling deployment is incomplete", 1},
	} {
		if after, got := try(t, s, c.command); got != c.want || len(after.Rolls()) != c.rolls {
			t.Errorf("%s: got %q and %d records, want %q and %d", name, got, len(after.Rolls()), c.want, c.rolls)
		}
	}
}

func TestRollAndDeadlineWaitForSchema6(t *testing.T) {
	withDeadline, reusing := startCommand("green"), startCommand("green")
	withDeadline.Rollout.Deadline, reusing.Rollout.ReusesWorkers = 1, true
	for i, c := range []Command{rollOf(1, "", "a").StartCommand(0), withDeadline, reusing} {
		if raisedState(t, 5).NotYet(&c) == "" || raisedState(t, 6).NotYet(&c) != "" {
			t.Errorf("command %d does not require exactly schema version 6", i)
		}
	}
}
