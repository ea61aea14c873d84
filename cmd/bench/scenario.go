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
	name     string
	title    string
	job      Job
	table    bool // register 1,000 workers with 50 contexts each
	tcp      bool // the proxies forward connections, and do not parse the job's HTTP
	packet   int  // AJP packet size in bytes, or 0 for HTTP workers
	rounds   int  // 0 for defaultRounds
	main     bool // also measure the slow peers and the unpinned series
	optional bool // run only if selected by name

	allCPUs       bool          // run only unpinned, with the default number of threads
	warm, measure time.Duration // minimum times per round, for loads that are slow to reach a steady state
	settle        time.Duration // the pause after a first, unmeasured round of quorate, for work that it does only once
	delay         delayRange    // how long the workers take
	rsa           bool          // the proxy has an RSA-2048 key instead of ECDSA
	trio          bool          // measure an idle cluster instead of a load
	uneven        unevenness    // if set, measure the waits behind three replicas instead of the job
}

const (
	// The numbers of rounds keep a complete run under 35 minutes.
	latencyRounds = 40 // p99 varies much more between rounds than CPU time does
	preciseRounds = 80 // at most; see Outcome.isPrecise
	defaultRounds = 11
	briefRounds   = 5 // for slow peers and the unpinned series
	longRounds    = 3 // for scenarios whose rounds take several seconds

	idleCount  = 8000
	idleWindow = 3 * time.Second  // how long the CPU time of idle connections is measured
	brotliTime = 30 * time.Second // how long quorate needs to add the Brotli forms of a first visit
	hostCount  = 20
	siteCount  = 50
	siteDomain = "shop.example"
)

// The kinds of scenario, which determine the metrics.
const (
	kindThroughput = "throughput" // each client sends its next request immediately
	kindLatency    = "latency"    // requests are sent at a fixed rate
	kindIdle       = "idle"
	kindReuse      = "reuse" // requests to HTTPS workers, which count their connections
	kindUpload     = "upload"
	kindBurst      = "burst"
	kindTrio       = "trio"
	kindUneven     = "uneven"
)

func (s *scenario) kind() string {
	switch {
	case s.trio:
		return kindTrio
	case s.uneven != nil:
		return kindUneven
	case s.job.Burst:
		return kindBurst
	case s.job.Path == pathUpload:
		return kindUpload
	case s.job.Sites > 0:
		return kindReuse
	case s.job.Idle > 0:
		return kindIdle
	case s.job.Rate > 0:
		return kindLatency
	}
	return kindThroughput
}

// hostNames returns the virtual hosts that have rules. HAProxy's backends have the same names.
func hostNames() (names []string) {
	for i := range hostCount {
		names = append(names, fmt.Sprintf("shop%d.example", i))
	}
	return names
}

// goalSeries returns the series to which the goals of the named scenario apply.
func goalSeries(name string) string {
	if slices.ContainsFunc(allScenarios(), func(s *scenario) bool { return s.name == name && s.allCPUs }) {
		return unpinned
	}
	return pinned
}

// includesPeer reports whether a proxy is measured in the scenario.
func (s *scenario) includesPeer(p *peer) bool {
	content := s.job.Gzip || s.job.isStatic() || s.job.isCached()
	switch {
	case s.trio:
		return p.name == "quorate" || p.name == against
	case s.tcp:
		return p.name == "quorate" || p.name == "haproxy"
	case s.uneven != nil:
		return p.name == "quorate" || p.name == against || bestAlgorithms[p.name] != ""
	case p.name == floor:
		return !s.job.usesTLS() && !content && len(s.job.Hosts) == 0 && s.kind() != kindIdle && s.kind() != kindReuse
	case !isCompetitor(p.name):
		return true
	case s.packet > 0:
		return p.name == "httpd"
	case s.job.Path == pathCall:
		return !p.slow || p.name == "caddy"
	case s.job.Path == pathVisit:
		return !p.slow || p.name == "caddy"
	case s.job.isCached():
		return !p.slow
	case content:
		return strings.HasPrefix(p.name, "nginx")
	}
	return !p.slow || s.main
}

