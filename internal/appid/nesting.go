package appid

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// Encloses reports whether the context path inner is below outer, so that browsers send it the cookies of outer.
func Encloses[P ~string](outer, inner P) bool {
	return outer != inner && (outer == "/" || strings.HasPrefix(string(inner), string(outer)+"/"))
}

// IsPartOfOthers reports whether, under some host name, the requests for a path go to an application above it. A
// drain or hold of the path under all host names would take these requests from that application.
func IsPartOfOthers(s *fsm.State, path fsm.Path) bool {
	const unlisted = "" // stands for the names that no worker lists
	namesOf := func(aliases []string) []string {
		if names := fsm.ListedNames(aliases); len(names) > 0 {
			return names
		}
		return []string{unlisted}
	}
	hasPath, allAliasesHavePath := map[string]bool{}, false
	for _, d := range presentOrRecentAt(s, path) {
		for _, name := range namesOf(d.Aliases) {
			hasPath[name] = true
		}
		servesAllAliases := d.hasAlias("*") || s.Settings().UseAlias == "false"
		allAliasesHavePath = allAliasesHavePath || (servesAllAliases && !s.AreSiteHosts(d.Aliases))
	}
	lacksPath := func(name string) bool { return !hasPath[name] }
	enclosesPath := func(c fsm.Context) bool { return Encloses(c.Path, path) }
	for _, n := range s.Nodes() {
		for _, v := range n.VHosts {
			if !slices.ContainsFunc(v.Contexts, enclosesPath) || (allAliasesHavePath && !s.AreSiteHosts(v.Aliases)) {
				continue
			}
			names := namesOf(v.Aliases)
			if slices.Contains(v.Aliases, "*") {
				names = append([]string{unlisted}, s.Hosts()...)
			}
			if slices.ContainsFunc(names, lacksPath) {
				return true
			}
		}
	}
	return false
}
