package history

import (
	"cmp"
	"slices"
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
			f.State, f.Holder, f.Recorded, f.Since = admin.FloatingIPActive, record.Holder, record.Holder, &since
		}
		list = append(list, f)
	}
	return list
}

// floatingIPChanges lists the addresses whose holder differs between two states.
func floatingIPChanges(a, b *fsm.State) (list []Change) {
	before := a.FloatingIPs()
	for _, f := range b.FloatingIPs() {
		was := ""
		if i := slices.IndexFunc(before, func(old fsm.FloatingIP) bool { return old.Address == f.Address }); i >= 0 {
			was = before[i].Holder
		}
		if was != f.Holder {
			detail := "floating IP " + f.Address + " " + cmp.Or(was, "(none)") + " -> " + cmp.Or(f.Holder, "(none)")
			list = append(list, Change{Change: "changed", Detail: detail, ops: []string{"ASSIGN"}, address: f.Address})
		}
	}
	return list
}
