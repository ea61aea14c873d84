package httpd

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/regex"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// section holds the directives of a <Location> or a similar section, or the top-level directives of
// a virtual host or the main server. httpd's merge order is the main server, the virtual host, and
// then the <Location> sections of both in file order. Later sections take precedence.
type section struct {
	from         string // FILE:LINE of the section
	where        []match
	overrides    []matchRegion // for access control, these take precedence over the where field
	loose        bool          // the section matches more requests than in httpd, so it can restrict access but not grant it
	group        int           // httpd merges the groups in ascending order
	pattern      pattern       // of a <LocationMatch> or a <Location> with wildcards
	proxy        string        // URL of a <Proxy> section; resolveProxySections derives the matching requests from it
	access       *accessConfig
	request      []headerChange // RequestHeader
	response     []headerChange // Header
	others       []rule         // rules for all remaining settings, in file order
	successPage  *successPage
	actions      []rule // Redirect, ProxyPass and SetHandler in a Location
	upgrades     []rule // from a RewriteRule for WebSockets in a Location
	settings     settings
	cache        cacheSettings
	indexes      *source.Directive // DirectoryIndex
	methods      *source.Directive // AllowMethods
	preserveHost string            // argument of ProxyPreserveHost
	redirects    []rule            // Redirect with a path
	fallback     *source.Directive // FallbackResource or an equivalent RewriteRule

	usesRewrite        bool // a file system section with any directive of mod_rewrite discards the RewriteRules of earlier ones
	hasUpperCaseName   bool // in the URL of a <Proxy>; mod_cluster forwards to names in lower case, so the section grants them nothing
	rewriteEngineOn    bool
	misreadByProxyPass bool // ProxyPass treats the argument as a regular expression if and only if it has wildcards
}

// The groups of sections other than <Directory> and <Proxy>.
const groupFiles, groupLocation, groupIf, groupNestedIf = 1, 2, 3, 4

// matchRegion includes requests in a section or excludes them from it. The first region that
// matches a request decides.
type matchRegion struct {
	match
	excluded bool
}

func newSection(d *source.Directive, where ...match) *section {
	return &section{from: d.Where(), where: where}
}

// covers reports whether the section applies to every request that the given match selects.
func (s *section) covers(where *match) bool {
	return slices.ContainsFunc(s.where, func(m match) bool { return m.covers(where) })
}

// accessMatches returns all matches that the access directives of the section distinguish. The
// elements of s.where come last.
func (s *section) accessMatches() (all []match) {
	for _, p := range s.overrides {
		all = append(all, p.match)
	}
	filters, _ := s.access.filters()
	for _, f := range filters {
		all = append(all, intersectAll(s.where, f.when)...)
	}
	return append(all, s.where...)
}

// appliesTo reports whether the access directives of the section apply to the request v.
func (s *section) appliesTo(v *accessRequest) bool {
	for _, p := range s.overrides {
		if v.matches(p.match) {
			return !p.excluded
		}
	}
	return slices.ContainsFunc(s.where, v.matches)
}

// sectionsInMergeOrder returns the sections that apply to a host, in httpd's merge order.
func (s *server) sectionsInMergeOrder(h *host) []*section {
	return s.mergeOrderWith(h, s.resolveProxySections(h))
}

// mergeOrderWith is like sectionsInMergeOrder, with the given <Proxy> sections.
func (s *server) mergeOrderWith(h *host, proxies []*section) []*section {
	all := slices.Concat(inherited(s, h, func(o *host) []*section { return []*section{o.top} }), proxies, inherited(s, h, func(o *host) []*section { return o.locations }))
	slices.SortStableFunc(all, func(a, b *section) int { return a.group - b.group })
	return all
}

// resolveProxySections returns copies of the <Proxy> sections of a host, each limited to
// the paths that mod_proxy forwards to the section's URL.
func (s *server) resolveProxySections(h *host) (all []*section) {
	routes := h.withViews(s.routingRules(h))
	hasAliases := h.aliases != nil || s.main.aliases != nil
	onlyProxies := s.documentRule(h).act.root == "" && !hasAliases && h.mounts == nil
	locations := inherited(s, h, func(o *host) []*section { return o.locations })
	hasRedirects := slices.ContainsFunc(locations, func(in *section) bool { return in.redirects != nil })
	proxiesEverything := onlyProxies && !hasRedirects
	for _, in := range inherited(s, h, func(o *host) []*section { return o.proxySections }) {
		if in.proxy == "" && in.response == nil && proxiesEverything {
			all = append(all, in) // all requests that are served are proxied
			continue
		}
		here := *in
		here.where = nil
		var others []match
		for _, r := range routes {
			m, ok := r.match, r.act.target != nil
			if ok && in.proxy != "" {
				m, ok = r.act.target.matchProxySection(in.proxy, r.match)
			}
			if ok {
				here.where = append(here.where, without([]match{m}, slices.Concat(others, r.except))...)
			}
			if !ok || !m.covers(&r.match) {
				others = append(others, without([]match{r.match}, slices.Concat(r.except, here.where))...)
			}
		}
		all = append(all, &here)
		all = append(all, in.forRegistered(s.registeredPaths(h, in.proxy), routes)...)
	}
	return all
}

