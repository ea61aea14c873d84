//go:build linux

package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// scenario is one traffic pattern.
type scenario struct {
	name   string
	title  string
	job    Job
	peers  string // proxies to measure in addition to the default ones
	table  bool   // register 1,000 workers with 50 contexts each
	tls    bool
	packet int  // AJP packet size in bytes, or 0 for HTTP workers
	slow   bool // the last worker responds slowly
	rounds int  // minimum number of rounds
	memory bool // measure memory, for all proxies concurrently and without rounds
}

const (
	everywhere  = "haproxy nginx httpd mod_proxy_cluster quorate"
	withAJP     = "httpd quorate"
	withRules   = "haproxy nginx quorate"
	withContent = "nginx quorate"
	slowWorker  = "w4"
	slowDelay   = 20 * time.Millisecond
	openRate    = 4000
	idleCount   = 10000
	idleHold    = 150 * time.Second
	hostCount   = 20
)

// hostNames returns the virtual hosts that have rules. HAProxy's backends have the same names.
func hostNames() (names []string) {
	for i := range hostCount {
		names = append(names, fmt.Sprintf("shop%d.example", i))
	}
	return names
}

// includesPeer reports whether the named proxy is measured in the scenario.
func (s *scenario) includesPeer(name string) bool {
	all := everywhere
	switch {
	case s.packet > 0:
		all = withAJP
	case len(s.job.Hosts) > 0:
		all = withRules
	case s.job.Gzip || s.job.Path == pathStatic:
		all = withContent
	}
	return name == against || slices.Contains(strings.Fields(all+" "+s.peers), name)
}

func allScenarios() []*scenario {
	get := func(clients int) Job { return Job{Kind: "http", Method: "GET", Path: pathKB, Clients: clients} }
	with := func(j Job, change func(*Job)) Job {
		change(&j)
		return j
	}
	big := func(j *Job) { j.Path = path100KB }
	open := func(j *Job) { j.Rate = openRate }
	secure := func(j *Job) { j.Kind = "tls" }
	h2 := func(connections, streams int) Job {
		return Job{Kind: "h2", Method: "GET", Path: pathKB, Clients: connections, Streams: streams}
	}
	upload := func(j *Job) { j.Method, j.Path, j.Body = "POST", pathSink, postBody }
	post := with(get(64), upload)
	return []*scenario{
		{name: "get1k", title: "GET 1 KB, 64 clients", job: get(64), peers: "caddy reverseproxy"},
		{name: "get100k", title: "GET 100 KB, 64 clients", job: with(get(64), big), peers: "caddy reverseproxy"},
		{name: "get100k-256", title: "GET 100 KB, 256 clients", job: with(get(256), big), peers: "caddy reverseproxy"},
		{name: "post10k", title: "POST 10 KB, 64 clients", job: post},
		{name: "connect", title: "GET 1 KB, no keep-alive", job: with(get(64), func(j *Job) { j.NewConn = true }), peers: "caddy"},
		{name: "idle1000", title: "GET 1 KB, 64 active and 1,000 idle clients", job: with(get(64), func(j *Job) { j.Idle = 1000 })},
		{name: "open4000", title: "GET 1 KB, 4,000 requests/s", job: with(get(64), open), rounds: 9},
		{name: "slow", title: "4,000 requests/s, one of four workers takes 20 ms", slow: true, rounds: 9,
			job: with(get(256), func(j *Job) { j.Rate, j.Slow = openRate, slowWorker })},
		{name: "table", title: "GET 1 KB, 1,000 workers × 50 contexts registered", job: get(64), table: true},
		{name: "rules", title: "GET 1 KB, 20 hosts × 5 rules, 64 clients",
			job: with(get(64), func(j *Job) { j.Path, j.Hosts = pathShopKB, hostNames() })},
		{name: "static", title: "Static 10 KB file, 64 clients", job: with(get(64), func(j *Job) { j.Path = pathStatic })},
		{name: "gzip", title: "gzip level 5 of a 50 KB page, 64 clients", job: with(get(64), func(j *Job) { j.Path, j.Gzip = pathPage, true })},
		{name: "tls", title: "TLS, GET 1 KB, 64 clients", tls: true, job: with(get(64), secure)},
		{name: "tls-connect", title: "TLS, GET 1 KB, full handshake per request", tls: true,
			job: with(get(64), func(j *Job) { j.Kind, j.NewConn = "tls", true })},
		{name: "h2", title: "HTTP/2, GET 1 KB, 16 connections × 4 streams", tls: true, job: h2(16, 4)},
		{name: "h2-get100k", title: "HTTP/2, GET 100 KB, 16 connections × 4 streams", tls: true, job: with(h2(16, 4), big)},
		{name: "h2-post10k", title: "HTTP/2, POST 10 KB, 16 connections × 4 streams", tls: true, job: with(h2(16, 4), upload)},
		{name: "h2-streams", title: "HTTP/2, GET 1 KB, 100 streams on one connection", tls: true, job: h2(1, 100)},
		{name: "websocket", title: "WebSocket echo, 64 connections", job: with(get(64), func(j *Job) { j.Kind = "websocket" })},
		{name: "ajp-get1k", title: "AJP, GET 1 KB, 64 clients", job: get(64), packet: 8 << 10},
		{name: "ajp-post10k", title: "AJP, POST 10 KB, 64 clients", job: post, packet: 8 << 10},
		{name: "ajp-get100k", title: "AJP, GET 100 KB, 64 KiB packets, 64 clients", job: with(get(64), big), packet: 64 << 10},
		{name: "memory", title: "10,000 idle connections", memory: true,
			job: Job{Kind: "idle", Method: "GET", Path: pathKB, Clients: 64, Idle: idleCount, Hold: idleHold}},
		{name: "memory-tls", title: "10,000 idle connections, TLS", memory: true, tls: true,
			job: Job{Kind: "idletls", Method: "GET", Path: pathKB, Clients: 64, Idle: idleCount, Hold: idleHold}},
		{name: "memory-h2", title: "10,000 idle connections, HTTP/2", memory: true, tls: true,
			job: Job{Kind: "idleh2", Method: "GET", Path: pathKB, Clients: 64, Idle: idleCount, Hold: idleHold}},
	}
}

