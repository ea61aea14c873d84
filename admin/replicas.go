package admin

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"github.com/quorate/quorate/internal/endpoint"
)

// Membership holds the callbacks that change the cluster's membership and leadership. The text of a
// *Refused error is sent to the client.
type Membership struct {
	Remove   func(ctx context.Context, replica string) (Removed, error)        // the replica argument is a name or an ID
	Transfer func(ctx context.Context, replica string) (TransferResult, error) // if the replica argument is empty, any voter can become the leader
}

// Removed is the response to DELETE /api/v1/replicas/{replica}. It identifies the removed replica
// and reports the remaining voters.
type Removed struct {
	ID               string `json:"id"`                // the ID of the removed replica
	Name             string `json:"name"`              // its name
	Voters           int    `json:"voters"`            // the number of voters after the removal
	WantedVoters     int    `json:"wanted_voters"`     // the number of voters that the cluster aims for
	FailureTolerance int    `json:"failure_tolerance"` // how many more voters can fail without loss of quorum
}

// TransferResult is the response to POST /api/v1/transfer. It identifies the new leader.
type TransferResult struct {
	ID   string  `json:"id"`   // the ID of the new leader
	Name string  `json:"name"` // its name
	Term uint64  `json:"term"` // its Raft term
	Took float64 `json:"took"` // the duration in seconds; 0 if the replica already was the leader
}

// RemoveReplicaRequest is the request to remove a replica.
type RemoveReplicaRequest struct {
	Replica string `path:"replica" json:"-"` // the name or ID of the replica
	Reason  string `json:"reason,omitempty"` // one line of text for the process log
}

func (q *RemoveReplicaRequest) validate() error { return checkReason(q.Reason) }

func (s *Server) removeReplica(c *call, q *RemoveReplicaRequest) (Removed, error) {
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

// TransferRequest is the request to transfer leadership.
type TransferRequest struct {
	To     string `query:"to" json:"-"`     // the name or ID of the new leader; by default, the cluster chooses it
	Reason string `json:"reason,omitempty"` // one line of text for the process log
}

func (q *TransferRequest) validate() error { return checkReason(q.Reason) }

func (s *Server) transferLeadership(c *call, q *TransferRequest) (TransferResult, error) {
	leader, err := s.cfg.Members.Transfer(withRequester(c, q.Reason), q.To)
	if err != nil {
		return leader, notChanged(err).In("replica")
	}
	s.cfg.Log.Info("leadership moved as asked", "leader", leader.Name, "term", leader.Term, "by", c.source(), "reason", q.Reason)
	return leader, nil
}

// Formed is the response to POST /api/v1/init.
type Formed struct {
	Cluster string `json:"cluster"` // the ID of the new cluster
}

func (s *Server) initCluster(c *call, _ *endpoint.None) (Formed, error) {
	cluster, err := s.cfg.Form(c.request.Context())
	return Formed{cluster}, localFailure("not formed", err)
}

// TrafficAddresses returns the addresses of the traffic listeners, with the replica's own host in place of a
// wildcard address.
func (r Replica) TrafficAddresses() []string {
	list := slices.Clone(r.Addresses.Traffic)
	own, _, err := net.SplitHostPort(r.Addresses.Cluster)
	for i, address := range list {
		if a, _ := netip.ParseAddrPort(address); err == nil && a.Addr().IsUnspecified() {
			list[i] = net.JoinHostPort(own, strconv.Itoa(int(a.Port())))
		}
	}
	return list
}

// ShownTrafficAddresses is like TrafficAddresses, but marks the TCP listeners as in tcp://10.0.0.11:1883.
func (r Replica) ShownTrafficAddresses() []string {
	list := r.TrafficAddresses()
	for i, address := range r.Addresses.Traffic {
		if r.Addresses.TCP[address] != "" {
			list[i] = "tcp://" + list[i]
		}
	}
	return list
}
