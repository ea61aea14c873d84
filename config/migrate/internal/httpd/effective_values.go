package httpd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file computes the value that a setting has in httpd for each route. scoped_settings.go lists
// the settings, and narrowing.go writes them.

// setting is a value in quorate's notation, and the directive that set it.
type setting struct {
	d     *source.Directive // nil for httpd's default
	value string
}

// settings holds the values of a section, balancer or worker, by the name of quorate's global setting.
type settings map[string]setting

func (all *settings) set(d *source.Directive, key, value string) {
	if *all == nil {
		*all = settings{}
	}
	(*all)[key] = setting{d, value}
}

// route is a set of requests for one host that have the same target and the same sections.
type route struct {
	match
	from     string // FILE:LINE of the directive that forwards the requests, or ""
	host     *host
	files    bool       // no worker receives the requests
	target   *target    // nil for files and for the applications that workers register
	worker   *member    // for a direct target, the worker whose parameters apply
	sections []settings // in descending order of precedence
}

// use is a route together with one of the workers that it can reach.
type use struct {
	*route
	server  *server
	member  *member // nil unless the worker is static
	setting         // the value of the setting that is being written
}

// lookup returns the value that the innermost scope gives to key.
func (u *use) lookup(key string) setting {
	var scopes []settings
	if u.member != nil {
		scopes = []settings{u.target.settings, u.workerSettings(), u.target.balancer.settings}
	} else if u.target != nil {
		scopes = []settings{u.target.settings}
	}
	scopes = append(scopes, u.sections...)
	if u.member == nil {
		scopes = append(scopes, u.server.clusterSettings)
	}
	for _, scope := range scopes {
		if found, ok := scope[key]; ok {
			return found
		}
	}
	return setting{}
}

func (u *use) workerSettings() settings { return cmp.Or(u.worker, u.member).settings }

// hasScheme reports whether the URL of the worker can start with a text. That of a registered worker is unknown.
func (u *use) hasScheme(start string) bool {
	return !u.files && (u.member == nil || strings.HasPrefix(u.member.url, start))
}

// place names the requests of a route in the report.
func (r *route) place() string {
	if r.from == "" && r.host.d != nil {
		return r.host.d.Where()
	}
	return cmp.Or(r.from, "the main server")
}

// allUses returns the uses of the hosts that serve clients. Those of a host are in the order of its rules.
func (s *server) allUses() (all []use) {
	seen := map[*host]bool{}
	for _, p := range s.ports {
		for _, h := range p.hosts {
			if seen[h] {
				continue
			}
			seen[h] = true
			for _, r := range s.routesOf(h) {
				all = append(all, s.usesOf(r)...)
			}
		}
	}
	return all
}

func (s *server) usesOf(r *route) (all []use) {
	if r.target == nil || len(r.target.balancer.members) == 0 {
		return []use{{route: r, server: s}}
	}
	for _, m := range r.target.balancer.members {
		if !m.disabled {
			all = append(all, use{route: r, server: s, member: m})
		}
	}
	return all
}

// routesOf divides the requests that a host serves into routes. The first route that matches a request applies.
func (s *server) routesOf(h *host) (all []*route) {
	actions := s.reachableActions(h)
	for i, r := range actions {
		if !r.act.forwards() {
			continue
		}
		sections := s.sectionsWithSettings(h, &r)
		var areas []match
		for _, in := range sections {
			if !in.covers(&r.match) {
				areas = append(areas, intersectAll([]match{r.match}, in.where)...)
			}
		}
		for _, area := range slices.Concat(areas, s.areasOfDeeperWorkers(h, &r), []match{r.match}) {
			if slices.ContainsFunc(actions[:i], func(earlier rule) bool { return earlier.covers(&area) }) {
				continue
			}
			found := &route{match: area, from: r.from, host: h, files: r.act.kind == "files", target: r.via, worker: s.directWorkerOf(h, r, area)}
			for _, in := range sections {
				if in.covers(&area) {
					found.sections = append(found.sections, in.settings)
				}
			}
			all = append(all, found)
		}
	}
	return all
}

// sectionsWithSettings returns the sections that can set a value for the requests of r, in descending
// order of precedence.
func (s *server) sectionsWithSettings(h *host, r *rule) (all []*section) {
	tops := inherited(s, h, func(o *host) []*section { return []*section{o.top} })
	proxies := inherited(s, h, func(o *host) []*section { return o.proxySections })
	locations := inherited(s, h, func(o *host) []*section { return o.locations })
	for _, in := range slices.Backward(slices.Concat(tops, proxies, locations)) {
		if in.settings == nil {
			continue
		}
		if in.proxy == "" {
			all = append(all, in)
			continue
		}
		if r.via == nil {
			all = append(all, &section{where: s.registeredPaths(h, in.proxy), settings: in.settings})
		} else if m, ok := r.via.matchProxySection(in.proxy, r.match); ok {
			all = append(all, &section{where: []match{m}, settings: in.settings})
		}
	}
	return all
}

// directWorkersFor returns the workers that a host has for the address of a direct target. The
// longest URL comes first, because httpd takes the parameters from the longest one that matches.
func (s *server) directWorkersFor(h *host, t *target) []*member {
	if t == nil || !t.balancer.direct {
		return nil
	}
	origin := t.balancer.members[0].origin()
	all := slices.Clone(h.directWorkers[origin])
	if s.inheritsBalancers(h) {
		all = slices.Concat(s.main.directWorkers[origin], all)
	}
	slices.SortStableFunc(all, func(a, b *member) int { return len(b.path) - len(a.path) })
	return all
}

// forwardedPath returns the text with which the paths start that workers receive for a part of the
// requests of r.
func (r *rule) forwardedPath(area match) string {
	path := strings.TrimSuffix(area.path+area.prefix, "*")
	if r.act.path != "" {
		path, _, _ = strings.Cut(r.act.path, "$")
	} else if r.act.replace != "" && path == r.base() {
		path = r.act.replace
	} else if r.act.replace != "" {
		path = strings.TrimSuffix(r.act.replace, "/") + pathAfterPrefix(path, r.base())
	}
	return path
}

// directWorkerOf returns the worker whose parameters apply to a part of the requests of r, or nil.
func (s *server) directWorkerOf(h *host, r rule, area match) *member {
	path := r.forwardedPath(area)
	for _, m := range s.directWorkersFor(h, r.via) {
		if strings.HasPrefix(path, m.path) || (path+"/" == m.path && r.via.path == m.path) {
			return m
		}
	}
	return nil
}

// areasOfDeeperWorkers returns the requests of r that match the longer URL of another worker.
func (s *server) areasOfDeeperWorkers(h *host, r *rule) (areas []match) {
	forwarded := strings.TrimSuffix(cmp.Or(r.act.replace, r.base()), "/")
	for _, m := range s.directWorkersFor(h, r.via) {
		rest, deeper := strings.CutPrefix(m.path, forwarded+"/")
		if deeper && rest != "" && r.act.path == "" {
			prefix := strings.TrimSuffix(r.base(), "/") + "/" + rest
			if !strings.HasSuffix(prefix, "/") {
				prefix += "*"
			}
			areas = append(areas, intersectAll([]match{r.match}, []match{{prefix: prefix}})...)
		}
	}
	return areas
}
