package server

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/internal/hostport"
	"github.com/quorate/quorate/mcmp/advertise"
)

// openAdvertise prepares the advertisement of the first MCMP listener, if it is enabled.
func (s *Server) openAdvertise() error {
	a := s.cfg.MCMP.Advertise
	if !a.Enabled {
		return nil
	}
	c := advertise.Config{
		Group:      netip.AddrPortFrom(netip.MustParseAddr(a.Group), uint16(a.Port)),
		TTL:        a.TTL,
		Interval:   a.Interval,
		Interfaces: a.Interfaces,
		Address:    hostport.Advertised(s.addresses.MCMP[0], a.Address),
		Protocol:   "http",
		Host:       s.cfg.Replica.Name,
		Log:        s.log,
		Floating: func(ip netip.Addr) bool {
			return slices.Contains(s.replica.State().State.Settings().FloatingIPs, ip.String())
		},
	}
	if s.cfg.MCMP.Listeners[0].TLS != nil {
		c.Protocol = "https"
	}
	var err error
	if c.Key, err = localconfig.AdvertiseKey(s.cfg); err != nil {
		return err
	}
	c.Keyed = a.SecurityKeyFile != ""
	if s.adverts, err = advertise.New(c); err != nil {
		return localconfig.Error{Err: fmt.Errorf("mcmp.advertise: %w", err)}
	}
	counter := func(name, help string, value func() uint64) {
		s.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, func() float64 { return float64(value()) }))
	}
	counter("quorate_advertisements_sent_total", "Advertisement datagrams sent to workers.", s.adverts.Sent)
	counter("quorate_advertisements_failed_total", "Advertisement datagrams that could not be sent.", s.adverts.Failed)
	return nil
}