func allScenarios() []*scenario {
	with := func(j Job, change func(*Job)) Job {
		change(&j)
		return j
	}
	get := func(path string) Job { return Job{Kind: "http", Method: "GET", Path: path, Clients: 64} }
	idle := func(kind, path string) Job { return with(get(path), func(j *Job) { j.Kind, j.Idle = kind, idleCount }) }
	small, large := get(pathKB), get(path100KB)
	post := with(get(pathSink), func(j *Job) { j.Method, j.Body = "POST", postBody })
	connect := with(small, func(j *Job) { j.NewConn = true })
	secure := func(j *Job) { j.Kind = "tls" }
	h2 := func(j *Job) { j.Kind, j.Clients, j.Streams = "h2", 16, 4 }
	browser := with(get(pathBrowser), func(j *Job) { h2(j); j.Hosts = hostNames()[:1] })
	visit := with(get(pathVisit), func(j *Job) { j.Kind, j.Clients, j.Streams = "h2", 4, 10 })
	const ms = time.Millisecond
	uneven := func(name, title string, workers unevenness) *scenario {
		// A round covers one pause of each worker.
		return &scenario{name: name, title: title, uneven: workers, allCPUs: true, rounds: longRounds, warm: 4000 * ms, measure: 8000 * ms}
	}
	list := []*scenario{
		{name: "everyday", title: "Everyday: browser, 2,000 requests/s, workers that take 50 to 300 ms", allCPUs: true,
			delay: delayRange{50 * ms, 300 * ms}, warm: 1000 * ms, measure: 1000 * ms,
			job: with(browser, func(j *Job) { j.Clients, j.Streams, j.Rate = 500, 8, 2000 })},
		{name: "browser", title: "Browser", rounds: preciseRounds, job: browser},
		{name: "get1k", title: "GET 1 KB", job: small, main: true, rounds: preciseRounds},
		{name: "get100k", title: "GET 100 KB", job: large, main: true},
		{name: "post10k", title: "POST 10 KB", job: post, main: true, rounds: preciseRounds},
		{name: "connect", title: "GET 1 KB, a connection per request", job: connect, main: true, rounds: preciseRounds},
		{name: "websocket", title: "WebSocket echo", job: get(pathEcho), main: true},
		{name: "open4000", title: "GET 1 KB, 4,000 requests/s", job: with(small, func(j *Job) { j.Rate = 4000 }), main: true, rounds: latencyRounds},
		{name: "get1k-256", title: "GET 1 KB, 256 clients", job: with(small, func(j *Job) { j.Clients = 256 })},
		{name: "many-clients", title: "GET 1 KB, 2,000 requests/s on 3,000 connections", allCPUs: true, rounds: briefRounds,
			warm: 2000 * ms, measure: 1500 * ms, job: with(small, func(j *Job) { j.Clients, j.Rate = 3000, 2000 })},
		{name: "slow-workers", title: "GET 1 KB, 2,000 requests/s, workers that take 600 ms", rounds: briefRounds,
			delay: delayRange{600 * ms, 600 * ms}, warm: 1200 * ms, measure: 1000 * ms,
			job: with(get(pathSlow), func(j *Job) { j.Clients, j.Rate = 1500, 2000 })},
		uneven("equal-workers", "Equal workers", equalWorkers),
		uneven("one-slow-worker", "One of four workers takes ten times as long", oneSlowWorker),
		uneven("pausing-workers", "Each worker pauses for 600 ms every 8 s", pausingWorkers),
		{name: "table", title: "GET 1 KB, 1,000 workers × 50 applications", job: small, table: true},
		{name: "rules", title: "GET 1 KB, 20 hosts × 5 rules", rounds: preciseRounds, job: with(get(pathShopKB), func(j *Job) { j.Hosts = hostNames() })},
		{name: "static", title: "Static 10 KB file", job: get(pathStatic)},
		{name: "static-many", title: "40,000 static files", job: get(pathFiles)},
		{name: "h2-static-many", title: "HTTP/2, 40,000 static files", job: with(get(pathFiles), h2)},
		{name: "precompressed", title: "Precompressed 744 KB file", job: with(get(pathScript), func(j *Job) { j.Gzip = true })},
		{name: "gzip", title: "gzip of a 50 KB page", job: with(get(pathPage), func(j *Job) { j.Gzip = true })},
		{name: "first-visit", title: "First visit, compressed: 30 requests for 1.3 MB", settle: brotliTime,
			job: with(visit, func(j *Job) { j.Gzip = true })},
		{name: plainVisitScenario, title: "First visit, uncompressed", job: visit},
		{name: "tls", title: "TLS, GET 1 KB", job: with(small, secure)},
		{name: "tls-connect", title: "TLS, a full handshake per request", job: with(connect, secure)},
		{name: "tls-burst", title: "1,500 concurrent RSA handshakes", rsa: true, rounds: briefRounds,
			job: with(small, func(j *Job) { secure(j); j.Clients, j.Burst = 1500, true })},
		{name: "https-workers", title: "HTTPS workers, 50 host names, 200 requests/s", rounds: longRounds,
			warm: 4000 * ms, measure: 2000 * ms, job: with(small, func(j *Job) { j.Sites, j.Rate = siteCount, 200 })},
		{name: "h2", title: "HTTP/2, GET 1 KB", rounds: preciseRounds, job: with(small, h2)},
		{name: "h2-get100k", title: "HTTP/2, GET 100 KB", rounds: preciseRounds, job: with(large, h2)},
		{name: "h2-post10k", title: "HTTP/2, POST 10 KB", rounds: preciseRounds, job: with(post, h2)},
		{name: "h2-upload", title: "HTTP/2, POST 64 MiB at 50 ms and 400 Mbit/s", rounds: longRounds,
			job: Job{Kind: "h2", Method: "POST", Path: pathUpload, Body: uploadBody, Clients: 1, Link: link{50 * ms, 400e6}}},
		{name: "grpc", title: "gRPC, a unary call", job: with(get(pathCall), func(j *Job) { h2(j); j.Method = "POST" })},
		{name: tracedScenario, title: "GET 1 KB, traced in make cost", job: small, optional: true},
		{name: limitedScenario, title: "GET 1 KB, with concurrency limits in quorate", job: small, optional: true},
		{name: zonedScenario, title: "GET 1 KB, with two zones in quorate", job: small, optional: true},
		{name: sitesScenario, title: "GET 1 KB, with 1,000 declared sites in quorate", job: small, optional: true},
		{name: "h2-streams", title: "HTTP/2, 100 streams on one connection", optional: true,
			job: with(small, func(j *Job) { j.Kind, j.Clients, j.Streams = "h2", 1, 100 })},
		{name: "ajp-get1k", title: "AJP, GET 1 KB", job: small, packet: 8 << 10},
		{name: "ajp-get100k", title: "AJP, GET 100 KB", job: large, packet: 64 << 10},
		{name: "ajp-post10k", title: "AJP, POST 10 KB", job: post, packet: 8 << 10},
		{name: "tcp-bulk", title: "TCP, transfers of 100 KB", job: large, tcp: true},
		{name: "tcp-messages", title: "TCP, small messages", job: get(pathEcho), tcp: true},
		{name: "tcp-connect", title: "TCP, a connection per message", job: connect, tcp: true},
		{name: "idle-tcp", title: "Idle TCP connection", job: idle("http", pathEcho), tcp: true},
		{name: "idle-websocket", title: "Idle WebSocket", job: idle("http", pathEcho)},
		{name: "idle-events", title: "Idle event stream", job: idle("http", pathEvents)},
		{name: "idle-poll", title: "Long poll", job: idle("http", pathPoll), optional: true},
		{name: "idle-http", title: "Idle keep-alive connection", job: idle("http", pathKB)},
		{name: "idle-tls", title: "Idle TLS connection", job: idle("tls", pathKB), optional: true},
		{name: "idle-h2", title: "Idle HTTP/2 connection", job: idle("h2", pathKB)},
		{name: "idle-trio", title: "Idle cluster of three replicas", trio: true, allCPUs: true, rounds: longRounds, measure: idleWindow},
	}
	return append(list, cacheScenarios()...)
}

