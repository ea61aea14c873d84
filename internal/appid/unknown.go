package appid

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

// On lists the identities of the applications on a worker.
func On(s *fsm.State, n *fsm.Node) (list []ID) {
	for _, v := range n.VHosts {
		host := MainHost(s, v.Aliases, n.Route, n.Config.Host)
		for _, c := range v.Contexts {
			list = append(list, ID{host, c.Path})
		}
	}
	return list
}

// DescribeUnknown returns the message for a selector that matches none of the known applications.
func DescribeUnknown(id ID, known []ID) string {
	if len(known) == 0 {
		return fmt.Sprintf("no worker has %q; no application is deployed", id)
	}
	return fmt.Sprintf("no worker has %q; known names: %s", id, Suggest(id, known))
}

// Suggest lists the known applications for an error about a selector, with host names if it has one. If
// there are too many, it lists those that resemble the selector most.
func Suggest(id ID, known []ID) string {
	const limit = 10
	names := make([]string, len(known))
	for i, k := range known {
		if id.Host == "" {
			k.Host = ""
		}
		names[i] = k.String()
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if text := id.String(); len(names) > limit {
		slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(commonEnds(b, text), commonEnds(a, text)) })
	}
	return textfmt.Some(names, limit)
}

// commonEnds returns the total length of the common prefix and the common suffix of two strings.
func commonEnds(a, b string) int {
	n, prefix, suffix := min(len(a), len(b)), 0, 0
	for prefix < n && a[prefix] == b[prefix] {
		prefix++
	}
	for prefix+suffix < n && a[len(a)-1-suffix] == b[len(b)-1-suffix] {
		suffix++
	}
	return prefix + suffix
}
