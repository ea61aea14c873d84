package appid

import (
	"cmp"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// Resolve applies shared.sites to a selector, and to the balancer that the operator has named or "". For a declared
// site, it returns the selector under which records are stored, and the site's balancer. It returns its arguments if
// there is no such site, or if the operator has named another balancer, such as one that a rule selects.
func Resolve(s *fsm.State, id ID, balancer string) (ID, string) {
	host, ofSite := s.SiteOfContext(id.Host, id.Path)
	if !strings.EqualFold(cmp.Or(balancer, ofSite), ofSite) {
		return id, balancer
	}
	return ID{host, id.Path}, ofSite
}

// ResolveOn is Resolve for a command that names a worker, or all workers if the route is "".
func ResolveOn(s *fsm.State, id ID, worker fsm.JVMRoute) ID {
	if worker == "" {
		return ID{s.AppHoldAlias(id.Host, id.Path), id.Path}
	}
	balancer := ""
	if n := s.Node(worker); n != nil {
		balancer = n.Config.Balancer
	}
	id, _ = Resolve(s, id, balancer)
	return id
}
