package fsm

import (
	"bytes"
	"testing"
)

// wantLoss checks who holds /shop on a worker, and how its version has lost. "" means nobody, or not at all.
func wantLoss(t *testing.T, s *State, w JVMRoute, by, reason string) {
	t.Helper()
	got := ""
	for _, h := range s.losingHolds(w) {
		got += h.Hold.Reason
	}
	if h := s.Node(w).Context("", "/shop").Hold; h.By != by || got != reason {
		t.Errorf("%s: held by %q with the loss %q, want %q and %q", w, h.By, got, by, reason)
	}
}

func TestOperatorsHoldRecordsALossFromSchema8(t *testing.T) {
	for schema, reason := range map[uint16]string{7: "", 8: RolledBack} {
		for _, op := range []Op{OpDrain, OpHold} {
			for _, holdsOnFailure := range []bool{false, true} {
				start := startOnWorkers("green1")
				start.Rollout.Plan.HoldOnFailure = holdsOnFailure
				s := mustAccept(t, deployment(t, schema, "blue1", "blue2", "green1"), start, onShop(op, "green1"), onShop(op, "blue2"))
				s = act(t, s, RolloutRollBack, RolloutFinish)
				wantLoss(t, s, "blue2", "ops", "")

				var snapshot bytes.Buffer
				if err := s.WriteSnapshot(&snapshot); err != nil {
					t.Fatal(err)
				}
				read, err := ReadSnapshot(&snapshot)
				if err != nil {
					t.Fatal(err)
				}
				for _, s := range []*State{s, read, restoreFrom(t, raisedState(t, schema), s), mustAccept(t, s, onShop(OpHold, "green1"))} {
					wantLoss(t, s, "green1", "ops", reason)
					wantLoss(t, mustAccept(t, s, onShop(OpRelease, "green1")), "green1", "", "")
					next := mustAccept(t, s, startOnWorkers("green1"))
					wantLoss(t, next, "green1", "ops", reason)
					wantLoss(t, mustAccept(t, next, enableCommand("green1", "/shop", "localhost")), "green1", "ops", "")
				}
			}
		}
	}
}

func TestOperatorsHoldKeepsTheLossOfADissolvedDomainFromSchema8(t *testing.T) {
	for schema, reason := range map[uint16]string{7: "", 8: replaced} {
		s := release(t, mustAccept(t, deployment(t, schema, "blue1", "blue2"), onShop(OpDrain, "blue1")), "green1")
		wantLoss(t, mustAccept(t, s, onShop(OpRelease, "blue2")), "blue1", "ops", reason)
	}
}

func TestRestoreKeepsTheHiddenLossOfALaterRollout(t *testing.T) {
	plain := deployment(t, 8, "blue1", "green1")
	held := mustAccept(t, plain, onShop(OpDrain, "green1"))
	lost := act(t, mustAccept(t, held, startOnWorkers("green1")), RolloutRollBack, RolloutFinish)
	wantLoss(t, restoreFrom(t, lost, plain), "green1", rolloutAuthor, RolledBack)
	wantLoss(t, restoreFrom(t, lost, held), "green1", "ops", RolledBack)

	redeployed := mustAccept(t, mustAccept(t, lost, startOnWorkers("green1")), deployCommands("green1")...)
	wantLoss(t, restoreFrom(t, redeployed, lost), "green1", "ops", "")
}

// losingHolds returns the drains and holds that keep versions that have lost a rollout out of service on a
// worker, sorted by path. Unlike EffectiveIntent, it includes those that an operator's own hold hides.
func (s *State) losingHolds(route JVMRoute) []ContextHold {
	i := s.copyIntent(route)
	i.Contexts = i.rolloutHolds()
	return s.withDerivedHolds(i).Contexts
}
