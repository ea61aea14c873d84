package floatingip

import (
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
)

// Describe combines the recorded holders with what the replicas report.
func Describe(state *fsm.State, statuses []Status) []api.FloatingIP {
	list := stateview.FloatingIPsOf(state)
	for i := range list {
		f := &list[i]
		f.Holder = ""
		holders := 0
		var moving, conflict bool
		for _, replica := range statuses {
			s := replica.Address(f.Address)
			f.Replicas = append(f.Replicas, api.FloatingIPReplica{Name: replica.Name, Interface: s.Interface, Holds: s.Holds,
				Eligible: s.Eligible, Problem: s.Problem, Conflict: s.Conflict, IsConfiguredOnHost: s.IsConfiguredOnHost})
			if s.Holds {
				f.Holder = replica.Name
				holders++
			}
			if s.Draining || s.HandedTo != "" {
				moving = true
			}
			if s.Conflict != "" || s.IsConfiguredOnHost {
				conflict = true
			}
		}
		switch {
		case holders > 1 || conflict:
			f.State = api.FloatingIPConflict
		case moving:
			f.State = api.FloatingIPMoving
		case holders == 0:
			f.State = api.FloatingIPUnassigned
		default:
			f.State = api.FloatingIPActive
		}
	}
	return list
}
