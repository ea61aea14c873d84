package httpd

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// section is a Location, or what a host or the main server says outside of them. It is what httpd merges for a
// request: the main server, the host, the Locations of both in the order of the files. The last one counts.
type section struct {
	from        string // its line
	where       []match
	first       []spot // what decides before where does, for access alone
	loose       bool   // where has more than with httpd: what it says about access counts only if it closes
	conditional bool   // it is an If: httpd looks at them last
	regular     bool   // it is a LocationMatch
	proxy       string // of <Proxy URL>: where counts once it is known which paths lead there
	access      *admission
	request     []change // RequestHeader
	response    []change // Header
	others      []rule   // of one key each, in the order of the file
	actions     []rule   // Redirect, ProxyPass and SetHandler in a Location
}

// spot is a part of the requests for which a section counts, or does not. The first spot that has a request decides.
type spot struct {
	match
	out bool
}

func newSection(d *source.Directive, where ...match) *section {
	s := &section{where: where}
	if d != nil {
		s.from = d.Where()
	}
	return s
}

// covers says whether a section counts for all requests of an area.
func (s *section) covers(where *match) bool {
	return slices.ContainsFunc(s.where, func(m match) bool { return m.covers(where) })
}

// named returns all areas that a section names.
func (s *section) named() []match {
	all := slices.Clone(s.where)
	for _, p := range s.first {
		all = append(all, p.match)
	}
	return all
}

// counts says whether what a section says about access is for a visitor of an area. Nothing that the section names may
// be a part of the area.
func (s *section) counts(where *match, v *visitor) bool {
	has := func(m match) bool {
		return (m.methods == nil || slices.Contains(m.methods, v.method)) && (m.clients == nil || m.clients.Has(v.from)) && m.around(where)
	}
	for _, p := range s.first {
		if has(p.match) {
			return !p.out
		}
	}
	return slices.ContainsFunc(s.where, has)
}

// sections of a host, in the order in which httpd merges them.
func (s *server) sections(h *host) []*section {
	var all []*section
	if h == s.main {
		all = slices.Concat([]*section{h.top}, s.proxied(h, h), h.located)
	} else {
		all = slices.Concat([]*section{s.main.top, h.top}, s.proxied(h, s.main), s.proxied(h, h), s.main.located, h.located)
	}
	last := map[bool]int{true: 1}
	slices.SortStableFunc(all, func(a, b *section) int { return last[a.conditional] - last[b.conditional] })
	return all
}

// proxied returns the sections <Proxy URL> of a host, for the paths of h that lead there.
func (s *server) proxied(h, of *host) (all []*section) {
	for _, in := range of.toProxies {
		if in.proxy == "" { // <Proxy *>
			all = append(all, in)
			continue
		}
		if in.access == nil && in.request == nil && in.response == nil {
			continue
		}
		here := *in
		var routed []spot
		for _, r := range s.leading(h) {
			if r.act == nil {
				continue
			}
			if r.act.target != nil {
				if m, ok := r.act.target.within(in.proxy, r.match); ok {
					here.where = append(here.where, m)
					here.first = append(here.first, spot{match: m})
				}
			}
			if len(r.except) == 0 {
				routed = append(routed, spot{match: r.match, out: true})
				here.first = append(here.first, spot{match: r.match, out: true})
			}
		}
		all = append(all, &here)
		if m, ok := s.registeredPaths(in.proxy); ok && in.access != nil {
			// Workers of other balancers may register these paths too, so the section can only restrict access.
			all = append(all, &section{from: in.from, proxy: in.proxy, where: []match{m}, first: routed, loose: true, access: in.access})
		}
	}
	return all
}

// registeredPaths returns the paths that mod_cluster can forward to the URL of a <Proxy> section without a ProxyPass.
func (s *server) registeredPaths(url string) (m match, ok bool) {
	name, isBalancer := strings.CutPrefix(url, "balancer://")
	if !s.cluster || !isBalancer || len(s.pool(name).members) > 0 {
		return m, false
	}
	if _, path, _ := strings.Cut(name, "/"); path != "" {
		return match{prefix: "/" + path + "*"}, true
	}
	return match{prefix: "/"}, true
}

// leading returns the rules of a host that may lead to workers, in the order in which httpd looks.
func (s *server) leading(h *host) []rule {
	lists := [][]rule{h.rewritten}
	for _, l := range slices.Backward(slices.Concat(s.main.located, h.located)) {
		lists = append(lists, l.actions)
	}
	return slices.Concat(append(lists, s.proxiesOf(h), h.mounts)...)
}

