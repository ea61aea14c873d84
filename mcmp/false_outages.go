package mcmp

import (
	"context"

	"github.com/quorate/quorate/fsm"
)

// The expiry of an application's last worker starts an outage, which ends when a worker enables or
// undeploys the application. A worker that was only cut off may have undeployed it in the meantime,
// and never repeats that. Only the replica that has kept the worker knows that it did not fail.

// endFalseOutages ends the outages of the applications that a kept worker has not registered again.
func (s *Server) endFalseOutages(ctx context.Context, n *fsm.Node) error {
	st := s.cfg.State()
	for _, o := range st.Outages() {
		alias := st.DistinctAliases(o.Aliases, o.Worker)[0]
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
