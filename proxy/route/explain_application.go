package route

import "cmp"

// addApplicationSettings records the settings of shared.applications that affect the request, other
// than failover, which belongs to the session's route. d.Node must be set.
func (tr *trace) addApplicationSettings(d *Decision) {
	p := d.Policy
	if p.application != nil && p.application.RouteCookie != "" {
		tr.add("cookie", "the application's route_cookie is %s", p.Cookie)
	}
	switch {
	case d.Context.setsCookie(p.OwnCookie):
		tr.add("cookie", "the application sets %s itself, so quorate sets %s: use route_cookie, or another name for affinity_cookie", p.OwnCookie, p.alternateCookie)
	case p.hasApplicationCookie():
		tr.add("cookie", "the application's affinity_cookie is %s", p.OwnCookie)
	}
	if verify := d.Context.Application().VerifyWorkers; verify != "" && d.Node.Record().Config.Type == "https" {
		tr.add("tls", "the application's worker_tls.verify is %s, which overrides upstream.tls.verify", verify)
	}
}

// addAffinityCookie records the affinity cookie's domain, and whether the response binds a client without
// a route. d.Node must be set.
func (tr *trace) addAffinityCookie(d *Decision, f *Request) {
	switch name, domain := d.Policy.OwnCookie, d.Policy.cookieDomain; {
	case domain == "":
	case name == "":
		tr.add("cookie", "the application's affinity_cookie_domain %s has no effect without an affinity_cookie", domain)
	case f.allowsCookieDomain(name, domain):
		tr.add("cookie", "the application's affinity_cookie_domain is %s", domain)
	default:
		tr.add("cookie", "the application's affinity_cookie_domain %s does not apply to %s on the host %q", domain, name, cmp.Or(f.PublicHost, f.host))
	}
	if d.Policy.OwnCookie == "" || !d.Policy.Sticky || d.Wanted != "" {
		return
	}
	forms := d.appendCookieForms(nil, f, &Response{})
	if cookies, _ := d.appendAffinityCookies(nil, f, forms); len(cookies) > 0 {
		tr.add("cookie", "the response sets %s; for another site's form, a static file or a 5xx, only if the worker sets a cookie too", forms[0].name)
	}
}

// describeFailover states whether the session can fail over, and which setting decides that.
func (e *selection) describeFailover() string {
	allows := "StickySessionForce is off"
	forbids := "StickySessionForce is on"
	if e.policy.setsFailover() {
		allows = "the application's failover is true"
		forbids = "the application's failover is false"
	}
	switch {
	case e.mayFailOver():
		return allows + ": sessions can fail over"
	case e.domain != "":
		return forbids + ": sessions can fail over only within the domain"
	}
	return forbids + ": sessions cannot fail over"
}
