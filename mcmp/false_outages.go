package mcmp

import (
	"context"
	"crypto/rand"

	"github.com/quorate/quorate/fsm"
)

// The expiry of an application's last worker starts an outage, which ends when a worker enables or
// undeploys the application. A worker that was only cut off may have undeployed it in the meantime,
// and never repeats that. Only the replica that has kept the worker knows that it did not fail.

// endFalseOutages is called after the STATUS command c has succeeded. If this replica has kept the
// expired sender, it ends the outages of the applications that the sender has not registered again.
func (s *Server) endFalseOutages(ctx context.Context, c fsm.Command) error {
	s.overrides.mu.Lock()
	isKept := s.overrides.kept[c.Route] && !s.isDisplaced(c.Route)
	s.overrides.mu.Unlock()
	st := s.cfg.State()
	n := liveNode(st, c.Route)
	if !isKept || n == nil {
		return nil
	}
	for _, o := range st.Outages() {
		alias := st.DistinctAliases(o.Aliases, o.Worker)[0]
		if o.Worker != c.Route || n.Context(alias, o.Path) != nil {
			continue
		}
		forget := fsm.Command{Op: fsm.OpForget, Origin: fsm.FromSystem, Replica: s.cfg.Name, Context: o.Path, Alias: alias,
			Reason: "undeployed during a partition"}
		rand.Read(forget.ID[:])
		if err := s.commit(ctx, forget); err != nil {
			return err
		}
	}
	return nil
}
