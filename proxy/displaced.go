package proxy

import (
	"slices"

	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy/route"
)

// A worker that claims a host name displaces the applications without a site name from it. As after an
// undeployment, only the demand shows whether their clients use that name; see vanished.go.

// maxDisplacingHosts is the number of the latest claims for which an application's demand is counted.
const maxDisplacingHosts = 16

// followClaims starts counting for the applications that have had users, and that a host name no longer
// reaches because it was claimed between two tables.
func (u *demandCounters) followClaims(old, next *route.Table, s *stats) {
	claimed, _ := next.State().HostsAddedSince(old.State())
	if len(claimed) == 0 {
		return
	}
	for id := range s.contexts.snapshot() {
		if id.Host != "" || id.Path == "" || !s.hasHadUsers(id) {
			continue
		}
		for _, host := range claimed[:min(len(claimed), maxDisplacingHosts)] {
			if old.ApplicationAt(host, id.Path) == id && next.ApplicationAt(host, id.Path).Path == "" {
				u.addHost(id, host)
			}
		}
	}
}

// addHost counts the requests for an application under a further host name.
func (u *demandCounters) addHost(id appid.ID, host string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	hosts := []string{host}
	if x := u.byPath[id.Path][id.Host]; x != nil {
		hosts = append(hosts, x.aliases...)
	}
	u.start(id, hosts[:min(len(hosts), maxDisplacingHosts)])
}

// isUnreachable reports whether one of the counted host names still has nothing at an application's path.
func (u *demandCounters) isUnreachable(t *route.Table, id appid.ID) bool {
	u.mu.RLock()
	defer u.mu.RUnlock()
	x := u.byPath[id.Path][id.Host]
	return x != nil && slices.ContainsFunc(x.aliases, func(host string) bool { return t.ApplicationAt(host, id.Path).Path == "" })
}
