package history

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
)

func TestUsableAgreesWithThePastWorkerList(t *testing.T) {
	commands := []fsm.Command{{Op: fsm.OpSchema, Version: fsm.SchemaVersion}}
	for _, r := range []fsm.JVMRoute{"a", "b"} {
		commands = append(commands,
			fsm.Command{Op: fsm.OpConfig, Route: r, Config: &fsm.NodeConfig{Balancer: "mycluster", Domain: string(r), Type: "http", Host: string(r), Port: 80}},
			fsm.Command{Op: fsm.OpEnable, Route: r, Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}},
			fsm.Command{Op: fsm.OpStatus, Route: r, Load: 100})
	}
	counts, replay := newStateCounts(fsm.New()), fsm.NewReplay(fsm.New())
	apply := func(commands ...fsm.Command) {
		if err := counts.applyEntry(replay, fsm.Entry{Schema: fsm.SchemaVersion, Time: 1000, Commands: commands}); err != nil {
			t.Fatal(err)
		}
	}
	check := func(want int, events ...api.Event) {
		t.Helper()
		p := observation.Picture{"lb1": observation.Conditions{}.After(events)}
		counts.observe(p)
		listed := NewPast(counts.state, 1, time.UnixMilli(1000), p).Workers().Workers[1]
		if got := counts.countUsable("/shop"); got != want || listed.Usable != (want == 2) {
			t.Errorf("got %d and %+v, want %d", got, listed, want)
		}
	}
	onB := func(op string) api.Event {
		return api.Event{Op: op, Route: "b", Context: "/shop", Alias: "localhost"}
	}
	apply(commands...)
	check(2)
	check(1, api.Event{Op: observation.Lost, Route: "b"})
	check(2, onB(observation.Outlier))
	check(1, onB(observation.Ejected))
	check(2, onB(observation.Failing), api.Event{Op: observation.Problem, Code: problem.AllChecksFailing, Context: "/shop", Alias: "localhost"})
	check(1, onB(observation.Failing))
	check(2)
	canary := fsm.Rollout{Path: "/shop", Balancer: "mycluster", Domain: "b", Plan: fsm.DefaultRolloutPlan()}
	apply(canary.Command(fsm.RolloutStart, fsm.Figures{}))
	check(1)
}
