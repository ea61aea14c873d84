package route

// admitsOnlyHeld reports whether the host name of h stands for every virtual host of g that the filter admits.
// The hold then covers the request, whatever its Host header.
func (t *Table) admitsOnlyHeld(s *contextFilter, g *pathGroup, h *heldApp) bool {
	for i := range g.hostGroups {
		p := &g.hostGroups[i]
		isOnlyAlias := len(p.aliases.names) == 1 && p.aliases.names[0] == h.hosts[0]
		if s.admits(p) && !isOnlyAlias && !h.listed.Includes(t.state, p.candidateAt(0).node.Record(), p.aliases.raw) {
			return false
		}
	}
	return true
}
