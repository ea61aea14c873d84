package fsm

// This file has an effect only up to schema version 7.
//
// Before balancersSchema, a rollout can overwrite or delete the records of another balancer, or take them for its
// own. Apply must keep doing so. The proposer therefore compares its result with the right one.

// previewBalancers returns the state that c produces, and the one that it would produce with separate balancers.
func (s *State) previewBalancers(c Command) (actual, wanted *State) {
	separate := *s
	separate.previewsBalancers = s.Schema() >= versionsSchema
	actual, _ = Preview(s, c)
	wanted, _ = Preview(&separate, c)
	return actual, wanted
}

// BalancerConflict returns why an OpRollout would not have its effect, or would affect another balancer, until
// the upgrade is finalized. It returns "" if c is safe, and for a rollback, which HoldsAfterRollback completes.
func (s *State) BalancerConflict(c Command) string {
	if s.separatesBalancers() || c.rolloutAction() == RolloutRollBack {
		return ""
	}
	if actual, wanted := s.previewBalancers(c); actual.Hash() == wanted.Hash() {
		return ""
	}
	return "another balancer has a rollout or a losing version of " + string(c.Rollout.Path) + ", and keeping them apart is new: " + finalizeAdvice
}

// HoldsAfterRollback returns the commands that must follow the OpRollout c until the upgrade is finalized. They
// drain or hold by name the losing versions that a rollback would omit or release because of another balancer.
// The caller must not change their Origin, By and Reason.
func (s *State) HoldsAfterRollback(c Command) (commands []Command) {
	if s.separatesBalancers() || c.rolloutAction() != RolloutRollBack {
		return nil
	}
	actual, wanted := s.previewBalancers(c)
	for _, want := range wanted.EffectiveIntents() {
		got := actual.EffectiveIntent(want.Route)
		for _, h := range want.Contexts {
			if _, exists := got.find(h.Alias, h.Path); !exists {
				hold := h.Hold.toCommand(Command{Route: want.Route, Alias: h.Alias, Context: h.Path})
				hold.Origin = FromOperator
				hold.markRestoring() // only a restore can make a rollout the owner of a hold
				commands = append(commands, hold)
			}
		}
	}
	return commands
}
