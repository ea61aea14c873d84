package route

// admitsOnlyAlias reports whether the given name is the only alias of every virtual host of g that
// the filter admits. A hold on that alias then covers the request, whatever its Host header.
func (s *contextFilter) admitsOnlyAlias(g *pathGroup, name string) bool {
	for i := range g.hostGroups {
		if p := &g.hostGroups[i]; s.admits(p) && (len(p.aliases.names) != 1 || p.aliases.names[0] != name) {
			return false
		}
	}
	return true
}
