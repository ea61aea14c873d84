package control

import (
	"context"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
)

// Membership holds the callbacks that change the cluster's membership and leadership. The text of a
// *Refused error is sent to the client.
type Membership struct {
	Remove   func(ctx context.Context, replica string) (api.Removed, error)        // the replica argument is a name or an ID
	Transfer func(ctx context.Context, replica string) (api.TransferResult, error) // if the replica argument is empty, any voter can become the leader
}

func (s *Server) removeReplica(c *call, q *api.RemoveReplicaRequest) (api.Removed, error) {
	left, err := s.cfg.Members.Remove(withRequester(c, q.Reason), q.Replica)
	if err != nil {
		return left, notChanged(err).In("replica")
	}
	s.cfg.Log.Info("replica removed as asked", "name", left.Name, "id", left.ID, "by", c.source(), "reason", q.Reason)
	return left, nil
}

// withRequester returns the context for a Membership callback; see Asked.
func withRequester(c *call, reason string) context.Context {
	return context.WithValue(c.request.Context(), requesterKey{}, requester{c.source(), reason})
}

type (
	requesterKey struct{}
	requester    struct{ by, reason string }
)

// Asked returns the requester (such as "cli:ops") and the reason from the context that is passed to
// a Membership callback.
func Asked(ctx context.Context) (by, reason string) {
	a, _ := ctx.Value(requesterKey{}).(requester)
	return a.by, a.reason
}

func (s *Server) transferLeadership(c *call, q *api.TransferRequest) (api.TransferResult, error) {
	leader, err := s.cfg.Members.Transfer(withRequester(c, q.Reason), q.To)
	if err != nil {
		return leader, notChanged(err).In("replica")
	}
	s.cfg.Log.Info("leadership moved as asked", "leader", leader.Name, "term", leader.Term, "by", c.source(), "reason", q.Reason)
	return leader, nil
}

func (s *Server) initCluster(c *call, _ *endpoint.None) (api.Formed, error) {
	cluster, err := s.cfg.Form(c.request.Context())
	return api.Formed{Cluster: cluster}, localFailure("not formed", err)
}
