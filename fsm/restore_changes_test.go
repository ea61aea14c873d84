package fsm

import (
	"slices"
	"testing"
)

func TestRestoreListsEachChangeOnce(t *testing.T) {
	base := deployment(t, MinSchema, "blue1", "green1")
	for name, c := range map[string]struct {
		backup, now []Command
		want        []string
	}{
		"nothing":        {},
		"added worker":   {workerCommands("w1", "", "a", 1, "/a"), nil, []string{"+ w1  http://w1:8080"}},
		"removed worker": {nil, workerCommands("w1", "", "a", 1, "/a"), []string{"- w1"}},
		"changed worker": {nil, []Command{{Op: OpStop, Route: "blue1", Whole: true}}, []string{"~ blue1  http://blue1:8080"}},
		"load factor":    {nil, []Command{{Op: OpStatus, Route: "blue1", Load: 5}}, nil},
		"holds": {
			[]Command{{Op: OpHold, Route: "blue1", Context: "/shop", Alias: "localhost", Reason: "why"}, {Op: OpDrain, Context: "/shop"}},
			[]Command{{Op: OpWeight, Route: "green1", Load: 5}},
			[]string{"~ green1  weight 100%", "~ blue1  hold localhost/shop why", "~ all workers  drain /shop"},
		},
		"author":  {[]Command{{Op: OpDrain, Route: "blue1", By: "a"}}, []Command{{Op: OpDrain, Route: "blue1", By: "b"}}, []string{"~ blue1  drain"}},
		"reason":  {[]Command{{Op: OpDrain, Route: "blue1"}}, []Command{{Op: OpDrain, Route: "blue1", Reason: "b"}}, []string{"~ blue1  drain"}},
		"page":    {[]Command{{Op: OpHold, Context: "/a", Page: "a"}}, []Command{{Op: OpHold, Context: "/a"}}, []string{"~ all workers  hold /a"}},
		"rollout": {[]Command{startCommand("green")}, nil, []string{"+ rollout of /shop  paused at 0% to green"}},
		"outages": {[]Command{outageCommand("/a", Enabled)}, []Command{outageCommand("/a", Stopped)}, []string{"- outage of /a", "+ outage of /a"}},
	} {
		plan := mustAccept(t, base, c.now...).PlanRestore(mustAccept(t, base, c.backup...), func(JVMRoute) bool { return false })
		if !slices.Equal(plan.Changes, c.want) || plan.Skipped != nil {
			t.Errorf("%s: got %q and skipped %q, want %q", name, plan.Changes, plan.Skipped, c.want)
		}
	}
}

func TestRestoreReportsARolloutThatHasMovedOn(t *testing.T) {
	backup := mustAccept(t, deployment(t, MinSchema, "blue1", "green1"), startCommand("green"))
	for now, want := range map[*State][]string{
		act(t, backup, RolloutPause):   nil,
		act(t, backup, RolloutPromote): {"rollout of /shop: the current rollout stays running at 5% to green"},
		mustAccept(t, act(t, backup, RolloutRollBack), append(deployCommands("green1"), startCommand("green"))...): {"rollout of /shop: the current rollout stays running at 0% to green"},
	} {
		if got := now.PlanRestore(backup, func(JVMRoute) bool { return true }).Skipped; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestHoldsCountsHeldWorkersAndApplicationsButNoWeights(t *testing.T) {
	s := mustAccept(t, deployment(t, 5, "w1", "w2", "w3"), Command{Op: OpDrain, Route: "w1"}, Command{Op: OpHold, Route: "w2", Context: "/shop"},
		Command{Op: OpWeight, Route: "w3", Load: 5}, Command{Op: OpHold, Context: "/other"})
	if got := s.Holds(); got != 3 {
		t.Errorf("got %d", got)
	}
}