// metric is a value that is computed from a Result. Except for throughput, lower is better.
type metric struct {
	title    string
	decimals int
	of       func(Result) float64
}

var (
	cpu         = &metric{"CPU µs", 1, func(r Result) float64 { return r.CPU / float64(r.Requests) * 1e6 }}
	throughput  = &metric{"requests/s", 0, func(r Result) float64 { return float64(r.Requests) / r.Seconds }}
	rss         = &metric{"RSS MiB", 0, func(r Result) float64 { return float64(r.RSS) / (1 << 20) }}
	p50         = &metric{"p50 µs", 0, func(r Result) float64 { return r.Latency.P50 }}
	p99         = &metric{"p99 µs", 0, func(r Result) float64 { return r.Latency.P99 }}
	p999        = &metric{"p99.9 µs", 0, func(r Result) float64 { return r.Latency.P999 }}
	idleConns   = &metric{"connections", 0, func(r Result) float64 { return float64(r.Requests) }}
	idleMemory  = &metric{"KiB each", 1, func(r Result) float64 { return float64(r.RSS-r.Before) / float64(r.Requests) / 1024 }}
	idleCPU     = &metric{"CPU % of a core", 2, func(r Result) float64 { return r.CPU / r.Seconds * 100 }}
	disconnect  = &metric{"disconnect ms", 0, func(r Result) float64 { return r.Disconnect.Seconds() * 1000 }}
	opened      = &metric{"% that connect", 1, func(r Result) float64 { return float64(r.Opened) / float64(r.Requests) * 100 }}
	duration    = &metric{"duration ms", 0, func(r Result) float64 { return r.Seconds * 1000 }}
	longestWait = &metric{"longest wait ms", 0, func(r Result) float64 { return r.LongestWait.Seconds() * 1000 }}
	meanWait    = &metric{"mean ms", 0, func(r Result) float64 { return r.MeanWait.Seconds() * 1000 }}
	p99Wait     = &metric{"p99 ms", 0, func(r Result) float64 { return r.Latency.P99 / 1000 }}
	delayed     = &metric{"% over 200 ms", 1, func(r Result) float64 { return float64(r.Delayed) / float64(r.Requests) * 100 }}
)

