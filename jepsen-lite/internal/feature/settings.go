package feature

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Probe is a request whose answer a feature's settings determine. If neither Status nor ServedBy is
// set, the request is sent with a session of Shop, and must reach that session's worker.
type Probe struct {
	Who, Path, Cookie string
	Host              string // default Host

	Status   int    // the status code with which quorate responds
	ServedBy string // the worker that serves the request
}

// Settings is one variant of the shared settings. The variants of a Set differ only in ways that
// leave the guarantees of all checks intact, so the operator can switch between them at any time.
type Settings struct {
	Probes   []Probe
	HasSites bool // whether the settings declare sites

	rng         *rand.Rand
	shopWorkers int
	hasZones    bool
	addresses   map[string]string // of the static workers, by name
	// The following fields hold YAML mappings in flow style, without their braces.
	keys, rules, workers []string
	applications         map[string][]string // by context path
}

// Settings returns a random variant of the shared settings for the given number of workers of Shop.
// The addresses are those of the static workers, by name. A missing one is replaced with an example.
func (s Set) Settings(rng *rand.Rand, shopWorkers int, addresses map[string]string) *Settings {
	v := &Settings{rng: rng, shopWorkers: shopWorkers, hasZones: s.Has(Zones), addresses: addresses, applications: map[string][]string{}}
	v.set("no_context_status: %s", v.oneOf("404", "410"))
	for _, f := range s.enabled() {
		if f.configure != nil {
			f.configure(v)
		}
		for _, w := range f.workers {
			if w.Static {
				v.workers = append(v.workers, v.staticWorker(w))
			}
		}
	}
	var applications []string
	for _, path := range slices.Sorted(maps.Keys(v.applications)) {
		applications = append(applications, "context: "+path+", "+strings.Join(v.applications[path], ", "))
	}
	v.setList("rules", v.rules)
	v.setList("applications", applications)
	v.setList("workers", v.workers)
	return v
}

// YAML returns the settings as a configuration file.
func (s *Settings) YAML() string { return "shared:\n  " + strings.Join(s.keys, "\n  ") + "\n" }

func (s *Settings) addressOf(worker string) string {
	return cmp.Or(s.addresses[worker], worker+".example:8080")
}

func (s *Settings) staticWorker(w Worker) string {
	text := fmt.Sprintf(`name: %s, url: "%s://%s", contexts: [%s], load: 80, response_timeout: 1m`, w.Name, w.Protocol(), s.addressOf(w.Name), w.App)
	for _, optional := range []struct{ format, value string }{
		{", balancer: %s", w.Balancer}, {", domain: %s", w.Domain}, {", hosts: [%q]", cmp.Or(w.Host, "*")}, {", affinity_cookie: %s", w.AffinityCookie},
	} {
		if optional.value != "" {
			text += fmt.Sprintf(optional.format, optional.value)
		}
	}
	if s.hasZones && w.Zone != "" {
		text += ", zone: " + w.Zone
	}
	return text
}

func (s *Settings) oneOf(values ...string) string { return values[s.rng.IntN(len(values))] }

func (s *Settings) set(format string, args ...any) {
	s.keys = append(s.keys, fmt.Sprintf(format, args...))
}

// setList sets a list of mappings, unless it is empty. A Set must therefore fill a list in all of its
// variants or in none.
func (s *Settings) setList(key string, items []string) {
	if len(items) > 0 {
		s.set("%s: [{%s}]", key, strings.Join(items, "}, {"))
	}
}

func (s *Settings) rule(format string, args ...any) {
	s.rules = append(s.rules, fmt.Sprintf(format, args...))
}

func (s *Settings) application(path, format string, args ...any) {
	s.applications[path] = append(s.applications[path], fmt.Sprintf(format, args...))
}

func (s *Settings) probe(p Probe) { s.Probes = append(s.Probes, p) }

// checkInterval returns the interval of a health check. It grows with the number of workers, so
// that the checks do not overload the host.
func (s *Settings) checkInterval() time.Duration {
	return time.Duration(max(1, s.shopWorkers/60)) * 500 * time.Millisecond
}

// perWorkerLimit returns a concurrency limit that the busiest worker reaches now and then. With zones,
// that worker receives up to 1.5 times its usual share.
func (s *Settings) perWorkerLimit() string {
	if s.hasZones {
		return s.oneOf("27", "36")
	}
	return s.oneOf("18", "24")
}

