package route

// addApplicationSettings records the settings of shared.applications that affect the request, other
// than failover, which belongs to the session's route. d.Node must be set.
func (tr *trace) addApplicationSettings(d *Decision) {
	p := d.Policy
	if p.application != nil && p.application.RouteCookie != "" {
		tr.add("cookie", "the application's route_cookie is %s", p.Cookie)
	}
	switch {
	case d.Context.setsCookie(p.OwnCookie):
		tr.add("cookie", "the application sets %s itself, so quorate does not: use route_cookie, or another name for affinity_cookie", p.OwnCookie)
	case p.hasApplicationCookie():
		tr.add("cookie", "the application's affinity_cookie is %s", p.OwnCookie)
	}
	if verify := d.Context.Application().VerifyWorkers; verify != "" && d.Node.Record().Config.Type == "https" {
		tr.add("tls", "the application's worker_tls.verify is %s, which overrides upstream.tls.verify", verify)
	}
}

// describeFailover states whether the session can fail over, and which setting decides that.
func (e *selection) describeFailover() string {
	allows, forbids := "StickySessionForce is off", "StickySessionForce is on"
	if e.policy.setsFailover() {
		allows, forbids = "the application's failover is true", "the application's failover is false"
	}
	switch {
	case e.mayFailOver():
		return allows + ": sessions can fail over"
	case e.domain != "":
		return forbids + ": sessions can fail over only within the domain"
	}
	return forbids + ": sessions cannot fail over"
}
