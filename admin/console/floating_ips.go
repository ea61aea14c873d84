package console

import (
	"slices"

	"github.com/quorate/quorate/admin/api"
)

// loadFloatingIPs returns the floating IP addresses, now or at the time being viewed.
func (c *Console) loadFloatingIPs(q *request) (any, error) {
	s, err := q.viewedStatus()
	if q.At != "" {
		return api.FloatingIPs{FloatingIPs: s.FloatingIPs}, err
	}
	list := slices.Clone(s.FloatingIPs) // the status is shared
	for i := range list {
		f := &list[i]
		for _, r := range s.ReplicasByName() {
			if !slices.ContainsFunc(f.Replicas, func(known api.FloatingIPReplica) bool { return known.Name == r.Name }) {
				f.Replicas = append(slices.Clip(f.Replicas), api.FloatingIPReplica{Name: r.Name, Problem: "Not in contact with " + c.Replica})
			}
		}
	}
	return api.FloatingIPs{FloatingIPs: list}, nil
}
