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

// SetInitialHosts lists host names that the state remembers, in addition to those in use, if the
// OpSchema c introduces remembered host names.
//
// The names are not a payload, because the entry has the previous schema version. A binary that
// supports only that version must be able to decode the entry, so that it reports ErrSchema.
func (c *Command) SetInitialHosts(names []string) { c.Aliases = names }

// SiteNames returns the aliases of the outage that belong to a site, in the form of CanonicalHost.
func (o *Outage) SiteNames() []string { return guessSiteNames(o.Aliases, o.Worker, "", nil) }