// rulesOf returns the rules of a host, as if it were the only one.
func (s *server) rulesOf(h *host) []rule {
	if h.rules != nil {
		return h.rules
	}
	sections := s.sections(h)
	all := slices.Concat(s.actions(h), accessRules(sections, h.turns), headerRules(sections), h.always)
	for _, in := range slices.Backward(sections) {
		for _, r := range slices.Backward(in.others) {
			for _, m := range in.where {
				if limited, ok := r.narrowed(m); ok {
					all = append(all, limited)
				}
			}
		}
	}
	h.rules = pruned(flat(all))
	s.keepPaths(h.rules)
	return h.rules
}

// section converts the contents of a section.
func (w *walk) section(d *source.Directive, s scope) error {
	switch name := strings.ToLower(d.Name); name {
	case "virtualhost":
		h := w.s.hostOf[d]
		if h == nil {
			w.c.Note(d, result.Manual, "", "a <VirtualHost> cannot be nested in another section")
			return w.all(d.Body, s)
		}
		path := "traffic.listeners"
		if h.mcmp {
			path = "mcmp.listeners"
		}
		w.c.Note(d, result.Converted, path, "see the enclosed directives")
		err := w.all(d.Body, scope{host: h, in: h.top})
		w.forget()
		return err
	case "location", "locationmatch", "if", "proxymatch", "proxy":
		return w.area(d, s)
	case "requireall", "requireany", "requirenone":
		inner := &requirement{all: name == "requireall", not: name == "requirenone"}
		in := s.grouped()
		in.subs = append(in.subs, inner)
		s.require = inner
		w.c.Note(d, result.Needless, "", "see the enclosed directives")
		return w.all(d.Body, s)
	case "limit", "limitexcept":
		s.limit = &limit{methods: withHead(d.Args), except: name == "limitexcept"}
		w.c.Note(d, result.Needless, "", "see the enclosed directives")
		return w.all(d.Body, s)
	case "directory", "directorymatch", "files", "filesmatch":
		if w.s.cluster {
			if converted, err := w.registrationDirectory(d, s); converted {
				return err
			}
		}
		w.folder(d, s)
		return nil
	}
	why := "this section and its directives are not converted"
	if slices.ContainsFunc(d.Body, limitsAccess) {
		why = result.NowOpen + why
	}
	w.c.Note(d, result.Manual, "", why)
	w.unread(d, func(*source.Directive) (result.Kind, string) { return result.Manual, "inside <" + d.Name + ">" })
	return nil
}

// area converts a section for a part of the requests.
func (w *walk) area(d *source.Directive, s scope) error {
	limits := slices.ContainsFunc(d.Body, limitsAccess)
	p, why := w.placeOf(d, s, limits)
	if why != "" {
		if limits {
			why = result.NowOpen + why
		}
		w.c.Note(d, w.weight(d.Body), "shared.rules", why)
		w.unread(d, func(in *source.Directive) (result.Kind, string) {
			return w.weight([]*source.Directive{in}), "inside <" + d.Name + ">"
		})
		return nil
	}
	s.in = &p.section
	s.in.from, s.in.regular, s.in.conditional = d.Where(), d.Is("LocationMatch") || d.Arg(0) == "~", d.Is("If")
	if p.doubt != "" {
		w.c.Note(d, result.Manual, "shared.rules", p.doubt)
	} else {
		w.c.Note(d, result.Needless, "", "see the enclosed directives")
	}
	s.located, s.limit, s.require = !d.Is("Proxy") && !d.Is("ProxyMatch"), nil, nil
	s.manager = slices.ContainsFunc(d.Body, func(in *source.Directive) bool {
		return in.Is("SetHandler") && strings.EqualFold(in.Arg(0), "mod_cluster-manager")
	})
	if s.manager && s.in.where != nil {
		w.s.managers = append(w.s.managers, s.in)
	}
	if s.located {
		s.host.located = append(s.host.located, s.in)
	} else {
		if !strings.HasPrefix(d.Arg(0), "*") {
			s.in.proxy, s.in.where = proxyURL(d.Arg(0)), nil
			if scheme, rest, _ := strings.Cut(s.in.proxy, "://"); schemes[scheme] != "" && schemes[scheme] != scheme {
				// Routes to ws:// and h2:// become HTTP routes, so the section now also covers other requests.
				s.in.proxy, s.in.loose = schemes[scheme]+"://"+rest, true
			}
		}
		s.host.toProxies = append(s.host.toProxies, s.in)
	}
	if name, ok := strings.CutPrefix(s.in.proxy, "balancer://"); ok {
		s.pool = w.s.pool(name)
	}
	body, skipped, reason := d.Body, *d, ""
	switch {
	case p.partly:
		body, skipped.Body = divided(d.Body, aboutAccess)
		reason = "inside <" + d.Name + ">, whose pattern cannot be expressed as a rule"
	case s.in.proxy != "":
		skipped.Body, body = divided(d.Body, needsPaths)
		reason = "not converted inside <Proxy URL>: move it to a <Location> and convert again"
	default:
		skipped.Body = nil
	}
	w.unread(&skipped, func(in *source.Directive) (result.Kind, string) {
		if limitsAccess(in) {
			return result.Manual, result.NowOpen + reason
		}
		return w.weight([]*source.Directive{in}), reason
	})
	return w.all(body, s)
}