// forRegistered returns the parts of a <Proxy> section that apply to the given requests for registered
// applications, except those for which mod_proxy has a route or an exclusion.
func (s *section) forRegistered(where []match, routes []rule) []*section {
	if where == nil {
		return nil
	}
	access := section{from: s.from, proxy: s.proxy, where: where, access: s.access, loose: s.hasUpperCaseName}
	rest := *s
	rest.access, rest.where = nil, where
	for _, r := range routes {
		routed := without([]match{r.match}, r.except)
		rest.where = without(rest.where, routed)
		for _, m := range routed {
			access.overrides = append(access.overrides, matchRegion{match: m, excluded: true})
		}
	}
	if rest.where == nil {
		return nil
	}
	return []*section{&access, &rest}
}

// routingRules returns the rules that decide whether mod_proxy forwards a request, in httpd's order of
// precedence. It omits redirects and rejections, which respond before any section applies.
func (s *server) routingRules(h *host) []rule {
	return slices.DeleteFunc(slices.Concat(s.rewritesOf(h), s.locatedProxies(h), s.proxiesOf(h)), func(r rule) bool { return !r.act.forwards() && r.act.kind != "decline" })
}

// locatedProxies returns the actions of the sections of a host that replace a ProxyPass.
func (s *server) locatedProxies(h *host) (all []rule) {
	locations := inherited(s, h, func(o *host) []*section { return o.locations })
	for _, in := range slices.Backward(locations) {
		all = append(all, in.upgrades...) // mod_rewrite overrides the ProxyPass of any section
	}
	for _, in := range slices.Backward(locations) {
		all = append(all, slices.DeleteFunc(slices.Clone(in.actions), func(r rule) bool { return r.act.late })...)
	}
	return all
}

// allSections is like sectionsInMergeOrder, but includes those for files.
func (s *server) allSections(h *host) []*section {
	sections := s.sectionsInMergeOrder(h)
	return slices.Insert(sections, slices.Index(sections, h.top)+1, s.resolveFileSections(h)...)
}

// rulesOf returns the rules of a host as if it were the only host. The result is cached.
func (s *server) rulesOf(h *host) []rule {
	if h.rules != nil {
		return h.rules
	}
	sections := s.withDirectoryIndexes(h, s.allSections(h))
	actions := admitRewrittenPaths(s.completeFileRules(s.qualifyRedirects(h, s.actionRules(h)), sections))
	headers := headerRules(append([]*section{{where: []match{everything}, request: h.preservedHost}}, sections...))
	access := accessRules(sections)
	actions = s.completeFixedResponses(h, actions, access, sections)
	all := slices.Concat(applyAccessToRedirects(actions, access), access, headers, h.always, inherited(s, h, func(o *host) []rule { return o.exemptions }))
	all = append(all, s.logRules(h)...)
	all = append(all, h.cacheRules...)
	for _, in := range slices.Backward(sections) {
		for _, r := range slices.Backward(in.others) {
			for _, r.match = range intersectAll([]match{r.match}, in.where) {
				all = append(all, r)
			}
		}
	}
	h.rules = pruneRules(all)
	reportDeniedRewrites(h.rules)
	return h.rules
}

// convertSection converts a section and the directives in it.
func (w *walker) convertSection(d *source.Directive, s scope) {
	switch name := strings.ToLower(d.Name); name {
	case "virtualhost":
		h := w.server.hostOf[d]
		if h == nil {
			w.reportUnverified(d, "a <VirtualHost> cannot be nested in another section")
			return
		}
		s = scope{context: "V", host: h, section: h.top}
		w.recordScope(d, s)
		path := "traffic.listeners"
		if h.mcmp {
			path = "mcmp.listeners"
		}
		w.conv.Note(d, result.Converted, path, "see the enclosed directives")
		w.convertAll(d.Body, s)
		w.discardConditions()
	case "location", "locationmatch", "if", "proxymatch", "proxy":
		w.convertMatchingSection(d, s)
	case "mdomain", "mdomainset":
		w.conv.report(d, handleMDomain(w, d, s))
		w.convertAll(d.Body, s)
	case "requireall", "requireany", "requirenone":
		inner := &requirement{all: name == "requireall", not: name == "requirenone"}
		in := s.requireContainer()
		in.children = append(in.children, inner)
		s.require = inner
		w.conv.Note(d, result.Needless, "", "see the enclosed directives")
		w.convertAll(d.Body, s)
	case "limit", "limitexcept":
		s.limit = &methodLimit{methods: withHead(d.Args), except: name == "limitexcept"}
		w.conv.Note(d, result.Needless, "", "see the enclosed directives")
		w.convertAll(d.Body, s)
	default:
		isConverted := w.server.cluster && s.directory == nil && w.convertMCMPDirectory(d, s)
		if !isConverted {
			w.convertDirectory(d, s)
		}
	}
}

