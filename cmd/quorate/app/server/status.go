package server

import (
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/admin/control/status/statusline"
	"github.com/quorate/quorate/cmd/quorate/app/floatingip"
	"github.com/quorate/quorate/internal/textfmt"
)

// statusLine returns the first line of `quorate status`.
func (s *Server) statusLine() string {
	// The packages' scripts look for the first words.
	if s.restarts.Last().State == api.RestartRunning {
		return restartingStatus
	}
	if last, hasFailed := s.restarts.recentFailure(); hasFailed {
		return textfmt.Plain("Restart failed at " + last.Started.Format("15:04:05.000") + " UTC: " + last.Error)
	}
	now := s.currentStatus()
	return textfmt.Plain(statusline.Of(&now, time.Now(), false)) // no colours, because systemctl prints it
}

// currentStatus returns the status based on the latest peer reports, without querying the peers.
func (s *Server) currentStatus() api.Status {
	status, memory := clusterstatus.BuildAndRemember(s.statusInput())
	s.lastStatus.Store(&memory)
	return status
}

// statusInput collects what the components know.
func (s *Server) statusInput() *clusterstatus.Input {
	in := &clusterstatus.Input{
		Raft:     s.replica.Status(),
		View:     s.queries.View(),
		State:    s.replica.State().State,
		Previous: *s.lastStatus.Load(),
		Self: api.Self{
			ID:        s.replica.ID(),
			Name:      s.cfg.Replica.Name,
			Version:   s.options.Version,
			StartedAt: s.start.UTC(),
			Ready:     len(s.notReady()) == 0,
			Addresses: s.listenAddresses(),

			OldProcesses: s.old.describe(),
		},
		Config:       s.cfg,
		LatestConfig: s.latestCfg.Load(),
		RaftProblems: s.replica.Problems(),
		Removed:      s.replica.IsRemoved(),
		Hints:        s.gossipHints(),
		LastChange:   s.lastChange.Load(),
		Queues:       s.concurrency.Usage(),
		Traffic:      s.proxy.Stats(),
	}
	in.FloatingIPs = floatingip.Describe(in.State, s.floating.Statuses())
	if s.gossip != nil {
		in.SilentSeeds = s.gossip.SilentSeeds()
	}
	in.Deployed = clusterstatus.CountDeployed(in.Table.Nodes(), s.deployCounts.Load())
	s.deployCounts.Store(in.Deployed)
	in.OpenRules = clusterstatus.FindOpenRules(in.Table, in.Now, s.openRules.Load())
	s.openRules.Store(in.OpenRules)
	in.Undeployed = s.proxy.Undeployed() // after the table, so that it has every undeployment that the table shows
	in.RefusedHosts = s.proxy.RefusedHosts()
	for _, r := range in.State.Rolls() {
		in.Rolls = append(in.Rolls, s.queries.Roll(r))
	}
	for _, r := range in.State.Rollouts() {
		in.Rollouts = append(in.Rollouts, s.queries.RolloutProgress(in.State, r))
	}
	automatic := stateview.CertificatesOf(in.State, in.Now, s.acme.store.Summary)
	in.Certificates = append(automatic, s.certificates.DescribeFiles(in.Now)...)
	return in
}
