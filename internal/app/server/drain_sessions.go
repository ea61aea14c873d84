package server

import (
	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/sessioncount"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// maxReportedSessions limits the session hashes in one report, however many workers are draining.
const maxReportedSessions = 32 << 10

// maxDrainsWithClients limits the drains for which a report names clients.
const maxDrainsWithClients = 100

// drainingReport describes this replica's remaining traffic and sessions for its report.
func (s *Server) drainingReport() (list []raftnode.Draining) {
	all := s.proxy.Draining()
	clients := s.proxy.DrainClients(all[:min(len(all), maxDrainsWithClients)])
	for _, d := range all {
		seen, complete := s.proxy.SeenSessions(d.Route, d.Path)
		seen = seen.Limit(maxReportedSessions / len(all))
		list = append(list, raftnode.Draining{Route: d.Route, Context: d.Path, Requests: d.Requests, Idle: d.Idle.Milliseconds(),
			Sessions: &raftnode.SeenSessions{Sample: seen, Complete: complete}})
	}
	for i := range clients {
		list[i].Clients = &clients[i]
	}
	return list
}

// drainSessions merges the sessions that the members have seen on a worker or context. It returns
// nil if none of the applications has a session_timeout.
func drainSessions(t *route.Table, r fsm.JVMRoute, p fsm.Path, members []raftnode.Member) *admin.DrainSessions {
	timeout, unset := t.SessionTimeout(r, p)
	if timeout == 0 {
		return nil
	}
	var all sessioncount.Sample
	complete := 0
	for _, m := range members {
		if d := m.Report.DrainingOf(r, p); m.Reachable && d != nil && d.Sessions != nil {
			all = all.Union(d.Sessions.Sample)
			if d.Sessions.Complete {
				complete++
			}
		}
	}
	return &admin.DrainSessions{Count: all.Count(), Estimated: all.Level > 0, Partial: complete < len(members), Timeout: timeout.Seconds(), Untracked: unset}
}
