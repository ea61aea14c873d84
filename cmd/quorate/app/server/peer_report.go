package server

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/cmd/quorate/app/deadworkers"
	"github.com/quorate/quorate/cmd/quorate/app/wiring"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/dnscache"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/raftnode"
)

// Some state is local to each replica and never enters the Raft log. Replicas exchange it in
// reports once per second. See "Replicated and local state" in docs/internals/architecture.md.

// peerReport returns this replica's report for its peers. It is called only while the replica is
// running, so all components are open.
func (s *Server) peerReport() raftnode.Report {
	unchecked := s.proxy.Unchecked() // call before Unreachable, or a worker whose first check fails in between would appear in neither list
	unreachable := s.proxy.Unreachable()
	now := time.Now()
	r := raftnode.Report{
		Ready:         len(s.notReady()) == 0,
		Addresses:     raftnode.Addresses(s.listenAddresses()),
		Unreachable:   unreachable,
		Deaths:        deadworkers.Deaths(s.proxy),
		Unchecked:     unchecked,
		Shared:        s.sharedKeyDrift(),
		Local:         s.localDigests.Published(),
		Certificates:  s.certificates.ExpiringSoon(now),
		ExpiringSince: s.certificates.ExpiringSince(now),
		CRLs:          s.certificates.OverdueCRLs(now),
		ACME:          s.acmeReport(),
		Heard:         wiring.Heard(s.mcmp.Heard()),
		Refused:       s.recentRefusals(),
		Saturated:     s.saturatedPools(),
		Queues:        s.activeQueues(),
		LocalFailures: s.localFailures(),
		Unhealthy:     unhealthyContexts(s.proxy),
		Applications:  s.applicationErrors(),
		Rollouts:      s.rollouts.WithLosses(s.proxy.Table().RolloutOutcomes()),
		TokensUsed:    s.admin.TokenUses(),
		Purges:        s.obeyedPurges(),
		Moved:         s.control.LastTransfer(),
	}
	for _, w := range unreachable {
		if since := s.proxy.ReachableSince(w); !since.IsZero() {
			if r.LostFor == nil {
				r.LostFor = map[fsm.JVMRoute]int64{}
			}
			r.LostFor[w] = time.Since(since).Milliseconds()
		}
	}
	for _, f := range s.proxy.InFlightAll() {
		r.InFlight = append(r.InFlight, raftnode.InFlight{Route: f.Route, Context: f.Path, Requests: f.Requests})
	}
	table := s.proxy.Table()
	r.Provisional, r.Doubts = wiring.ProvisionalWorkers(table), s.mcmp.Doubts()
	r.Obstacles = clusterstatus.ObstaclesToReport(table)
	r.Draining = s.drainingReport(s.proxy.Draining())
	r.Sessions = s.sessionApps.Current()
	r.Waiting = s.waitingReport()
	r.Unpublished, r.Unused = s.unpublishedReport()
	r.DrainingHosts = s.drainingReport(table.DrainingHosts(s.proxy.Uptime()))
	return r
}

// workerReport returns the part of peerReport that a peer needs to handle a worker's message.
func (s *Server) workerReport(route fsm.JVMRoute, p fsm.Path) (r raftnode.Report) {
	r.InFlight = []raftnode.InFlight{{Route: route, Context: p, Requests: s.proxy.InFlight(route, p)}}
	if h, ok := s.mcmp.HeardFrom(route); ok {
		r.Heard = wiring.Heard(map[fsm.JVMRoute]mcmp.Heard{route: h})
	}
	table := s.proxy.Table()
	n := table.Node(string(route))
	if n != nil && table.IsProvisional(n) {
		r.Provisional = []fsm.JVMRoute{route}
	}
	if isReachable, _ := s.proxy.Reachable(route); n != nil && !isReachable {
		r.Unreachable = []fsm.JVMRoute{route}
	}
	return r
}

// gossipHints returns the other replicas known through gossip.
func (s *Server) gossipHints() []raftnode.Hint {
	if s.gossip == nil {
		return nil
	}
	return wiring.Hints(s.gossip.Members(), s.replica.ID())
}

// maxReportedUnhealthy bounds the unhealthy applications in a replica's report and in its metrics.
const maxReportedUnhealthy = 2000

// unhealthyContexts lists the applications that this replica has found unhealthy.
func unhealthyContexts(p *proxy.Proxy) (list []raftnode.Unhealthy) {
	findings := p.HealthFindings()
	for _, f := range findings[:min(len(findings), maxReportedUnhealthy)] {
		list = append(list, raftnode.Unhealthy{Route: fsm.JVMRoute(f.Node.Route), VHost: f.VHost, Context: f.Context.Path, Alias: observation.FirstAlias(f.Aliases()),
			State: f.State, Reason: f.Reason, Age: time.Since(f.Since).Milliseconds(), AllFailing: f.AllFailing, Barred: f.Barred, Standby: f.IsStandby})
	}
	return list
}

func (s *Server) waitingReport() map[string]int {
	counts := map[string]int{}
	for id, requests := range s.proxy.WaitingRequests() {
		counts[id.String()] = requests
	}
	return counts
}

