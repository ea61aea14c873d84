package fsm

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

// stages returns a state in which the balancers prod and stage have /shop on a blue and a green worker each.
func stages(t *testing.T, schema uint16) *State {
	return deployInStage(t, raisedState(t, schema), "prod-blue", "prod-green", "stage-blue", "stage-green")
}

// deployInStage starts workers whose names begin with BALANCER-DOMAIN.
func deployInStage(t *testing.T, s *State, workers ...JVMRoute) *State {
	for _, w := range workers {
		commands, parts := deployCommands(w), strings.Split(string(w), "-")
		commands[0].Config.Balancer, commands[0].Config.Domain = parts[0], parts[1]
		s = mustAccept(t, s, commands...)
	}
	return s
}

func startIn(balancer string) Command {
	c := startCommand("green")
	c.Rollout.Balancer = balancer
	return c
}

func actionIn(s *State, balancer string, a RolloutAction) Command {
	at := slices.IndexFunc(s.rollouts, func(r *Rollout) bool { return r.Balancer == balancer })
	c := s.rollouts[at].Command(a, Figures{})
	c.Origin = FromOperator
	return c
}

func actIn(t *testing.T, s *State, balancer string, actions ...RolloutAction) *State {
	t.Helper()
	for _, a := range actions {
		s = mustAccept(t, s, actionIn(s, balancer, a))
	}
	return s
}

// winIn runs a successful rollout to green.
func winIn(t *testing.T, s *State, balancer string) *State {
	return actIn(t, mustAccept(t, s, startIn(balancer)), balancer, RolloutPromote, RolloutPromote, RolloutFinish)
}

// loseIn runs a rollout to green, or to the given workers, that is rolled back.
func loseIn(t *testing.T, s *State, balancer string, workers ...JVMRoute) *State {
	start := startIn(balancer)
	if workers != nil {
		start.Rollout.Domain, start.Rollout.NewWorkers = "", workers
	}
	return actIn(t, mustAccept(t, s, start), balancer, RolloutRollBack, RolloutFinish)
}

