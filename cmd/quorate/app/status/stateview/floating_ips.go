package stateview

import (
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
)

// FloatingIPsOf lists the floating IP addresses of a state with their recorded holders.
func FloatingIPsOf(s *fsm.State) (list []admin.FloatingIP) {
	for _, record := range s.FloatingIPs() {
		f := admin.FloatingIP{Address: record.Address, State: admin.FloatingIPUnassigned, Replicas: []admin.FloatingIPReplica{}}
		if record.Holder != "" {
			since := time.UnixMilli(record.Since).UTC()
			f.State = admin.FloatingIPActive
			f.Holder = record.Holder
			f.Recorded = record.Holder
			f.Since = &since
		}
		list = append(list, f)
	}
	return list
}
