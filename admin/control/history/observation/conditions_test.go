package observation

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
)

func TestConditionsHaveAPhraseAndAProblem(t *testing.T) {
	for _, c := range []struct {
		event        api.Event
		phrase, code string
	}{
		{api.Event{Op: Leader}, "no leader", problem.NoLeader},
		{api.Event{Op: Leader, Peer: "lb2"}, "lb2 is the leader", ""},
		{api.Event{Op: Lost, Peer: "lb2"}, "replica lb2 unreachable", problem.ReplicaUnreachable},
		{api.Event{Op: Lost, Route: "w1", Flapping: true}, "w1 unreachable intermittently", ""},
		{api.Event{Op: Failing, Route: "w1", Context: "/a"}, "/a fails its health check on w1", problem.HealthCheckFailing},
		{api.Event{Op: Problem, Code: "disk_full"}, "problem disk_full", "disk_full"},
		{api.Event{Op: Grace, Route: "w1", Alias: "a.example", Context: "/a"}, "GRACE w1 a.example/a", ""},
	} {
		wantEqual(t, "phrase", Describe(&c.event), c.phrase)
		wantEqual(t, c.phrase, ProblemOf(&c.event), c.code)
	}
}

func TestStartsStopsAndGapsAreAboutTheObserver(t *testing.T) {
	for op, want := range map[string]bool{Start: true, Shutdown: true, Unobserved: true, Leader: false} {
		wantEqual(t, op, IsOfObserver(&api.Event{Op: op}), want)
	}
}

func TestEpisodesEndWithARecoveryOrAStart(t *testing.T) {
	events := []api.Event{lost("w1"), lost("w10"), lost("w2"), back("w1"), {Op: Start}}
	open := Conditions{}
	want := []Episode{{lost("w1"), &events[3]}, {lost("w2"), &events[4]}, {lost("w10"), &events[4]}}
	wantEqual(t, "episodes", open.Apply(events), want)
	wantEqual(t, "conditions", open, Conditions{})
}
