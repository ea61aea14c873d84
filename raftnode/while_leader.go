package raftnode

import "context"

// WhileLeader calls f if this replica is the leader, with a context that is canceled when the
// leader changes. On any other replica, it returns nil.
func (r *Replica) WhileLeader(ctx context.Context, f func(context.Context) error) error {
	if view := r.leader.currentView(); view.id == r.id {
		return view.runWhileCurrent(ctx, f)
	}
	return nil
}