func throughSnapshot(t *testing.T, s *State) *State {
	t.Helper()
	s, err := ReadSnapshot(bytes.NewReader(snapshotBytes(t, s)))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func rollOn(run int64, worker JVMRoute) *Roll {
	return &Roll{Path: "/shop", Run: run, Workers: []RollWorker{{Route: worker, Host: "h", Port: 80}}}
}

func TestLosingVersionsBelongToTheirBalancerFromSchema8(t *testing.T) {
	for name, c := range map[string]struct {
		run      func(*State) *State
		in7, in8 []JVMRoute
	}{
		"both finish": {
			func(s *State) *State { return winIn(t, winIn(t, s, "stage"), "prod") },
			[]JVMRoute{"stage-blue"}, []JVMRoute{"prod-blue", "stage-blue"},
		},
		"a start after the other's rollback": {
			func(s *State) *State { return mustAccept(t, loseIn(t, s, "prod"), startIn("stage")) },
			nil, []JVMRoute{"prod-green"},
		},
		"a rollback beside a loser by name": {
			func(s *State) *State { return loseIn(t, loseIn(t, s, "prod", "prod-green"), "stage") },
			[]JVMRoute{"stage-green"}, []JVMRoute{"prod-green", "stage-green"},
		},
		"a finish while a loser by name is absent": {
			func(s *State) *State {
				return deployInStage(t, winIn(t, loseIn(t, s, "prod", "prod-red"), "stage"), "prod-red")
			},
			[]JVMRoute{"stage-blue"}, []JVMRoute{"prod-red", "stage-blue"},
		},
		"a loser by name leaves the domain that has lost in the other": {
			func(s *State) *State {
				move := deployCommands("prod-green")
				move[0].Config.Balancer, move[0].Config.Domain = "prod", "red"
				return mustAccept(t, loseIn(t, loseIn(t, s, "stage"), "prod", "prod-green"), move...)
			},
			[]JVMRoute{"stage-green"}, []JVMRoute{"prod-green", "stage-green"},
		},
	} {
		t.Log(name)
		wantDrained(t, c.run(stages(t, 7)), c.in7...)
		wantDrained(t, throughSnapshot(t, c.run(stages(t, 8))), c.in8...)
	}
}

func TestBalancersDeployAtTheSameTimeFromSchema8(t *testing.T) {
	named := rollOn(3, "prod-blue")
	named.Path, named.Balancer = "/api", "prod"
	for schema, want := range map[uint16]bool{7: false, 8: true} {
		s := mustAccept(t, stages(t, schema), startIn("stage"), rollOn(1, "stage-blue").StartCommand(0))
		for _, c := range []Command{startIn("prod"), rollOn(2, "prod-blue").StartCommand(0)} {
			if _, why := try(t, s, c); (why == "") != want {
				t.Errorf("schema %d: %s in another balancer: %q", schema, c.Op, why)
			}
		}
		for _, c := range []Command{startIn("stage"), rollOn(2, "stage-green").StartCommand(0)} {
			if _, why := try(t, s, c); why == "" {
				t.Errorf("schema %d: a second %s in one balancer is accepted", schema, c.Op)
			}
		}
		if why := s.NotYet(new(named.StartCommand(0))); (why == "") != want {
			t.Errorf("schema %d: a roll with a balancer: %q", schema, why)
		}
	}
}

func TestDeploymentsOfSchema7SurviveFinalization(t *testing.T) {
	s := mustAccept(t, winIn(t, stages(t, 7), "stage"), startIn("prod"), rollOn(1, "stage-green").StartCommand(0))
	s = actIn(t, s, "prod", RolloutPromote)
	s = mustAccept(t, throughSnapshot(t, s), Command{Op: OpSchema, Version: 8}, rollOn(2, "prod-green").StartCommand(0))
	s = deployInStage(t, throughSnapshot(t, s), "stage-blue-2")
	wantDrained(t, s, "stage-blue", "stage-blue-2")
	wantDrained(t, actIn(t, s, "prod", RolloutPromote, RolloutFinish), "prod-blue", "stage-blue", "stage-blue-2")

	earlier := rollOn(1, "stage-green") // its command names no balancer
	s = mustAccept(t, s, earlier.UpdateCommand(), earlier.EndCommand())
	if rolls := s.Rolls(); len(rolls) != 1 || rolls[0].Balancer != "prod" {
		t.Errorf("the remaining rolls are %v", rolls)
	}
}

func TestRestoreKeepsBalancersApart(t *testing.T) {
	backup := winIn(t, stages(t, 9), "prod")
	s := mustAccept(t, backup, onShop(OpRelease, "prod-blue"))
	s = restoreFrom(t, finalized(winIn(t, s, "stage")), backup)
	wantDrained(t, s, "prod-blue", "stage-blue")

	wantDrained(t, restoreFrom(t, raisedState(t, MinSchema), s), "prod-blue", "stage-blue")
}

func TestEndOfARollIsRepeatableBesideAnotherBalancer(t *testing.T) {
	first, resumed := rollOn(1, "prod-blue"), rollOn(2, "prod-blue")
	s := mustAccept(t, stages(t, 8), rollOn(3, "stage-blue").StartCommand(0), first.StartCommand(0), resumed.StartCommand(1), resumed.StartCommand(1))
	s = throughSnapshot(t, s)
	if _, why := try(t, s, first.EndCommand()); why == "" {
		t.Error("the end of a run that has been taken over is accepted")
	}
	s = mustAccept(t, s, resumed.EndCommand(), resumed.EndCommand())
	if rolls := s.Rolls(); len(rolls) != 1 || rolls[0].Balancer != "stage" {
		t.Errorf("the remaining rolls are %v", rolls)
	}
}

func TestLoserOfABalancerWithoutWorkersStaysDrainedFromSchema8(t *testing.T) {
	for schema, want := range map[uint16][]JVMRoute{7: {"stage-blue"}, 8: {"prod-green", "prod-red", "stage-blue"}} {
		s := loseIn(t, stages(t, schema), "prod", "prod-green", "prod-red")
		s = throughSnapshot(t, depart(t, s, "prod-blue", "prod-green", "stage-blue", "stage-green"))
		states := []*State{s}
		if schema >= balancersSchema {
			states = append(states, restoreFrom(t, New(), s))
		}
		for _, s := range states {
			s = deployInStage(t, s, "stage-blue", "stage-green")
			wantDrained(t, deployInStage(t, winIn(t, s, "stage"), "prod-green", "prod-red"), want...)
		}

		// A rollout in their own balancer makes the names free.
		s = winIn(t, deployInStage(t, s, "prod-blue", "prod-green-2"), "prod")
		wantDrained(t, deployInStage(t, s, "prod-green", "prod-red"), "prod-blue")
	}
}
