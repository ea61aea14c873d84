package raftnode

import (
	"context"
	"encoding/json"
	"errors"
)

// Floating IP addresses fail over within a fraction of a second, so their status is exchanged
// separately from the reports. The methods in this file do not read the disk.

// ExchangeFloating sends a floating IP status to a peer, and decodes the peer's status into
// response.
func (r *Replica) ExchangeFloating(ctx context.Context, id string, status, response any) error {
	return r.callPeer(ctx, id, "/v1/floating", status, response)
}

func (r *Replica) handleFloating(caller string, status json.RawMessage) (any, error) {
	if r.cfg.Floating == nil {
		return nil, errors.ErrUnsupported
	}
	return r.cfg.Floating(caller, status)
}

// OtherMembers returns the IDs of the other members of the cluster.
func (r *Replica) OtherMembers() (ids []string) {
	for _, s := range r.servers() {
		if string(s.ID) != r.id {
			ids = append(ids, string(s.ID))
		}
	}
	return ids
}

// HasLeader reports whether this replica knows a leader.
func (r *Replica) HasLeader() bool { return r.leader.currentView().id != "" }
