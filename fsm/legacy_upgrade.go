package fsm

// Only the upgrade from an earlier schema version reaches this file: Raised from version 1, which includes its
// backups, and the rest from version 7 or earlier.

// Raised returns a copy of s in which each limit that still has its schema version 1 default is
// replaced with the value from the argument. The leader calls Raised with the settings from its
// local configuration, and proposes the result together with the upgrade to version 2.
func (s *Settings) Raised(own *Settings) Settings {
	r := s.clone()
	if r.MaxAliases == schema1MaxAliases {
		r.MaxAliases = own.MaxAliases
	}
	if r.MaxContexts == schema1MaxContexts {
		r.MaxContexts = own.MaxContexts
	}
	return r
}

// convertWorkerHolds lets the release of a zone end the operators' holds from earlier schema versions, as it
// did in those versions. Any of them can have been set for a zone.
func (t applier) convertWorkerHolds() {
	for _, old := range t.Intents() {
		i := t.copyIntent(old.Route)
		if i.Hold.Mode != HoldNone {
			i.Hold.owner = ownerZone
		}
		for k := range i.Contexts {
			if h := &i.Contexts[k].Hold; !h.IsByRollout() {
				h.owner = ownerZone
			}
		}
		t.storeIntent(i, t.registeredNode(i.Route))
	}
}

// convertRolls records the balancer of each rolling deployment.
func (t applier) convertRolls() {
	for _, old := range t.rolls {
		r := *old
		t.fillBalancer(&r)
		t.dropRoll(old)
		t.putRoll(&r)
	}
}

// initialHosts returns the host names that the state remembers, in addition to those in use, if the
// OpSchema c introduces remembered host names.
func (c *Command) initialHosts() []string { return c.Aliases }
