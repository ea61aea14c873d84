package mcmp

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
)

// A worker compares its contexts with INFO only after an error. Until then it believes that the cluster has
// what INFO showed and what it has sent since, and it repeats none of that.

// A belief is what one instance of a worker takes its registration to be.
type belief struct {
	node     *fsm.Node // only the route and the configuration
	contexts []believedContext

	isAssumed   bool      // it is only a copy of this replica's state, which can lag, for a sender's first message
	unconfirmed bool      // it rests on a reply that no quorum has confirmed
	checked     int64     // the last doubt after which it has agreed with the log
	conn        uint64    // the number of the connection of the last message
	heard       time.Time // the time of that message
}

type believedContext struct {
	aliases []string
	path    fsm.Path
	status  fsm.Status

	isWithdrawn bool // the worker has disabled it, and has not enabled it since
}

// staysWithdrawn returns the value of isWithdrawn after the given operation.
func (x believedContext) staysWithdrawn(op fsm.Op) bool {
	return op == fsm.OpDisable || (op == fsm.OpStop && x.isWithdrawn)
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
	for _, v := range n.AsRegistered().VHosts {
		if len(v.Aliases) == 0 {
			continue // they have all moved to another virtual host
		}
		for _, c := range v.Contexts {
			list = append(list, believedContext{aliases: v.Aliases, path: c.Path, status: c.Status})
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
	if c.Whole {
		return b.afterWildcard(c.Op)
	}
	isNamed := func(x believedContext) bool { return x.isNamedBy(c) }
	var before believedContext
	if i := slices.IndexFunc(b.contexts, isNamed); i >= 0 {
		before = b.contexts[i]
	}
	b.contexts = slices.DeleteFunc(slices.Clone(b.contexts), isNamed)
	for _, x := range contextsOf(n) {
		if isNamed(x) {
			x.isWithdrawn = before.staysWithdrawn(c.Op)
			b.contexts = append(b.contexts, x)
		}
	}
	return b
}

func (x believedContext) isNamedBy(c fsm.Command) bool {
	return slices.Contains(c.Contexts, x.path) && slices.ContainsFunc(c.Aliases, x.hasAlias)
}

// repeatsWithdrawal reports whether c disables a context that the worker has already disabled and stopped, and
// that is stopped on n. WildFly does so when it suspends itself and then undeploys. It refuses all requests
// by then, so the context's sessions must not return to it.
func (b belief) repeatsWithdrawal(c fsm.Command, n *fsm.Node) bool {
	_, named := contextNamedBy(c, n)
	if c.Op != fsm.OpDisable || named == nil || named.Status != fsm.Stopped || mayRun(named) {
		return false
	}
	return slices.ContainsFunc(b.contexts, func(x believedContext) bool {
		return x.isNamedBy(c) && x.isWithdrawn && x.status == fsm.Stopped
	})
}

func (x believedContext) hasAlias(name string) bool {
	return slices.ContainsFunc(x.aliases, func(alias string) bool { return strings.EqualFold(alias, name) })
}

// afterWildcard returns the belief that follows a message about all contexts.
func (b belief) afterWildcard(op fsm.Op) belief {
	if op == fsm.OpRemove {
		b.contexts = nil
	}
	status := map[fsm.Op]fsm.Status{fsm.OpEnable: fsm.Enabled, fsm.OpDisable: fsm.Disabled, fsm.OpStop: fsm.Stopped}[op]
	b.contexts = slices.Clone(b.contexts)
	for i := range b.contexts {
		b.contexts[i].status = status
		b.contexts[i].isWithdrawn = b.contexts[i].staysWithdrawn(op)
	}
	return b
}

// agreesWith reports whether n has the configuration, aliases and contexts of the belief.
func (b belief) agreesWith(n *fsm.Node) bool {
	stored := contextsOf(n)
	differs := func(x believedContext) bool {
		c := n.AsRegistered().Context(x.aliases[0], x.path)
		return c == nil || c.Status != x.status
	}
	if b.node.Config != n.Config {
		return false
	}
	sameContexts := len(b.contexts) == len(stored) && !slices.ContainsFunc(b.contexts, differs)
	return sameContexts && maps.Equal(aliasesOf(b.contexts), aliasesOf(stored))
}

func aliasesOf(contexts []believedContext) map[string]bool {
	aliases := map[string]bool{}
	for i, c := range contexts {
		if i > 0 && slices.Equal(c.aliases, contexts[i-1].aliases) {
			continue
		}
		for _, alias := range c.aliases {
			aliases[fsm.Lower(alias)] = true
		}
	}
	return aliases
}
