package route

import "github.com/quorate/quorate/fsm"

// A context can serve a declared site from outside the site's path; see fsm.State.OuterContexts. This file
// applies holds to such requests by the path that the client has sent.

// holdOfURL is like appHoldFor, for the holds for which coversURL is true.
func (t *Table) holdOfURL(f *Request, own *declaredSite, g *pathGroup) (h *fsm.AppHold, closed bool) {
	for i := range t.maintenance.list {
		if c := &t.maintenance.list[i]; c.coversURL(f, own, g) {
			return c.AppHold, c.Hold.Mode == fsm.HoldAll || g == nil || string(c.Path) != own.Path
		}
	}
	return nil, false
}

// coversURL reports whether h names the original URL of a request that has no context within the path of
// its site, which can be nil.
func (h *heldApp) coversURL(f *Request, own *declaredSite, g *pathGroup) bool {
	if own == nil || (g != nil && isWithinContext(g.path, own.Path)) {
		return false
	}
	if h.sparesSite(own) || (len(h.hosts) > 0 && !h.belongsTo(own)) {
		return false
	}
	return isWithinContext(f.OriginalPath(), string(h.Path)) && own.isHeldBy(h, f.host, false)
}

// belongsTo reports whether the name of h is in s, or in a site that shares its virtual host. s can be nil.
func (h *heldApp) belongsTo(s *declaredSite) bool { return s != nil && s.vhost.key == h.siteKey }

// isOfAnotherSite reports whether h belongs to neither the site of a request nor the site that it goes to.
func (h *heldApp) isOfAnotherSite(own, destination *declaredSite) bool {
	if h.siteKey == "" || destination == nil {
		return false
	}
	return !h.belongsTo(own) && !h.belongsTo(destination)
}
