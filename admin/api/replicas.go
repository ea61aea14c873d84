package api

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
)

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

func (q *RemoveReplicaRequest) Validate() error { return checkReason(q.Reason) }

// TransferRequest is the request to transfer leadership.
type TransferRequest struct {
	To     string `query:"to" json:"-"`     // the name or ID of the new leader; by default, the cluster chooses it
	Reason string `json:"reason,omitempty"` // one line of text for the process log
}

func (q *TransferRequest) Validate() error { return checkReason(q.Reason) }

// Formed is the response to POST /api/v1/init.
type Formed struct {
	Cluster string `json:"cluster"` // the ID of the new cluster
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

// Finalized is the response to POST /api/v1/upgrade/finalize.
type Finalized struct {
	From  uint16 `json:"from"`  // the previous version of the log schema
	To    uint16 `json:"to"`    // the new version, which is the same if there was nothing to finalize
	Index uint64 `json:"index"` // the log index of the change; 0 if nothing was changed

	ServeWithoutSite bool `json:"serve_without_site,omitempty"` // the finalization stores this [setting](sites.md#workers-without-a-site), because workers need it
}

// FinalizeRequest is the request to finalize an upgrade.
type FinalizeRequest struct {
	DryRun bool `query:"dry_run" json:"-"`
	Force  bool `query:"force" json:"-"` // has no effect, because this finalization changes no routing
}