// figure is a metric that is computed from a Result.
type figure struct {
	name, title string
	of          func(Result) float64
}

var (
	cpu    = figure{"cpu", "CPU", func(r Result) float64 { return r.CPU / float64(r.Requests) * 10000 }}
	rate   = figure{"rate", "requests/s", func(r Result) float64 { return float64(r.Requests) / r.Seconds }}
	p50    = figure{"p50", "p50", func(r Result) float64 { return r.All.P50 }}
	p99    = figure{"p99", "p99", func(r Result) float64 { return r.All.P99 }}
	p999   = figure{"p999", "p99.9", func(r Result) float64 { return r.All.P999 }}
	others = figure{"p99-others", "p99 of the other workers", func(r Result) float64 { return r.Others.P99 }}
	rss    = figure{"rss", "RSS", func(r Result) float64 { return float64(r.RSS) }}
	count  = figure{"count", "connections", func(r Result) float64 { return float64(r.Requests) }}
	before = figure{"before", "RSS before", func(r Result) float64 { return float64(r.Before) }}
	idle   = figure{"idle", "bytes per idle connection", func(r Result) float64 { return float64(r.RSS-r.Before) / float64(r.Requests) }}
)

// goal is an upper limit on one of quorate's metrics. If the "over" field names another proxy, the
// limit is a ratio to that proxy's value in the same round. Otherwise the limit is absolute.
type goal struct {
	scenario string
	figure   figure
	over     string
	limit    float64
}

func allGoals() []goal {
	goals := []goal{
		{"get1k", cpu, "haproxy", 0.85},
		{"get100k", cpu, "haproxy", 0.75},
		{"get100k-256", cpu, "haproxy", 1.0},
		{"post10k", cpu, "haproxy", 0.85},
		{"connect", cpu, "haproxy", 1.0},
		{"idle1000", cpu, "haproxy", 1.0},
		{"open4000", cpu, "haproxy", 1.15},
		{"open4000", p99, "haproxy", 1.2},
		{"rules", cpu, "haproxy", 1.0},
		{"static", cpu, "nginx", 1.3},
		{"gzip", cpu, "nginx", 1.0},
		{"slow", p99, "haproxy", 1.2},
		{"slow", others, "haproxy", 1.2},
		{"tls", cpu, "nginx", 1.15},
		{"tls-connect", cpu, "nginx", 2.0},
		{"h2", cpu, "haproxy", 1.0},
		{"h2-get100k", cpu, "haproxy", 1.0},
		{"h2-post10k", cpu, "haproxy", 1.0},
		{"h2-streams", cpu, "haproxy", 1.0},
		{"websocket", cpu, "haproxy", 1.2},
		{"memory", idle, "", 5 * 1024},
		{"memory-tls", idle, "", 16 * 1024},
		{"memory-h2", idle, "", 16 * 1024},
	}
	for _, s := range []string{"get1k", "get100k", "get100k-256", "post10k", "idle1000", "open4000"} {
		goals = append(goals, goal{s, cpu, "httpd", 0.25})
	}
	goals = append(goals, goal{"connect", cpu, "httpd", 0.6})
	for _, s := range []string{"get1k", "get100k", "get100k-256"} {
		goals = append(goals, goal{s, cpu, "caddy", 0.25})
	}
	goals = append(goals, goal{"connect", cpu, "caddy", 0.6})
	for _, s := range []string{"ajp-get1k", "ajp-post10k", "ajp-get100k"} {
		goals = append(goals, goal{s, cpu, "httpd", 0.3})
	}
	return goals
}
