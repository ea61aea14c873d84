package proxy

import (
	"net/netip"
	"slices"

	"github.com/quorate/quorate/internal/hostport"
)

// isControlPort reports whether a connection to an address would reach one of Config.ControlPorts.
func (p *Proxy) isControlPort(to netip.AddrPort) bool {
	if p.cfg.ControlPorts == nil {
		return false
	}
	return slices.ContainsFunc(p.cfg.ControlPorts(), func(own netip.AddrPort) bool {
		if own.Port() != to.Port() {
			return false
		}
		return own.Addr() == to.Addr() || to.Addr().IsUnspecified() || (own.Addr().IsUnspecified() && hostport.IsOwn(to.Addr()))
	})
}
