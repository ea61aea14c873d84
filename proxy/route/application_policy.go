package route

import (
	"github.com/quorate/quorate/fsm"
)

// The sites of one balancer share its Policy. This file adapts that policy to a request's
// application, so that the session settings of one site do not affect another.

// useApplicationPolicy switches to the policy of the request's application, if that differs from
// the balancer's. The affinity cookie of static workers applies only where one of them can serve
// the request: on another site, a cookie of that name can belong to the application.
func (e *selection) useApplicationPolicy(f *Request) {
	p := e.policy
	if e.table.hasApplications {
		if c := e.contextWithSessionSettings(); c != nil {
			p = c.applicationPolicy(p)
		}
	}
	if p.withoutOwnCookie != nil && !e.hasWorkerWithCookie() {
		p = p.withoutOwnCookie
	}
	e.usePolicy(f, p)
}

// contextWithSessionSettings returns a context of the request whose application overrides the
// balancer's policy, or nil. An item of shared.applications with hosts takes precedence.
func (e *selection) contextWithSessionSettings() (found *Context) {
	for i := range e.hostGroups {
		p := &e.hostGroups[i]
		c := p.anyContext()
		switch a := c.Application(); {
		case !hasSessionSettings(a) || !e.filter.admits(p):
		case len(a.Hosts) > 0:
			return c
		case found == nil:
			found = c
		}
	}
	return found
}

func hasSessionSettings(a *fsm.Application) bool {
	return a.SessionCookie != "" || a.RouteCookie != "" || a.Failover != nil || a.CookieDomain != ""
}

// hasWorkerWithCookie reports whether a static worker with an affinity cookie has the request's
// context.
func (e *selection) hasWorkerWithCookie() bool {
	for i := range e.hostGroups {
		if p := &e.hostGroups[i]; p.cookieCount > 0 && e.filter.admits(p) {
			return true
		}
	}
	return false
}

// applicationPolicy returns the balancer's policy with the settings of the context's application.
// It allocates only after one of them has changed.
func (c *Context) applicationPolicy(of *Policy) *Policy {
	p, a := c.policy.Load(), c.Application()
	if p == nil || p.derivedFrom != of || p.application != a {
		p = of.withApplication(a)
		c.policy.Store(p)
	}
	return p
}

// withApplication returns a copy of p in which the settings of a take precedence.
func (p *Policy) withApplication(a *fsm.Application) *Policy {
	next := *p
	next.derivedFrom, next.application = p, a
	if a.RouteCookie != "" {
		next.Cookie, next.isCookieConfigured = a.RouteCookie, true
	}
	next.cookieDomain = a.CookieDomain
	if a.Failover != nil {
		next.Force = p.Sticky && !*a.Failover
		next.forced = next.Force
	}
	switch {
	case a.SessionCookie != "":
		next.setOwnCookie(a.SessionCookie)
	case a.RouteCookie == p.OwnCookie:
		next.setOwnCookie("")
	default:
		next.setStaticCookie(p.OwnCookie)
	}
	return &next
}

// setStaticCookie sets OwnCookie to the affinity cookie of the balancer's static workers, or to "".
// The other fields of p must be final.
func (p *Policy) setStaticCookie(name string) {
	p.setOwnCookie("")
	if name != "" {
		without := new(*p)
		p.setOwnCookie(name)
		p.withoutOwnCookie = without
	}
}

// setOwnCookie sets the name of the affinity cookie for all sites, or removes it if name is "".
func (p *Policy) setOwnCookie(name string) {
	p.OwnCookie = name
	p.alternateCookie = ""
	p.withoutOwnCookie = nil
	if name != "" {
		p.alternateCookie = name + alternateSuffix
	}
}

// hasApplicationCookie reports whether OwnCookie is that of the application, and so applies to all
// of its workers.
func (p *Policy) hasApplicationCookie() bool {
	return p.application != nil && p.application.SessionCookie != ""
}

// setsFailover reports whether Force comes from the application's failover setting.
func (p *Policy) setsFailover() bool { return p.application != nil && p.application.Failover != nil }

// mayFailOver reports whether the session can leave its domain. StickySessionForce comes from
// self-registered workers and applies only to their sessions. The sessions of a static worker are
// pinned only by a shared setting.
func (e *selection) mayFailOver() bool {
	if !e.policy.Force {
		return true
	}
	if e.policy.forced { // by a shared setting
		return false
	}
	return e.node != nil && e.node.Record().Config.Fixed
}