// convertMatchingSection converts a section that applies to a subset of requests: <Location>,
// <Proxy>, <If> and their variants.
func (w *walker) convertMatchingSection(d *source.Directive, s scope) {
	matched, why := w.matchSection(d, s)
	if matched == nil {
		w.reportUnverified(d, why)
		return
	}
	s.section = matched
	if why != "" {
		w.conv.Note(d, result.Manual, "shared.rules", why)
	} else {
		w.conv.Note(d, result.Needless, "", "see the enclosed directives")
	}
	s.inLocation = !d.Is("Proxy") && !d.Is("ProxyMatch")
	s.limit, s.require = nil, nil
	s.context = "P"
	if s.inLocation {
		s.context = strings.ToUpper(d.Name[:1])
	}
	s.inManagerPage = slices.ContainsFunc(d.Body, func(in *source.Directive) bool {
		return in.Is("SetHandler") && strings.EqualFold(in.Arg(0), "mod_cluster-manager")
	})
	if s.inManagerPage && s.section.where != nil {
		w.server.managers = append(w.server.managers, s.section)
	}
	if s.inLocation {
		s.section.group = max(s.section.group, groupLocation)
		s.host.locations = append(s.host.locations, s.section)
	} else {
		if d.Is("Proxy") && !strings.HasPrefix(d.Arg(0), "*") {
			s.section.proxy, s.section.where = proxyURL(d.Arg(0)), nil
			s.section.hasUpperCaseName = strings.HasPrefix(s.section.proxy, "balancer://") && !strings.HasPrefix(d.Arg(0), s.section.proxy)
			if scheme, rest, _ := strings.Cut(s.section.proxy, "://"); workerSchemes[scheme] != "" && workerSchemes[scheme] != scheme {
				// ws:// and h2:// routes are converted to HTTP routes, so the section matches more
				// requests than it did in httpd.
				s.section.proxy, s.section.loose = workerSchemes[scheme]+"://"+rest, true
			}
		}
		s.host.proxySections = append(s.host.proxySections, s.section)
	}
	if name, ok := strings.CutPrefix(s.section.proxy, "balancer://"); ok {
		s.balancer = w.server.balancerNamed(s.host, d, name)
	}
	if why == "" && s.context == "L" {
		w.convertAll(w.convertUpgradeRewrite(d.Body, s), s)
		return
	}
	if why == "" && matched.overrides == nil {
		w.convertAll(d.Body, s)
		return
	}
	body, skipped := partitionDirectives(d.Body, isAccessDirective)
	for _, in := range skipped {
		w.recordScope(in, s)
		w.reportUnverified(in, "inside <"+d.Name+">, whose condition cannot be expressed as a rule")
	}
	w.convertAll(body, s)
}

// matchSection returns a section with the requests that a <Location>, <Proxy> or <If> matches. The
// note describes how they differ from httpd's, or why the section is nil.
func (w *walker) matchSection(d *source.Directive, s scope) (in *section, note string) {
	text, isRegex := d.Arg(0), d.Is("LocationMatch") || d.Is("ProxyMatch")
	if text == "~" && len(d.Args) > 1 {
		text, isRegex = d.Args[1], true
	}
	switch {
	case d.Is("If"):
		all, ok := readConditions(strings.Join(d.Args, " "))
		list, excluded, _, why := w.server.matchConditions(s.host, all)
		if !ok || why != "" {
			return nil, cannotMatch + "this condition"
		}
		in = newSection(d, intersectAll(s.section.where, list)...)
		in.group = groupIf
		if s.inLocation {
			in.group = groupNestedIf
		}
		in.loose = s.section.loose
		for _, m := range excluded {
			in.overrides = append(in.overrides, matchRegion{match: m, excluded: true})
		}
		return in, ""
	case d.Is("Proxy") && !isRegex && !strings.ContainsAny(strings.Replace(strings.TrimRight(text, "*"), "://[", "", 1), "*?["), d.Is("ProxyMatch") && anyPath.MatchString(text):
		return newSection(d, everything), ""
	case d.Is("Proxy"), d.Is("ProxyMatch"):
		return nil, cannotMatch + "patterns for the worker's URL: use a <LocationMatch> and convert again"
	case !isRegex:
		if text = "/" + strings.TrimLeft(text, "/"); !strings.ContainsAny(text, "*?[") {
			return newSection(d, match{prefix: text}), ""
		}
		text = "^" + regex.FromGlob(text, "[^/]") + "$"
	}
	p, note, ok := readActionPattern(text, limitsAccess(d))
	if !ok {
		return nil, note
	}
	in = newSection(d, p.matches()...)
	in.pattern = p
	in.loose = note != ""
	in.misreadByProxyPass = !isRegex || !strings.ContainsAny(text, "*?[")
	return in, note
}