// addRules adds rules that apply to the clients' requests without changing their routing, and rules
// for other paths, each with a probe. Rules that change a path come and go.
func addRules(s *Settings) {
	const edit = `edit: [{name: X-Trace, regex: "[0-9]", replacement: n, all: true}]`
	s.rule(`request_headers: {set: {X-Client: $client_ip}, add: {X-Via: quorate}, remove: [X-Debug], %s}`, edit)
	s.rule(`response_headers: {set: {X-Release: "%s"}, add: {X-Via: quorate}, remove: [Server], %s}`, s.oneOf("1", "2"), edit)
	s.rule(`ports: [443], action: reject`)
	for _, r := range []struct {
		rule  string
		probe Probe
	}{
		{`path_prefix: /shop/old, action: redirect, status: 301, to: /shop, keep_path: true`, Probe{Path: "/shop/old/cart", Status: 301}},
		{`path: /shop/login, redirect_to_https: true`, Probe{Path: "/shop/login", Status: 308}},
		{`path_prefix: /shop/admin, allow_clients: [10.0.0.0/8]`, Probe{Path: "/shop/admin/", Status: 403}},
		{`when: [{query: debug}, {header: X-Staff, not: true}, {field: path, regex: ^/shop/}], action: reject, status: 451`, Probe{Path: "/shop/?debug=1", Status: 451}},
	} {
		if s.rng.IntN(2) == 0 {
			s.rule("%s", r.rule)
		} else {
			r.probe.Status = 0 // without the rule, the request is forwarded
		}
		s.probe(r.probe)
	}
	s.rule(`hosts: [%s], path_prefix: /shop, methods: [GET, POST], clients: [127.0.0.0/8], scheme: http, allow_clients: [all], client_certificate: none, `+
		`body_bytes: %s, response_timeout: 1m, encoded_slash: keep, upgrade_protocols: [websocket], ajp_attributes: {site: $host}, `+
		`error_pages: {503: "Back soon: $request_id"}, replace_worker_errors: [500], rate_limit: {requests: 1000000, per: 1s, burst: 1000000, header: X-Api-Key}`,
		Host, s.oneOf("1MiB", "2MiB"))
	switch s.rng.IntN(4) {
	case 0:
		s.rule(`path_prefix: /store, replace_prefix: /shop, rewrite_response: true`)
		s.probe(Probe{Path: "/store/"})
	case 1:
		s.rule(`path_regex: "^/item/([0-9]+)$", rewrite_path: /shop/item, rewrite_query: "id=$1"`)
		s.probe(Probe{Path: "/item/7"})
	}
}

// addResponses adds a fixed response whose status changes, and captures for the clients' requests.
func addResponses(s *Settings) {
	status := []int{202, 451}[s.rng.IntN(2)]
	s.rule(`path_regex: "^/shop/fixed/([a-z]+)$", action: respond, status: %d, body: "hello $1"`, status)
	s.probe(Probe{Path: "/shop/fixed/world", Status: status})
	s.rule(`path_regex: "^/shop/(.*)", request_headers: {set: {X-Page: $1, X-Original-URI: $request_uri}}`)
	s.rule(`path_prefix: /shop/fixed, log: %s`, s.oneOf("false", "true"))
}

// addCache enables the cache only for CachedPath, because the checks expect each request of the
// other clients to reach a worker.
func addCache(s *Settings) {
	s.rule(`path_prefix: %s, cache: {enabled: true, ttl: %s, stale_for: %s, ignore_cookies: [_ga*]}`, CachedPath, s.oneOf("1s", "1m"), s.oneOf("0s", "1m"))
}

// addApplicationSettings overrides the balancer's settings for single applications. Only Solo, whose
// sessions have no other worker, forbids failover, because the checks expect it elsewhere.
func addApplicationSettings(s *Settings) {
	s.application(Shop, "route_cookie: JSESSIONID, failover: %s, worker_tls: {verify: %s}", s.oneOf("auto", "true"), s.oneOf("auto", "full", "ca", "none"))
	s.application(Solo, "failover: %s", s.oneOf("auto", "false"))
	s.rule("path_prefix: /shop/roles, encoded_backslash: keep")
	s.probe(Probe{Path: "/shop/roles/CORP%5Cadmins"})
	s.probe(Probe{Path: "/shop/roles/..%5Cadmin", Status: 400})
}

// addTuning varies the settings that belong to no other feature.
func addTuning(s *Settings) {
	s.set("default_balancer: %s", DefaultBalancer)
	s.set("use_alias: %s", s.oneOf("auto", "true"))
	s.set("unavailable_status: 503") // the probes expect the default
	s.set("failover: deterministic") // the failover check requires it
	s.set("remove_delay: %s", s.oneOf("2s", "10s"))
	s.set("max_attempts: %s", s.oneOf("auto", "2"))
	s.set("wait_worker: %s", s.oneOf("auto", "auto", "0s", "1s"))
	s.set("limits: {workers: %[1]s, aliases_per_worker: %[1]s, contexts_per_worker: %[1]s}", s.oneOf("500", "1000"))
	s.set(`affinity: {mode: %s, delimiter: "%s", cookie: auto, path_parameter: %s, sticky: %s, force: false, remove: %s, same_site: %s, secure: false}`,
		s.oneOf("single", "ranked"), s.oneOf(".", "~"), s.oneOf("auto", "sid"), s.oneOf("auto", "true"), s.oneOf("false", "true"), s.oneOf("auto", "lax"))
	s.application(Shop, "session_timeout: 30m")
	// Only API uses least_requests. The workers of Shop are never idle, so it could rightly withhold
	// new sessions from the busiest one for longer than a survey lasts.
	s.application(API, "hosts: [%s], balancer: %s, min_workers: %s, balancing: %s",
		Host, DefaultBalancer, s.oneOf("0", "1"), s.oneOf("auto", "round_robin", "least_requests"))
}
