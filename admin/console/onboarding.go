package console

import (
	"cmp"
	"net"
	"net/netip"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/hostport"
)

// onboarding holds the registration instructions that the overview shows until the first worker
// registers.
type onboarding struct {
	Registering
	Ports []hostPort // one MCMP address for each replica that has any
	Local bool       // every address in Ports is a loopback address
	Add   bool       // the user may add a worker
}

type hostPort struct{ Host, Port string }

func (p hostPort) String() string { return net.JoinHostPort(p.Host, p.Port) }

func (q *request) newOnboarding(s *api.Status) *onboarding {
	f := &onboarding{Registering: q.Registering(), Local: true, Add: q.May("admin")}
	for _, r := range s.ReplicasByName() {
		if len(r.Addresses.MCMP) == 0 {
			continue // a witness has no MCMP listener
		}
		host, number, _ := net.SplitHostPort(r.Addresses.MCMP[0])
		ip, _ := netip.ParseAddr(host)
		if ip.IsUnspecified() {
			host = cmp.Or(hostport.Host(r.Addresses.Cluster), f.Host)
		}
		f.Local = f.Local && ip.IsLoopback()
		f.Ports = append(f.Ports, hostPort{host, number})
	}
	return f
}
