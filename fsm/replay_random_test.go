package fsm_test

import (
	"math/rand/v2"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// A Replay computes no digests, so no operation may depend on one.
func TestReplayOfRandomDeploymentsMatchesApply(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		g := &commandGenerator{random: rand.NewPCG(0, seed), maxSchema: fsm.SchemaVersion}
		g.state, _ = fsm.Preview(fsm.New(), fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
		commands, replay := newDeploymentGenerator(g, planRestore), fsm.NewReplay(g.state)
		for i := range int64(commandsPerRun) {
			entry := fsm.Entry{Schema: fsm.SchemaVersion, Time: 1_000_000 + 500*i, Commands: []fsm.Command{commands.next()}}
			next, _, err := fsm.Apply(g.state, entry)
			if err != nil {
				continue // the generator also produces unknown operations
			}
			g.state = next
			if err := replay.Apply(entry); err != nil {
				t.Fatal(err)
			}
			replayed, err := replay.State()
			if err != nil || replayed.Hash() != next.Hash() {
				t.Fatalf("seed %d: the replay differs after command %d, %s: %v", seed, i, entry.Commands[0].Op, err)
			}
		}
	}
}
