package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// visitRandomStates applies random deployments in one schema version, and visits the state after each command.
func visitRandomStates(t *testing.T, schema uint16, seeds uint64, visit func(where string, s *fsm.State)) {
	for seed := range seeds {
		g := &commandGenerator{random: rand.NewPCG(1, seed), maxSchema: schema}
		g.state, _ = fsm.Preview(fsm.New(), fsm.Command{Op: fsm.OpSchema, Version: schema})
		commands := newDeploymentGenerator(g, planRestore)
		for i := range int64(commandsPerRun) {
			c := commands.next()
			if c.Op == fsm.OpRelease && c.Origin == fsm.FromWorker {
				continue // no worker sends this, and it would leave the record of a static worker outdated
			}
			next, _, err := fsm.Apply(g.state, fsm.Entry{Schema: schema, Time: 1_000_000 + 500*i, Commands: []fsm.Command{c}})
			if err == nil { // the generator also produces unknown operations
				g.state = next
				visit(fmt.Sprintf("seed %d, command %d (%s)", seed, i, c.Op), next)
			}
			if t.Failed() {
				return
			}
		}
	}
}

// statusOf returns the effective status of a context. A rollout that has been rolled back counts even if
// another one covers the context too.
func statusOf(s *fsm.State, n *fsm.Node, v *fsm.VHost, c *fsm.Context) fsm.Effective {
	isRolledBack := slices.ContainsFunc(s.RolloutsAt(c.Path), func(r *fsm.Rollout) bool {
		return r.State == fsm.RolloutRolledBack && r.Covers(n.Config.Balancer, v.Aliases) && r.VersionOf(n) == fsm.NewVersion
	})
	if isRolledBack || s.Withholds(n, v.Aliases, c.Path) {
		return max(n.Effective(c), fsm.EffDisabled)
	}
	return n.Effective(c)
}

func TestFinalizationGivesNewSessionsToTheSameWorkers(t *testing.T) {
	t.Parallel()
	losers := 0
	visitRandomStates(t, 9, 100, func(where string, before *fsm.State) {
		after, _ := fsm.Preview(before, fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
		for _, old := range before.Nodes() {
			n := after.Node(old.Route)
			for i, v := range n.VHosts {
				if !slices.Equal(v.Aliases, old.VHosts[i].Aliases) {
					continue // it has lost a kept host name, and is now another application
				}
				for k, c := range v.Contexts {
					was, is := statusOf(before, old, &old.VHosts[i], &old.VHosts[i].Contexts[k]), statusOf(after, n, &v, &c)
					// Of a drain and a hold that both followed from rollouts, the hold now applies.
					isStricter := was == fsm.EffDisabled && c.NotLive == fsm.HoldAll
					if (was != is && !isStricter) || c.Hold.IsByRollout() {
						t.Errorf("%s: %v%s on %s was %s, and is %s with %+v", where, v.Aliases, c.Path, n.Route, was, is, c)
					}
					if c.NotLive != fsm.HoldNone {
						losers++
					}
				}
			}
		}
	})
	if t.Logf("%d contexts were not live", losers); losers < 1000 {
		t.Error("too few")
	}
}

func TestEveryContextFollowsItsLiveVersion(t *testing.T) {
	t.Parallel()
	losers := 0
	visitRandomStates(t, fsm.SchemaVersion, 100, func(where string, s *fsm.State) {
		for _, n := range s.Nodes() {
			for _, v := range n.VHosts {
				for _, c := range v.Contexts {
					isExcluded := s.LiveVersionExcluding(n, v.Aliases, c.Path) != nil
					if isExcluded != (c.NotLive != fsm.HoldNone) || c.Hold.IsByRollout() {
						t.Errorf("%s: %v%s on %s is %+v; excluded: %t", where, v.Aliases, c.Path, n.Route, c, isExcluded)
					}
					if isExcluded {
						losers++
					}
				}
			}
		}
	})
	if t.Logf("%d contexts were not live", losers); losers < 1000 {
		t.Error("too few")
	}
}