// partitionDirectives splits body into the directives that satisfy the predicate and those that do
// not.
func partitionDirectives(body []*source.Directive, is func(*source.Directive) bool) (some, others []*source.Directive) {
	for _, d := range body {
		if is(d) {
			some = append(some, d)
		} else {
			others = append(others, d)
		}
	}
	return some, others
}

// proxyURL returns the URL prefix that a <Proxy URL*> section matches, with the scheme and host in
// lower case.
func proxyURL(text string) string {
	if start := strings.TrimSuffix(text, "*"); start != "" && strings.HasPrefix("balancer://", start) {
		return "balancer://"
	}
	scheme, rest, _ := strings.Cut(strings.TrimSuffix(text, "*"), "://")
	host, _, _ := strings.Cut(rest, "/")
	return strings.ToLower(scheme+"://"+host) + rest[len(host):]
}

// limitsAccess reports whether d, or a directive nested in it, keeps some requests from reaching
// workers.
func limitsAccess(d *source.Directive) bool {
	if d.Section { // by default, "Allow from all" overrides Deny
		has := func(text string) bool {
			return slices.ContainsFunc(d.Body, func(in *source.Directive) bool { return strings.EqualFold(in.Name+strings.Join(in.Args, ""), text) })
		}
		allowsAll := has("allowfromall")
		deniesByDefault := has("orderallow,deny") || has("ordermutual-failure")
		if deniesByDefault && !allowsAll {
			return true
		}
		open := allowsAll && !deniesByDefault
		return slices.ContainsFunc(d.Body, func(in *source.Directive) bool {
			isOverridden := open && in.Is("Deny")
			return limitsAccess(in) && !isOverridden
		})
	}
	switch value := strings.ToLower(strings.Join(d.Args, " ")); strings.ToLower(d.Name) {
	case "require":
		return value != "all granted"
	case "allow":
		return value != "from all"
	case "deny", "sslrequire", "sslrequiressl":
		return true
	case "allowoverridelist":
		return value != "none"
	case "allowmethods":
		return value != "reset"
	case "sslverifyclient":
		return value == "require"
	case "rewriterule":
		if f := readFlags(d.Arg(2)); f.deniesAccess() {
			return true
		}
	case "proxypass", "proxypassmatch":
		return slices.Contains(d.Args, "!")
	case "redirect", "redirectmatch":
		status, ok := parseStatus(d.Arg(0))
		return ok && status >= "400"
	case "sethandler": // with a local handler, the request never reaches a worker
		return value != "none" && !forwardingHandler(d.Arg(0))
	}
	return (accessModule.MatchString(d.Name) && !strings.HasPrefix(strings.ToLower(d.Name), "auth")) || slices.ContainsFunc(assignmentsOf(d), excludesFromProxy)
}

// isAccessDirective reports whether d is an access control directive. Such a directive is converted
// even if its section has to be widened to more paths than in httpd.
func isAccessDirective(d *source.Directive) bool {
	return source.OneOf(d.Name, `Require RequireAll RequireAny RequireNone Order Allow Deny Satisfy AuthMerging AuthType AuthName AuthUserFile AuthBasicProvider
		Limit LimitExcept SSLRequire SSLRequireSSL`) || (d.Is("SSLVerifyClient") && limitsAccess(d))
}

// unconvertedKind returns Needless if all directives in body affect only local files, and Manual
// otherwise.
func unconvertedKind(body ...*source.Directive) result.Kind {
	if slices.ContainsFunc(body, func(d *source.Directive) bool {
		return !isFileDirective(d) && (!d.Section || unconvertedKind(d.Body...) == result.Manual)
	}) {
		return result.Manual
	}
	return result.Needless
}

// reportUnconverted adds a report entry for each directive nested in a section that is not
// converted. The describe callback supplies the kind and note of each entry.
func (w *walker) reportUnconverted(d *source.Directive, describe func(*source.Directive) outcome) {
	for _, in := range d.Body {
		w.conv.report(in, describe(in))
		w.reportUnconverted(in, describe)
	}
}
