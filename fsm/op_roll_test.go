package fsm

import (
	"bytes"
	"errors"
	"reflect"
	"strconv"
	"testing"

	"github.com/quorate/quorate/fsm/internal/canonical"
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

func TestOnlyAStartCommandStartsARoll(t *testing.T) {
	r := rollOf(2, "shop.example", "a")
	start, update := r.StartCommand(1), r.UpdateCommand()
	if replaces, isStart := start.StartsRoll(); replaces != 1 || !isStart {
		t.Errorf("start: got %d and %t", replaces, isStart)
	}
	if _, isStart := update.StartsRoll(); isStart {
		t.Error("an update starts a rolling deployment")
	}
	if got := update.ChangedRoll(); !reflect.DeepEqual(got, r) {
		t.Errorf("got %+v, want %+v", got, r)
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
		"another path":             {(&Roll{Path: "/wiki", Run: 2}).StartCommand(0), "", 2},
		"an update after the end":  {rollOf(1, "git.example").UpdateCommand(), takenOver, 1},
		"a long failure":           {(&Roll{Path: "/shop", Run: 1, Failure: textOfLength(maxReason + 1)}).UpdateCommand(), "The reason has a bad value", 1},
		"a failure of two lines":   {(&Roll{Path: "/shop", Run: 1, Failure: "a\nb"}).UpdateCommand(), "The reason has a bad value", 1},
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

func TestRollNeedsAKnownAction(t *testing.T) {
	for i, c := range []Command{
		{Op: OpRoll},
		{Op: OpRoll, payload: &rollChange{roll: *rollOf(1, "")}},
		{Op: OpRoll, payload: &rollChange{action: rollEnd + 1, roll: *rollOf(1, "")}},
	} {
		if got := describeResult(raisedState(t, 6), c); got != "The rolling deployment is incomplete" {
			t.Errorf("command %d: got %q", i, got)
		}
	}
}

func TestRollsShareAWorkerOnlyForDifferentSites(t *testing.T) {
	for aliases, want := range map[[2]string]bool{{"a.x", "b.x"}: true, {"a.x", "a.x"}: false, {"", "b.x"}: false, {"a.x", ""}: false} {
		first, second := rollOf(1, "a.x", "w"), rollOf(2, "b.x", "w")
		first.Workers[0].Alias, second.Workers[0].Alias = aliases[0], aliases[1]
		s := mustAccept(t, raisedState(t, 6), first.StartCommand(0))
		if _, why := try(t, s, second.StartCommand(0)); (why == "") != want {
			t.Errorf("%q: got %q", aliases, why)
		}
	}
}

func TestRollCanBeResumedButNotAddedAtTheLimit(t *testing.T) {
	var starts []Command
	for i := range maxRolls {
		starts = append(starts, rollOf(1, "site"+strconv.Itoa(i)).StartCommand(0))
	}
	s := mustAccept(t, applySites(t, raisedState(t, 6), OK, starts...), rollOf(2, "site0").StartCommand(1))
	s, why := try(t, s, rollOf(3, "another").StartCommand(0))
	if why != "there are 100 rolling deployments, which is the limit; complete or abandon one first" || len(s.Rolls()) != maxRolls {
		t.Errorf("got %q and %d records", why, len(s.Rolls()))
	}
}

func TestEachChangeOfARollHasAnEventAndATime(t *testing.T) {
	start, update := rollOf(1, "", "a"), rollOf(1, "", "b")
	start.SkipsJudgement, update.Workers[0].Stage, update.Failure = true, RollUpdating, "late"
	if raisedState(t, 6).NotYet(new(start.StartCommand(0))) == "" {
		t.Error("schema version 6 can skip the judgement")
	}
	if got := update.Worker("b").Version(); got != NoVersion {
		t.Errorf("a worker has the version %d during its update", got)
	}
	s := raisedState(t, 7)
	for _, c := range []struct {
		command Command
		want    string
	}{
		{start.StartCommand(0), "started without judgement, 0 of 1 worker updated"},
		{update.UpdateCommand(), `b updating, stopped "late"`},
		{start.EndCommand(), "ended, 0 of 2 workers updated"},
	} {
		c.command.By = "ops"
		if _, r := Preview(s, c.command); len(r.Events) != 1 || r.Events[0].Detail != c.want {
			t.Errorf("got %+v, want %q", r.Events, c.want)
		}
		s = mustAccept(t, s, c.command)
		if r := s.Roll("/shop", ""); r != nil && (r.By != "ops" || r.Since != s.Time()) {
			t.Errorf("after %q: %+v", c.want, r)
		}
	}
}

func TestStoredRollMustHaveKnownStages(t *testing.T) {
	var w canonical.Writer
	(&Roll{Workers: []RollWorker{{Stage: RollUpdated + 1}}}).write(&w)
	if err := canonical.DecodeExactly(w.Buffer, new(Roll).read); !errors.Is(err, canonical.ErrNotCanonical) {
		t.Errorf("got %v", err)
	}
}
