package fsm

import "slices"

// explicitSchema is the first schema version in which a worker serves the host names that it lists, and one
// that lists none serves the names that nobody has listed.
const explicitSchema = 10

// RoutesExplicitly reports whether the schema version of s has explicit routing, in which a request
// reaches only what was published for it.
func (s *State) RoutesExplicitly() bool { return s.Schema() >= explicitSchema }

// ListedNames returns the host names that the aliases of a virtual host list, in the form of CanonicalHost.
// It omits "*" and the aliases of a stock server: "localhost", "default-host", and "example.com" beside
// "default-host", as on JBoss AS 7. The result can contain duplicates.
//
// Apply depends on the result, so a change requires a new schema version.
func ListedNames(aliases []string) []string {
	names := mapSlice(aliases, CanonicalHost)
	hasDefaultHost := slices.Contains(names, "default-host")
	return slices.DeleteFunc(names, func(name string) bool {
		return namesNoSite(name) || (hasDefaultHost && name == "example.com")
	})
}
