package route

// preferredCandidate returns the context of the preferred worker n. It returns nil if the request
// has a session route or n cannot accept the request.
func (e *election) preferred(n *Node) *candidate {
	if e.session.route != "" || n.class() > standby {
		return nil
	}
	c := e.of(n)
	if c == nil || c.status != enabled || e.avoids(c) {
		return nil
	}
	return c
}
