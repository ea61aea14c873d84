package fsm

// These functions have no purpose once a running cluster has at least AutomaticSchema. They remain
// only until their last callers in other packages are gone.

// BalancerConflict returns "", because the rollouts of different balancers do not affect each other.
func (s *State) BalancerConflict(Command) string { return "" }

// HoldsAfterRollback returns nil, because a rollback needs no further commands.
func (s *State) HoldsAfterRollback(Command) []Command { return nil }

// Toward returns the commands that restore a backup if no worker is running.
func (s *State) Toward(backup *State) []Command {
	return s.TowardBeside(backup, func(JVMRoute) bool { return false })
}

// TowardBeside returns the commands of PlanRestore.
func (s *State) TowardBeside(backup *State, lives func(JVMRoute) bool) []Command {
	return s.PlanRestore(backup, lives).Commands
}
