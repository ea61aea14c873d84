package mcmp

import (
	"context"
	"slices"

	"github.com/quorate/quorate/fsm"
)

// The expiry of an application's last worker starts an outage, which ends when a worker enables or
// undeploys the application. A worker that was only cut off may have undeployed it in the meantime,
// and never repeats that. Only the replica that has kept the worker knows that it did not fail.

// endFalseOutages ends the outages of the applications that a kept worker has not registered again.
func (s *Server) endFalseOutages(ctx context.Context, n *fsm.Node) error {
	st := s.cfg.State()
	for _, o := range st.Outages() {
		alias := identifyingAlias(st, o)
		if o.Worker != n.Route || n.Context(alias, o.Path) != nil {
			continue
		}
		forget := fsm.Command{Op: fsm.OpForget, Origin: fsm.FromSystem, Context: o.Path, Alias: alias,
			Reason: "undeployed during a partition"}
		if err := s.commitOwn(ctx, forget); err != nil {
			return err
		}
	}
	return nil
}

// identifyingAlias returns an alias of the outage, preferably one that other sites do not have.
func identifyingAlias(st *fsm.State, o *fsm.Outage) string {
	name := fsm.CanonicalHost(st.DistinctAliases(o.Aliases, o.Worker)[0])
	at := slices.IndexFunc(o.Aliases, func(alias string) bool { return fsm.CanonicalHost(alias) == name })
	return o.Aliases[max(at, 0)]
}
