package server

// sentPurges identifies the first state with a given number of purges that the predecessor was sent.
type sentPurges struct {
	count uint64
	index uint64
}

// obeyedPurges returns the number of purges that every request to this replica obeys. During a
// restart in place, that includes the requests that the predecessor serves from its own cache.
func (s *Server) obeyedPurges() uint64 {
	count := s.proxy.Table().State().Purges().Count
	if s.takeover.isSharing() {
		return min(count, s.takeover.confirmedPurges())
	}
	return count
}

// notePurges records the number of purges in a state for the predecessor. t.mu must be held.
func (t *takeover) notePurges(count, index uint64) {
	last := t.purges.Load()
	if last == nil || last.count != count {
		t.purges.Store(&sentPurges{count, index})
	}
}

// confirmedPurges returns a lower bound of the number of purges in the predecessor's routing table.
func (t *takeover) confirmedPurges() uint64 {
	last := t.purges.Load()
	if last == nil || t.routes.Load() < last.index {
		return 0
	}
	return last.count
}
