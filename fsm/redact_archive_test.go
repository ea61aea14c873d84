package fsm_test

import (
	"math/rand/v2"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// Only the archived command carries settings, so adopting them must change nothing else.
func TestArchivedFinalizationChangesOnlyTheMasks(t *testing.T) {
	apply := func(s *fsm.State, e fsm.Entry) *fsm.State {
		next, _, err := fsm.Apply(s, e)
		if err != nil {
			return s
		}
		return next
	}
	entry := func(s *fsm.State, c fsm.Command) fsm.Entry {
		return fsm.Entry{Schema: 7, Time: s.Time() + 500, Commands: []fsm.Command{c}}
	}
	for seed := range uint64(20) {
		g := &commandGenerator{random: rand.NewPCG(7, seed), maxSchema: 7}
		g.state, _ = fsm.Preview(fsm.New(), fsm.Command{Op: fsm.OpSchema, Version: 7})
		deployments := newDeploymentGenerator(g, func(_, _ *fsm.State) []fsm.Command { return nil })
		for round := range 20 {
			settings := *g.state.Settings()
			settings.Rules = []fsm.Rule{{Action: "redirect", Status: 302, To: "/?sig=hush"}}
			g.state = g.state.PreviewAll([]fsm.Command{{Op: fsm.OpSettings, Settings: &settings}})
			for range 20 {
				g.state = apply(g.state, entry(g.state, deployments.next()))
			}
			e := entry(g.state, fsm.Command{Op: fsm.OpSchema, Version: 8})
			replayed := apply(new(fsm.ArchiveRedactor).Redact(g.state, 7), e.Archived(g.state))
			if replayed.Schema() != 8 || replayed.Hash() != apply(g.state, e).Redacted().Hash() {
				t.Fatalf("seed %d, round %d: the replay differs", seed, round)
			}
		}
	}
}
