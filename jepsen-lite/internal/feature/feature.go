// Package feature lists the features of quorate that a run can enable, and selects them by seed.
// Runs with real processes and the simulation both use it.
package feature

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// The names of the features.
const (
	Rules               = "rules"
	Compression         = "compression"
	StaticWorkers       = "static-workers"
	AffinityCookies     = "affinity-cookies"
	TwoBalancers        = "two-balancers"
	Domains             = "domains"
	HealthChecks        = "application-checks"
	OutlierDetection    = "outlier-detection"
	SlowStart           = "slow-start"
	Weights             = "weights"
	Tuning              = "tuning"
	CheckHeaders        = "check-headers"
	Rollouts            = "rollouts"
	Tracing             = "tracing"
	Agents              = "agents"
	Concurrency         = "concurrency-limits"
	HTTP2Workers        = "http2-workers"
	ApplicationSettings = "app-settings"
	Zones               = "zones"
	ExpectedFailures    = "expected-failures"
	Staging             = "staging"
	DeclaredSites       = "declared-sites"
	HeaderPatterns      = "header-patterns"
	Waiting             = "waiting"
	Responses           = "responses"
	TCP                 = "tcp"
	Databases           = "databases"
	MissingFiles        = "missing-files"
	Cache               = "cache"
)

// Feature is an optional part of the workload. A run with real processes derives its workers,
// clients, settings and probes from the fields of the enabled features.
type Feature struct {
	Name, Text string

	workers   []Worker               // additional workers
	adjust    func(w *Worker, i int) // changes the ith worker of Shop
	configure func(*Settings)        // adds to a new variant of the shared settings
}

// All lists the features. Append new ones, so that a seed keeps the features that it had.
var All = []Feature{
	{Name: Rules, Text: "rules change headers and paths, redirect, reject and limit requests", configure: addRules},
	{Name: Compression, Text: "a rule compresses responses", configure: func(s *Settings) {
		s.rule("path_prefix: /shop, compress: %s", s.oneOf("true", "true", "false"))
	}},
	{Name: StaticWorkers, Text: "static workers serve an application beside a registered one", workers: []Worker{
		{Name: "static1", App: API, Static: true, Zone: "dc2"},
		{Name: "static2", App: API, Static: true, AJP: true, Domain: "legacy"},
	}},
	{Name: AffinityCookies, Text: "static workers rely on quorate's affinity cookie", workers: []Worker{
		{Name: "docs1", App: "/docs", Balancer: "docs", Static: true, Host: Host, AffinityCookie: "ROUTEID"},
		{Name: "docs2", App: "/docs", Balancer: "docs", Static: true, Host: Host, AffinityCookie: "ROUTEID"},
	}, configure: func(s *Settings) {
		// The clients' host is outside these domains, so they must keep a working host-only cookie.
		s.application("/docs", "affinity_cookie_domain: %s", s.oneOf("docs.test", "manuals.test"))
	}},
	{Name: TwoBalancers, Text: "a rule sends testers to a second balancer", workers: []Worker{
		{Name: "beta1", App: Shop, Balancer: "beta", OptIn: "beta=1"},
	}, configure: func(s *Settings) {
		s.rule(`path_prefix: /shop, when: [{cookie: beta, equals: "1"}], action: route, balancer: beta`)
		s.probe(Probe{Who: "new-tester", Path: "/shop/", Cookie: "beta=1; JSESSIONID=0.w1", ServedBy: "beta1"})
	}},
	{Name: Domains, Text: "the workers belong to two domains", adjust: func(w *Worker, i int) {
		w.Domain = []string{"east", "east", "west"}[i%3]
	}},
	{Name: HealthChecks, Text: "an application has a health check", configure: func(s *Settings) {
		s.application(Shop, "health_check: {path: /shop/ready, host: %s, interval: %s, timeout: %s, rise: %s, fall: 2, expect: [200]}",
			Host, s.checkInterval(), s.oneOf("2s", "3s"), s.oneOf("1", "2"))
	}},
	{Name: OutlierDetection, Text: "workers that return errors are ejected", configure: func(s *Settings) {
		s.application(Shop, "outlier_detection: true")
	}},
	{Name: SlowStart, Text: "a returning worker's share of new sessions rises gradually", configure: func(s *Settings) {
		s.application(Shop, "slow_start: %s", s.oneOf("1s", "2s"))
	}},
	{Name: Weights, Text: "the operator overrides the weights of workers"},
	{Name: Tuning, Text: "the operator changes limits, retries, session settings and the balancing algorithm", configure: addTuning},
	{Name: CheckHeaders, Text: "a second application has a health check that sends a header", configure: func(s *Settings) {
		s.application(API, "health_check: {path: /api/ready, interval: 500ms, headers: {X-Forwarded-Proto: %s}}", s.oneOf("http", "https"))
	}},
	{Name: Rollouts, Text: "an application has a plan for rollouts", configure: func(s *Settings) {
		s.application(Shop, "rollout: {steps: [%s, 100], interval: 500ms, min_requests: 5, max_error_increase: 0.2, on_failure: %s, preview_clients: [10.0.0.0/8], preview_cookie: preview=1}",
			s.oneOf("25", "50"), s.oneOf("drain", "hold"))
	}},
	{Name: Tracing, Text: "the replicas export spans, unless a rule disables that", configure: func(s *Settings) {
		s.rule("path_prefix: /shop, trace: %s", s.oneOf("true", "true", "false"))
	}},
	{Name: Agents, Text: "agents register an application that relies on an affinity cookie", workers: []Worker{
		{Name: "agent1", App: "/boot", Agent: true, AffinityCookie: "BOOTID"},
		{Name: "agent2", App: "/boot", Agent: true, AffinityCookie: "BOOTID"},
	}, configure: func(s *Settings) { s.application("/boot", "affinity_cookie: BOOTID") }},
	{Name: Concurrency, Text: "an application has concurrency limits, so that requests wait in a queue", configure: func(s *Settings) {
		// The total is high, because the requests on a frozen worker would otherwise block the other workers.
		s.application(Shop, "concurrency: {per_worker: %s, total: %s, queue: 500, queue_timeout: 25s, new_session_timeout: 25s}", s.perWorkerLimit(), s.oneOf("90", "120"))
	}},
	{Name: HTTP2Workers, Text: "the main application uses HTTP/2 instead of AJP, and another one is a gRPC service", workers: []Worker{
		{Name: "grpc1", App: Orders},
		{Name: "grpc2", App: Orders},
	}, adjust: func(w *Worker, _ int) { w.AJP = false }, configure: func(s *Settings) {
		s.application(Shop, "protocol: %s", s.oneOf("h2", "h2", "h2", "auto"))
		s.application(Orders, "health_check: {grpc: %s, interval: 500ms}", Orders[1:])
	}},
	{Name: ApplicationSettings, Text: "applications have their own session and TLS settings, and a rule allows %5C", configure: addApplicationSettings},
	{Name: Zones, Text: "the replicas and some of the workers are in three zones", workers: []Worker{
		{Name: "zoned1", App: Zoned, Zone: "dc1"},
		{Name: "zoned2", App: Zoned, Zone: "dc2"},
		{Name: "zoned3", App: Zoned, Zone: "dc3"},
	}, adjust: placeInZone, configure: addZones},
	{Name: ExpectedFailures, Text: "a client keeps getting 500 on a path that a rule exempts from judgement", configure: func(s *Settings) {
		s.rule("%s: %s, judge: false", s.oneOf("path", "path_prefix"), ExemptPath)
	}},
	{Name: Staging, Text: "a rule selects the staging balancer of the fault neighbors", configure: func(s *Settings) {
		s.rule(`path_prefix: %s, when: [{cookie: staging, equals: "1"}], action: route, balancer: %s`, Billing, StagingBalancer)
	}},
	{Name: DeclaredSites, Text: "declared sites gain and lose a name, while a worker of another balancer registers their host", configure: addDeclaredSites},
	{Name: HeaderPatterns, Text: "a rule removes headers by a pattern", configure: func(s *Settings) {
		pattern := s.oneOf("X-B3-*", "x_b3_*")
		s.rule(`request_headers: {remove: ["%s"]}, response_headers: {remove: ["%[1]s"]}`, pattern)
	}},
	{Name: Waiting, Text: "an application has its own limit on the wait for a worker", configure: func(s *Settings) {
		s.application(Shop, "wait_worker: %s", s.oneOf("0s", "2s", "20s"))
	}},
	{Name: Responses, Text: "rules send a fixed response, put captures into headers and leave requests out of the access log", configure: addResponses},
	{Name: TCP, Text: "TCP listeners forward connections to balancers that also have HTTP workers or declared sites", configure: addTCPWorkers},
	{Name: Databases, Text: "a TCP listener follows the one of two workers that passes a health check", configure: addDatabases},
	{Name: MissingFiles, Text: "a client requests scripts that only one worker has, with the session of another"},
	{Name: Cache, Text: "users request public and personal pages through the cache, and the operator purges it", configure: addCache},
}

