package control

import (
	"context"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/raftnode"
)

// RemoveReplica removes a replica, which the request names by its name or ID.
func (c *Call) RemoveReplica(q *api.RemoveReplicaRequest) (api.Removed, error) {
	ctx, cancel := context.WithTimeout(c.request, 8*time.Second) // long enough for the leader to transfer leadership before it is removed
	defer cancel()
	left, err := c.Raft.Remove(raftnode.AskedBy(ctx, c.by.Source), q.Replica)
	if err != nil {
		return api.Removed{}, notChanged(convertRefusal(err)).In("replica")
	}
	c.Log.Info("replica removed as asked", "name", left.Name, "id", left.ID, "by", c.by.Source, "reason", q.Reason)
	return api.Removed{ID: left.ID, Name: left.Name, Voters: left.Voters, WantedVoters: left.Wanted, FailureTolerance: left.Tolerance}, nil
}

// TransferLeadership makes the named replica the leader, or any other voter.
func (c *Call) TransferLeadership(q *api.TransferRequest) (api.TransferResult, error) {
	ctx, cancel := context.WithTimeout(c.request, 5*time.Second)
	defer cancel()
	leader, err := c.Raft.Transfer(ctx, q.To)
	if err != nil {
		return api.TransferResult{}, notChanged(convertRefusal(err)).In("replica")
	}
	if leader.Took > 0 { // it is 0 if the replica already was the leader
		c.lastTransfer.Store(&raftnode.Moved{Leader: leader.Name, Term: leader.Term, By: c.by.Source, Reason: q.Reason})
	}
	c.Log.Info("leadership moved as asked", "leader", leader.Name, "term", leader.Term, "by", c.by.Source, "reason", q.Reason)
	return api.TransferResult{ID: leader.ID, Name: leader.Name, Term: leader.Term, Took: leader.Took.Seconds()}, nil
}

// LastTransfer returns the last transfer of the leadership that was requested through this replica, or nil.
func (c *Control) LastTransfer() *raftnode.Moved { return c.lastTransfer.Load() }

// InitCluster forms a cluster from the replicas that are present.
func (c *Call) InitCluster(*endpoint.None) (api.Formed, error) {
	cluster, err := c.Raft.Init(c.request)
	if err != nil {
		return api.Formed{}, &endpoint.Error{Code: endpoint.Refused, Summary: "not formed", Detail: err.Error()}
	}
	return api.Formed{Cluster: cluster}, nil
}