// needsPaths reports whether a directive can be converted only if the paths of its section are already known. Those
// of a <Proxy URL> are not known until all routes have been read.
func needsPaths(d *source.Directive) bool {
	return source.OneOf(d.Name, "If AllowMethods Redirect RedirectMatch RedirectPermanent RedirectTemp")
}

// divided returns the directives that are so, and the others.
func divided(body []*source.Directive, is func(*source.Directive) bool) (some, others []*source.Directive) {
	for _, d := range body {
		if is(d) {
			some = append(some, d)
		} else {
			others = append(others, d)
		}
	}
	return some, others
}

// proxyURL is the begin of the addresses of a <Proxy URL*>. Only paths have upper case.
func proxyURL(text string) string {
	scheme, rest, _ := strings.Cut(strings.TrimSuffix(text, "*"), "://")
	host, path, deeper := strings.Cut(rest, "/")
	if deeper {
		path = "/" + path
	}
	return strings.ToLower(scheme+"://"+host) + path
}

// limitsAccess says whether a directive, or one in it, is about who may come in.
func limitsAccess(d *source.Directive) bool {
	if d.Section {
		return slices.ContainsFunc(d.Body, limitsAccess)
	}
	switch value := strings.ToLower(strings.Join(d.Args, " ")); strings.ToLower(d.Name) {
	case "require":
		return value != "all granted"
	case "allow":
		return value != "from all"
	case "deny", "sslrequire", "sslrequiressl":
		return true
	case "allowmethods":
		return value != "reset"
	case "sslverifyclient":
		return value == "require"
	case "rewriterule":
		f := readFlags(d.Arg(2))
		if f.refuses() {
			return true
		}
	case "proxypass", "proxypassmatch":
		return slices.Contains(d.Args, "!")
	case "redirect", "redirectmatch":
		status, ok := statusOf(d.Arg(0))
		return ok && status >= "400"
	case "sethandler": // httpd responded instead of a worker
		return value != "none" && !forwardingHandler(d.Arg(0))
	}
	return accessModule.MatchString(d.Name) && !strings.HasPrefix(strings.ToLower(d.Name), "auth") || slices.ContainsFunc(assignments(d), excludesFromProxy)
}

// aboutAccess says whether a directive is about who may come in, and can count for more paths than with httpd.
func aboutAccess(d *source.Directive) bool {
	return slices.Contains([]string{"require", "requireall", "requireany", "requirenone", "order", "allow", "deny", "satisfy", "authmerging",
		"limit", "limitexcept", "sslrequire", "sslrequiressl"}, strings.ToLower(d.Name)) || d.Is("SSLVerifyClient") && limitsAccess(d)
}

// weight is Needless if all lines are about local files, else Manual.
func (w *walk) weight(body []*source.Directive) result.Kind {
	if slices.ContainsFunc(body, func(d *source.Directive) bool { return !aboutFiles(d) }) {
		return result.Manual
	}
	return result.Needless
}

// unread reports the contents of a section that is not converted.
func (w *walk) unread(d *source.Directive, say func(*source.Directive) (result.Kind, string)) {
	for _, in := range d.Body {
		kind, why := say(in)
		w.c.Note(in, kind, "", why)
		w.unread(in, say)
	}
}
