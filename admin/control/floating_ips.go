package control

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

func (c *Call) ListFloatingIPs(*endpoint.None) (api.FloatingIPs, error) {
	return api.FloatingIPs{FloatingIPs: append([]api.FloatingIP{}, c.Observer.Status().FloatingIPs...)}, nil
}

func (c *Call) MoveFloatingIP(q *api.MoveRequest) (api.FloatingIPMove, error) {
	status := c.Observer.Status()
	move, refusal := planMove(&status, q.Address, q.To)
	if refusal != nil {
		return move, notChanged(refusal)
	}
	index, err := c.Commit(q.Reason, fsm.FloatingIP{Address: move.Address}.AssignCommand(move.To))
	move.Index = index
	return move, err
}

// planMove checks that an address can move to the named replica. Without a name, it chooses the
// standby replica with the fewest addresses.
func planMove(s *api.Status, address, to string) (api.FloatingIPMove, *api.Refused) {
	const hint = "Run `quorate floating-ips` to see the addresses and the replicas that can take them"
	if ip, err := netip.ParseAddr(address); err == nil {
		address = ip.Unmap().String()
	}
	i := slices.IndexFunc(s.FloatingIPs, func(f api.FloatingIP) bool { return f.Address == address })
	if i < 0 {
		return api.FloatingIPMove{}, &api.Refused{Detail: address + " is not in shared.floating_ips", Hint: hint, Unknown: true}
	}
	f, load := s.FloatingIPs[i], map[string]int{}
	for _, other := range s.FloatingIPs {
		load[other.Holder]++
	}
	move := api.FloatingIPMove{Address: address, From: f.Holder, To: to}
	standby := f.Standby()
	switch {
	case to == "" && len(standby) == 0:
		return move, &api.Refused{Detail: "no other replica can take " + address, Hint: hint}
	case to == "":
		move.To = slices.MinFunc(standby, func(a, b string) int { return load[a] - load[b] })
		return move, nil
	case to == f.Holder || slices.Contains(standby, to):
		return move, nil
	}
	why := "it is unreachable"
	if j := slices.IndexFunc(f.Replicas, func(r api.FloatingIPReplica) bool { return r.Name == to }); j >= 0 {
		if why = f.Replicas[j].Problem; why == "" {
			why = "it is not ready"
		}
	} else if !slices.ContainsFunc(s.Replicas, func(r api.Replica) bool { return r.Name == to }) {
		var names []string
		for _, r := range s.Replicas {
			names = append(names, r.Name)
		}
		return move, &api.Refused{Detail: "no replica is named " + to, Hint: "The replicas are " + strings.Join(names, ", "), Unknown: true}
	}
	return move, &api.Refused{Detail: to + " cannot take " + address + ": " + why, Hint: hint}
}
