package stateview

import (
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// FloatingIPsOf lists the floating IP addresses of a state with their recorded holders.
func FloatingIPsOf(s *fsm.State) (list []api.FloatingIP) {
	for _, record := range s.FloatingIPs() {
		f := api.FloatingIP{Address: record.Address, State: api.FloatingIPUnassigned, Replicas: []api.FloatingIPReplica{}}
		if record.Holder != "" {
			since := time.UnixMilli(record.Since).UTC()
			f.State = api.FloatingIPActive
			f.Holder = record.Holder
			f.Recorded = record.Holder
			f.Since = &since
		}
		list = append(list, f)
	}
	return list
}
