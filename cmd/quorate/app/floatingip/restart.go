package floatingip

import (
	"net/netip"
	"slices"
	"time"
)

// When a replica restarts in place, its addresses stay on the host, and so do their connections. The old
// Agent keeps announcing them until the new one starts.

// Detach makes Run leave the addresses configured when it returns. They expire unless another Agent inherits them.
func (a *Agent) Detach() { a.detached.Store(true) }

// Held returns the addresses that a detached Agent has left. Call it after Run has returned.
func (a *Agent) Held() (list []netip.Addr) {
	for _, ip := range a.addresses {
		if ip.holds {
			list = append(list, ip.addr)
		}
	}
	return list
}

// Inherit makes the Agent the holder of the addresses that another one has left. Call it before Run.
func (a *Agent) Inherit(held []netip.Addr) { a.inherited = held }

func (a *Agent) takeInherited() {
	if len(a.inherited) == 0 {
		return
	}
	now := time.Now()
	cluster := a.cfg.Cluster()
	a.cluster.Store(&cluster)
	a.adoptRecords(cluster.Records, now)
	inherited := slices.DeleteFunc(slices.Clone(a.addresses), func(ip *address) bool { return !slices.Contains(a.inherited, ip.addr) })
	for _, ip := range inherited {
		ip.scanned = true // otherwise the first scan would remove the address, as after a crash
	}
	for _, ip := range inherited {
		a.take(ip, "kept during a restart", now)
	}
}