// bestPeer stands for the other proxy against which quorate does worst in a scenario.
const bestPeer = "best peer"

// goal is an upper limit on one of quorate's metrics, in the series that goalSeries returns.
type goal struct {
	metric *metric
	over   string // the peer to which the limit is a ratio, or "" for an absolute limit
	limit  float64
}

var streamGoals = []goal{{idleMemory, "haproxy", 2}, {idleCPU, "", 1}, {disconnect, "", 1000}}

// goals holds the goals by scenario name.
var goals = map[string][]goal{
	"everyday":        {{cpu, bestPeer, 1}},
	"browser":         {{cpu, bestPeer, 0.9}},
	"many-clients":    {{cpu, "nginx", 1.6}},
	"slow-workers":    {{cpu, "nginx", 1.3}},
	"equal-workers":   {{p99Wait, bestPeer, 1.2}},
	"one-slow-worker": {{p99Wait, "haproxy", 0.25}},
	"pausing-workers": {{delayed, "haproxy", 0.9}},
	"static-many":     {{cpu, "nginx", 1.9}},
	"precompressed":   {{cpu, "nginx", 1.2}},
	"h2-static-many":  {{cpu, "nginx", 1.2}},
	"tls-burst":       {{longestWait, "haproxy", 2.5}},
	"https-workers":   {{opened, "", 5}},
	"h2-upload":       {{duration, "nginx", 1.2}},
	"get1k":           {{cpu, bestPeer, 1.2}},
	"get100k":         {{cpu, bestPeer, 1}},
	"post10k":         {{cpu, bestPeer, 1.05}},
	"connect":         {{cpu, bestPeer, 1.1}},
	"websocket":       {{cpu, bestPeer, 1}},
	"open4000":        {{cpu, "haproxy", 1.15}, {p99, "haproxy", 1}},
	"rules":           {{cpu, bestPeer, 1.25}},
	"static":          {{cpu, bestPeer, 1.3}},
	"gzip":            {{cpu, bestPeer, 1}},
	"first-visit":     {{cpu, bestPeer, 0.25}},
	"tls":             {{cpu, bestPeer, 1.15}},
	"tls-connect":     {{cpu, bestPeer, 2}},
	"h2":              {{cpu, bestPeer, 1.1}},
	"h2-get100k":      {{cpu, bestPeer, 1}},
	"h2-post10k":      {{cpu, bestPeer, 1}},
	"h2-streams":      {{cpu, "haproxy", 1}},
	"grpc":            {{cpu, "caddy", 0.5}, {cpu, "haproxy", 2}},
	"ajp-get1k":       {{cpu, "httpd", 0.35}},
	"ajp-get100k":     {{cpu, "httpd", 0.45}},
	"ajp-post10k":     {{cpu, "httpd", 0.35}},
	"tcp-bulk":        {{cpu, "haproxy", 1.1}},
	"tcp-messages":    {{cpu, "haproxy", 1.1}},
	"tcp-connect":     {{cpu, "haproxy", 1.1}},
	"idle-tcp":        {{idleMemory, "", 10}, {idleCPU, "", 1}, {disconnect, "", 1000}},
	"idle-websocket":  streamGoals,
	"idle-events":     streamGoals,
	"idle-h2":         {{idleMemory, "nginx", 1.5}},
	"idle-poll":       streamGoals,
}
