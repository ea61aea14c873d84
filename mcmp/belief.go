package mcmp

import (
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
)

// A worker compares its contexts with INFO only after an error. Until then it believes that the cluster has
// what INFO showed and what it has sent since, and it repeats none of that.

// A belief is what one instance of a worker takes its registration to be.
type belief struct {
	node     *fsm.Node // only the route and the configuration
	contexts []believedContext

	unconfirmed bool      // it rests on a reply that no quorum has confirmed
	checked     int64     // the last doubt after which it has agreed with the log
	conn        uint64    // the number of the connection of the last message
	heard       time.Time // the time of that message
}

type believedContext struct {
	aliases []string
	path    fsm.Path
	status  fsm.Status
}

// believe returns the belief of a worker that knows the registration n.
func believe(n *fsm.Node) belief {
	return belief{node: &fsm.Node{Route: n.Route, Config: n.Config}, contexts: contextsOf(n)}
}

// contextsOf returns the contexts of n, which can be nil.
func contextsOf(n *fsm.Node) (list []believedContext) {
	if n == nil {
		return nil
	}
	for _, v := range n.VHosts {
		for _, c := range v.Contexts {
			list = append(list, believedContext{v.Aliases, c.Path, c.Status})
		}
	}
	return list
}

// after returns the belief that follows the reply to c. It takes the contexts that c names from n, the
// resulting registration or nil, so that those beyond a limit are omitted.
func (b belief) after(c fsm.Command, n *fsm.Node) belief {
	if c.Op == fsm.OpConfig && n != nil {
		b.node = believe(n).node
	}
	isNamed := func(x believedContext) bool { return c.Whole || slices.Contains(c.Contexts, x.path) }
	b.contexts = slices.DeleteFunc(slices.Clone(b.contexts), isNamed)
	for _, x := range contextsOf(n) {
		if isNamed(x) {
			b.contexts = append(b.contexts, x)
		}
	}
	return b
}

// agreesWith reports whether n has the configuration, aliases and contexts of the belief.
func (b belief) agreesWith(n *fsm.Node) bool {
	return b.node.Config == n.Config && slices.Equal(describeContexts(b.contexts), describeContexts(contextsOf(n)))
}

// describeContexts lists the aliases and contexts regardless of their order.
func describeContexts(contexts []believedContext) []string {
	var aliases, paths []string
	for i, c := range contexts {
		paths = append(paths, string(c.path)+" "+c.status.String())
		if i > 0 && slices.Equal(c.aliases, contexts[i-1].aliases) {
			continue
		}
		for _, alias := range c.aliases {
			aliases = append(aliases, fsm.Lower(alias))
		}
	}
	slices.Sort(aliases)
	slices.Sort(paths)
	return append(slices.Compact(aliases), paths...)
}