// unpublishedReport lists the applications that this replica's clients keep asking for in vain. Of those and the
// ones in its peers' reports, it also returns those that have had no users here.
func (s *Server) unpublishedReport() (own []raftnode.Unpublished, unused []string) {
	for _, x := range s.proxy.Unpublished() {
		own = append(own, raftnode.Unpublished{Application: x.Application.String(), Host: textfmt.Plain(x.Host), Cause: x.Cause, Remedy: x.Remedy})
	}
	all := slices.Clone(own)
	for _, m := range s.replica.Peers() {
		all = append(all, m.Report.Unpublished...)
	}
	for _, x := range all {
		if !s.proxy.HasHadUsers(appid.Parse(x.Application)) && !slices.Contains(unused, x.Application) {
			unused = append(unused, x.Application)
		}
	}
	return own, unused
}

// maxReportedSessions limits the session hashes in one report, however many workers are draining.
const maxReportedSessions = 32 << 10

// maxDrainsWithClients limits the drains for which a report names clients.
const maxDrainsWithClients = 100

// drainingReport describes this replica's remaining traffic and sessions for its report.
func (s *Server) drainingReport(all []proxy.Draining) (list []raftnode.Draining) {
	clients := s.proxy.DrainClients(all[:min(len(all), maxDrainsWithClients)])
	for _, d := range all {
		seen, complete := s.proxy.Table().SeenSessionsOf(d.Route, d.Application(), s.proxy.Uptime())
		seen = seen.Limit(maxReportedSessions / len(all))
		list = append(list, raftnode.Draining{Route: d.Route, Context: d.Path, Host: d.Host, Requests: d.Requests, Idle: d.Idle.Milliseconds(),
			Sessions: &raftnode.SeenSessions{Sample: seen, Complete: complete}})
	}
	for i := range clients {
		list[i].Clients = &clients[i]
	}
	return list
}

// maxAuthFailures is how many authentication failures each replica reports.
const maxAuthFailures = 10

// localFailures lists this replica's unusable roots, password files, authentication services, TLS
// files, name servers, trace collector and history files, and its recent panics, for its report.
func (s *Server) localFailures() (list []raftnode.LocalFailure) {
	add := func(code, detail string, since time.Time) {
		list = append(list, raftnode.LocalFailure{Code: code, Detail: detail, Age: time.Since(since).Milliseconds()})
	}
	if r, ok := s.proxy.Refusals(); ok {
		add(problem.ClientsRefused, fmt.Sprintf("has refused %d clients: %v", r.Count, r.Cause), r.Since)
	}
	for _, r := range s.proxy.UnusableRoots() {
		add(problem.RootUnusable, "cannot serve static files from "+r.Root+": "+r.Reason, r.Since)
	}
	all := s.proxy.AuthProblems()
	for _, p := range all[:min(len(all), maxAuthFailures)] {
		add(problem.AuthFailing, p.Detail, p.Since)
	}
	for _, w := range s.certificates.ReloadFailures() {
		add(problem.TLSFileUnusable, "cannot reload a TLS file: "+w.Failure.Error(), w.FailingSince)
	}
	for _, gap := range s.certificates.Gaps(s.proxy.Table().State(), time.Now()) {
		add(problem.CertificateMissing, gap.Detail, gap.Since)
	}
	if last, hasFailed := s.restarts.recentFailure(); hasFailed {
		add(problem.RestartFailed, "has failed to restart, and keeps its previous process: "+last.Error, last.Started)
	}
	if f := s.tracer.Failure(); f != nil && time.Since(f.Since) >= persistentTraceFailure {
		add(problem.TraceExportFailing, "cannot export traces: "+f.Err.Error(), f.Since)
	}
	if failures := dnscache.System.Failures(); len(failures) > 0 {
		var hosts []string
		for _, f := range failures {
			hosts = append(hosts, f.Host)
		}
		first := slices.MinFunc(failures, func(a, b dnscache.Failure) int { return a.Since.Compare(b.Since) })
		add(problem.DNSFailing, "cannot resolve "+textfmt.Some(hosts, 3)+" in DNS ("+first.Cause+"), and uses the last known addresses", first.Since)
	}
	if damaged := s.scrubber.Damaged(); len(damaged) > 0 {
		var files []string
		for _, d := range damaged {
			files = append(files, d.Path+" ("+d.Err.Error()+")")
		}
		add(problem.HistoryDamaged, "has damaged files in its history: "+textfmt.Some(files, 3), damaged[0].Since)
	}
	return append(list, recentPanics()...)
}

// maxSaturatedPools is how many saturated pools each replica reports.
const maxSaturatedPools = 10

// saturatedPools lists this replica's saturated connection pools for its report.
func (s *Server) saturatedPools() (list []raftnode.SaturatedPool) {
	pools := s.proxy.SaturatedPools()
	for _, p := range pools[:min(len(pools), maxSaturatedPools)] {
		list = append(list, raftnode.SaturatedPool{Route: p.Worker, Limit: s.proxy.Settings().Upstream.MaxConnections, Age: time.Since(p.Since).Milliseconds()})
	}
	return list
}

// recentRefusals lists the workers that this replica has recently rejected, for its peer report.
func (s *Server) recentRefusals() (list []raftnode.Refused) {
	for _, r := range s.mcmp.Refused() {
		if len(list) < clusterstatus.MaxRefused {
			list = append(list, raftnode.Refused{Worker: r.Worker, Source: r.Source, Why: r.Why, Age: time.Since(r.At).Milliseconds()})
		}
	}
	return list
}
