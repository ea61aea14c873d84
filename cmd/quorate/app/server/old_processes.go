package server

import (
	"context"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/handover"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/internal/procstat"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// The newest process of a replica speaks for the old ones: it counts what they serve as its own, in the limits,
// the drains, the metrics and the status, and it stops them when it stops.

// exitPollInterval is how often a process checks whether the old ones have exited.
const exitPollInterval = 20 * time.Millisecond

// oldProcesses implements proxy.OldProcesses.
type oldProcesses struct {
	handover.OldProcesses
	requests   route.Inherited // used only by OnChange
	counters   handover.Counters
	isTCPReset atomic.Bool
}

func (o *oldProcesses) AreRunning() bool { return len(o.List()) > 0 }

func (o *oldProcesses) ResetTCP() {
	o.isTCPReset.Store(true)
	o.Send(handover.Message{ResetTCP: true})
}

// remaining returns the number of their requests and tunnels.
func (o *oldProcesses) remaining() (requests int) {
	for _, p := range o.List() {
		requests += int(p.AllClients().Requests)
	}
	return requests
}

// describe lists each process once. It omits this one, which has an old Server after a failed restart.
func (o *oldProcesses) describe() (list []api.OldProcess) {
	for _, p := range o.List() {
		if p.PID == os.Getpid() {
			continue
		}
		i := slices.IndexFunc(list, func(other api.OldProcess) bool { return other.PID == p.PID })
		if i < 0 {
			i, list = len(list), append(list, api.OldProcess{PID: p.PID})
		}
		clients := p.AllClients()
		list[i].Requests += clients.Requests
		list[i].Connections += clients.AllConnections()
	}
	return list
}

// inherit implements handover.OldProcesses.OnChange.
func (s *Server) inherit(all []*handover.OldProcess) {
	var uses []route.Use
	var clients proxy.Clients
	var holders []*overload.Holder
	for _, p := range all {
		uses = append(uses, p.InFlight...)
		clients.Add(p.AllClients())
		holders = append(holders, &p.Slots)
	}
	s.old.requests.Set(s.proxy.Table(), uses, s.proxy.Uptime())
	s.proxy.Inherit(clients)
	s.concurrency.Inherit(holders)
}

// handleOldProcess implements handover.OldProcesses.OnMessage.
func (s *Server) handleOldProcess(m handover.Message) {
	if m.Counters != nil && s.cfg.Metrics.Enabled {
		s.old.counters.Add(m.Counters)
	}
	switch t := &s.takeover; {
	case m.TakeOver != nil:
		t.orders <- m.TakeOver
	case m.Routes > t.routes.Load():
		t.routes.Store(m.Routes)
	case m.Reload:
		raise(s.reloader.hup)
	case m.ReopenLogs:
		raise(s.reloader.usr1)
	}
}

// awaitOldProcesses waits until the old processes have exited, or ctx is done.
func (s *Server) awaitOldProcesses(ctx context.Context) {
	for range syncutil.Every(ctx, exitPollInterval) {
		if !slices.ContainsFunc(s.old.List(), s.mustAwait) {
			return
		}
	}
}

// mustAwait reports whether this process must outlast p. A process of 0.9.0 ignores the order to reset its TCP
// connections, and the next start must not wait for them.
func (s *Server) mustAwait(p handover.OldProcess) bool {
	isHTTP := func(use route.Use) bool {
		n := s.proxy.Table().Node(string(use.Route))
		return n == nil || !n.Record().Config.IsTCP()
	}
	return p.Clients != nil || !s.old.isTCPReset.Load() || slices.ContainsFunc(p.InFlight, isHTTP)
}

// shareMemoryLimit leaves the old processes the memory that they use, until ctx is canceled.
func (s *Server) shareMemoryLimit(ctx context.Context) error {
	for range syncutil.Every(ctx, time.Second) {
		var used int64
		for _, p := range s.old.describe() {
			if status, err := procstat.ReadStatus(p.PID); err == nil { // only Linux has it
				used += int64(status.RssAnon)
			}
		}
		hostenv.ReserveMemory(used)
	}
	return nil
}
