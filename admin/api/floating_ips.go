package api

import "time"

// FloatingIPs is the response to GET /api/v1/floating-ips.
type FloatingIPs struct {
	FloatingIPs []FloatingIP `json:"floating_ips"` // one item for each address
}

// The values of FloatingIP.State.
const (
	FloatingIPActive     = "active"
	FloatingIPMoving     = "moving"
	FloatingIPUnassigned = "unassigned"
	FloatingIPConflict   = "conflict"
)

// FloatingIP describes one address of shared.floating_ips.
type FloatingIP struct {
	Address  string              `json:"address"`  // the address, in canonical form
	State    string              `json:"state"`    // `active`, `moving`, `unassigned` or `conflict`
	Holder   string              `json:"holder"`   // the replica that has the address; empty if no reachable replica has it
	Recorded string              `json:"recorded"` // the holder according to the Raft log
	Since    *time.Time          `json:"since"`    // when that holder was recorded
	Replicas []FloatingIPReplica `json:"replicas"` // the reachable replicas; empty for an earlier point in time
}

// FloatingIPReplica is one replica's status for a floating IP address.
type FloatingIPReplica struct {
	Name      string `json:"name"`               // the name of the replica
	Interface string `json:"interface"`          // its network interface for the address
	Holds     bool   `json:"holds"`              // the replica has the address
	Eligible  bool   `json:"eligible"`           // the replica can take the address
	Problem   string `json:"problem,omitempty"`  // why the address is unusable on its host
	Conflict  string `json:"conflict,omitempty"` // the MAC address of another host that uses the address

	IsConfiguredOnHost bool `json:"-"` // the problem is that the network configuration of the host has the address
}

// Standby returns the names of the replicas that can take over the address.
func (f FloatingIP) Standby() (names []string) {
	for _, r := range f.Replicas {
		if r.Eligible && !r.Holds {
			names = append(names, r.Name)
		}
	}
	return names
}

// FloatingIPMove is the response to POST /api/v1/floating-ips/{address}/move. The holder starts to
// hand the address over when it has applied the entry.
type FloatingIPMove struct {
	Address string `json:"address"` // the address, in canonical form
	From    string `json:"from"`    // the previous holder
	To      string `json:"to"`      // the new holder
	Index   uint64 `json:"index"`   // the log index of the change
}

// MoveRequest is the request to move a floating IP address.
type MoveRequest struct {
	Address string `path:"address" json:"-"` // the floating IP address
	To      string `query:"to" json:"-"`     // the new holder; the default is the standby replica with the fewest addresses
	Reason  string `json:"reason,omitempty"`
}

func (q *MoveRequest) Validate() error { return checkReason(q.Reason) }