// HasChecks reports whether any application has a health check.
func (s Set) HasChecks() bool {
	return s.Has(HealthChecks) || s.Has(CheckHeaders) || s.Has(HTTP2Workers) || s.Has(Databases)
}

// enabled returns the features in s.
func (s Set) enabled() []Feature {
	return slices.DeleteFunc(slices.Clone(All), func(f Feature) bool { return !s.Has(f.Name) })
}

// Set holds the names of the enabled features, in the order of All.
type Set []string

// Has reports whether the named feature is enabled.
func (s Set) Has(name string) bool { return slices.Contains(s, name) }

// String returns the set in the form that Select accepts.
func (s Set) String() string {
	if len(s) == 0 {
		return "none"
	}
	return strings.Join(s, ",")
}

// Every returns the set of all features.
func Every() (s Set) {
	for _, f := range All {
		s = append(s, f.Name)
	}
	return s
}

// stream separates the draws of Choose from the others that use the same seed.
const stream = 3000

// Choose returns the features that a seed enables. Each has a chance of two in three, so that any
// two of them meet in almost half of the runs.
func Choose(seed uint64) Set {
	rng := rand.New(rand.NewPCG(seed, stream))
	return slices.DeleteFunc(Every(), func(string) bool { return rng.IntN(3) == 0 })
}

// Select returns the features that the value of a --features flag specifies: "all", "none", a
// comma-separated list of names, or "" for those that the seed enables.
func Select(text string, seed uint64) (Set, error) {
	switch text {
	case "":
		return Choose(seed), nil
	case "all":
		return Every(), nil
	case "none":
		return nil, nil
	}
	var named Set
	for name := range strings.SplitSeq(text, ",") {
		if name = strings.TrimSpace(name); !Every().Has(name) {
			return nil, fmt.Errorf("unknown feature %q (see jepsen-lite list)", name)
		}
		named = append(named, name)
	}
	return slices.DeleteFunc(Every(), func(name string) bool { return !named.Has(name) }), nil
}
