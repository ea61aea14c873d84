package httpd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file converts ManagerBalancerName. httpd has a value for each host that receives MCMP, and quorate has one.

const (
	keyDefaultBalancer = "shared.default_balancer"
	builtInBalancer    = "mycluster"
	undecidedBalancer  = "unassigned" // the default while the values conflict; it receives no requests
)

func handleManagerBalancerName(w *walker, d *source.Directive, s scope) outcome {
	if d.Arg(0) == "" {
		return manual(keyDefaultBalancer, "must be a balancer name")
	}
	s.host.balancerName = d
	return w.later(d, func() outcome { return w.convertBalancerName(d) })
}

// convertBalancerName converts one directive, once those of all hosts are known.
func (w *walker) convertBalancerName(d *source.Directive) outcome {
	s := w.server
	effective, names := s.receiverBalancers()
	switch {
	case !slices.Contains(effective, d):
		return needless("has no effect, in httpd either, because no host receives MCMP with this value")
	case len(names) == 1:
		s.defaultBalancer = names[0]
		w.conv.Set(d, keyDefaultBalancer, names[0])
		return copied(keyDefaultBalancer, "")
	}
	s.defaultBalancer = undecidedBalancer
	w.conv.Set(d, keyDefaultBalancer, undecidedBalancer)
	s.main.deny(d.Where(), registeredIn(undecidedBalancer))
	return closed(keyDefaultBalancer, "the MCMP ports have different default balancers, but quorate has one, so workers that name none receive no requests. "+
		`Give each worker balancer="`+strings.Join(names, `" or balancer="`)+`"`)
}

// receiverBalancers returns the directives that apply to the hosts that receive MCMP, and the distinct names of
// their default balancers. If the input lacks those hosts, every directive counts.
func (s *server) receiverBalancers() (effective []*source.Directive, names []string) {
	for _, h := range append([]*host{s.main}, s.hosts...) {
		mayReceive := h.balancerName != nil && (!s.cluster || s.main.mcmp)
		if !h.mcmp && !mayReceive {
			continue
		}
		name := builtInBalancer
		if d := cmp.Or(h.balancerName, s.main.balancerName); d != nil {
			effective, name = append(effective, d), strings.ToLower(d.Arg(0))
		}
		names = appendNew(names, name)
	}
	return effective, names
}
