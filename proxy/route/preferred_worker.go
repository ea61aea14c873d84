package route

// preferredCandidate returns the context of the preferred worker n. It returns nil if the request
// has a session route or n cannot accept the request.
func (e *selection) preferredCandidate(n *Node) *candidate {
	if e.session.route != "" || n.class() > classStandby {
		return nil
	}
	c := e.candidateOf(n)
	if c == nil || c.status != enabled || e.isExcluded(c) || e.failsCheck(c) {
		return nil
	}
	return c
}
