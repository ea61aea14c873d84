package admin

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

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

func (s *Server) listFloatingIPs(*call, *endpoint.None) (FloatingIPs, error) {
	return FloatingIPs{append([]FloatingIP{}, s.cfg.Status().FloatingIPs...)}, nil
}

// MoveRequest is the request to move a floating IP address.
type MoveRequest struct {
	Address string `path:"address" json:"-"` // the floating IP address
	To      string `query:"to" json:"-"`     // the new holder; the default is the standby replica with the fewest addresses
	Reason  string `json:"reason,omitempty"`
}

func (q *MoveRequest) validate() error { return checkReason(q.Reason) }

func (s *Server) moveFloatingIP(c *call, q *MoveRequest) (FloatingIPMove, error) {
	status := s.cfg.Status()
	move, refusal := planMove(&status, q.Address, q.To)
	if refusal != nil {
		return move, notChanged(refusal)
	}
	index, err := c.propose(q.Reason, fsm.FloatingIP{Address: move.Address}.AssignCommand(move.To))
	move.Index = index
	return move, err
}

// planMove checks that an address can move to the named replica. Without a name, it chooses the
// standby replica with the fewest addresses.
func planMove(s *Status, address, to string) (FloatingIPMove, *Refused) {
	const hint = "Run `quorate floating-ips` to see the addresses and the replicas that can take them"
	if ip, err := netip.ParseAddr(address); err == nil {
		address = ip.Unmap().String()
	}
	i := slices.IndexFunc(s.FloatingIPs, func(f FloatingIP) bool { return f.Address == address })
	if i < 0 {
		return FloatingIPMove{}, &Refused{Detail: address + " is not in shared.floating_ips", Hint: hint, Unknown: true}
	}
	f, load := s.FloatingIPs[i], map[string]int{}
	for _, other := range s.FloatingIPs {
		load[other.Holder]++
	}
	move := FloatingIPMove{Address: address, From: f.Holder, To: to}
	standby := f.Standby()
	switch {
	case to == "" && len(standby) == 0:
		return move, &Refused{Detail: "no other replica can take " + address, Hint: hint}
	case to == "":
		move.To = slices.MinFunc(standby, func(a, b string) int { return load[a] - load[b] })
		return move, nil
	case to == f.Holder || slices.Contains(standby, to):
		return move, nil
	}
	why := "it is unreachable"
	if j := slices.IndexFunc(f.Replicas, func(r FloatingIPReplica) bool { return r.Name == to }); j >= 0 {
		if why = f.Replicas[j].Problem; why == "" {
			why = "it is not ready"
		}
	} else if !slices.ContainsFunc(s.Replicas, func(r Replica) bool { return r.Name == to }) {
		var names []string
		for _, r := range s.Replicas {
			names = append(names, r.Name)
		}
		return move, &Refused{Detail: "no replica is named " + to, Hint: "The replicas are " + strings.Join(names, ", "), Unknown: true}
	}
	return move, &Refused{Detail: to + " cannot take " + address + ": " + why, Hint: hint}
}
