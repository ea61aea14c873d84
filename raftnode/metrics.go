package raftnode

import "github.com/prometheus/client_golang/prometheus"

// metrics holds the Prometheus metrics of a replica. Gauges are computed at scrape time.
// docs/metrics.md lists all metrics.
type metrics struct {
	leaderChanges prometheus.Counter
	commands      prometheus.Counter
	commit, fsync prometheus.Histogram

	voters, wanted, tolerance, hasLeader        *prometheus.Desc
	reachable, skew                             *prometheus.Desc
	leader, term, lastIndex, commitIndex, index *prometheus.Desc
	snapshots, differs, free                    *prometheus.Desc
	archiveBytes, archiveGaps                   *prometheus.Desc
}

func newMetrics() *metrics {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("quorate_"+name, help, labels, nil)
	}
	// The buckets range from an fsync on a fast disk to a commit that waits for a slow disk.
	buckets := []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5}
	return &metrics{
		leaderChanges: prometheus.NewCounter(prometheus.CounterOpts{Name: "quorate_raft_leader_changes_total", Help: "Leader changes observed by this replica."}),
		commands:      prometheus.NewCounter(prometheus.CounterOpts{Name: "quorate_raft_commands_total", Help: "Commands applied from the Raft log."}),
		commit:        prometheus.NewHistogram(prometheus.HistogramOpts{Name: "quorate_raft_commit_duration_seconds", Help: "Time from submitting an entry to Raft until it is applied, measured on the leader.", Buckets: buckets}),
		fsync:         prometheus.NewHistogram(prometheus.HistogramOpts{Name: "quorate_raft_fsync_duration_seconds", Help: "Duration of a durable write to the Raft log.", Buckets: buckets}),
		voters:        desc("cluster_voters", "Voters in the cluster's configuration."),
		wanted:        desc("cluster_wanted_voters", "Target number of voters."),
		tolerance:     desc("cluster_failure_tolerance", "Additional voters that can fail without losing quorum."),
		hasLeader:     desc("cluster_has_leader", "1 if this replica knows of a leader."),
		reachable:     desc("replica_reachable", "1 if the peer replica is reachable.", "peer"),
		skew:          desc("replica_clock_skew_seconds", "Minimum amount by which the peer's clock is ahead of this replica's clock (negative if behind).", "peer"),
		leader:        desc("raft_leader", "1 if this replica is the leader."),
		term:          desc("raft_term", "Current Raft term."),
		lastIndex:     desc("raft_last_index", "Last index of the Raft log."),
		commitIndex:   desc("raft_commit_index", "Last index known to be committed."),
		index:         desc("raft_applied_index", "Raft log index of the state used for routing."),
		snapshots:     desc("raft_snapshots_installed_total", "Snapshots restored, including the one loaded at startup."),
		free:          desc("data_free_bytes", "Free disk space for the data directory."),
		differs:       desc("state_differs", "1 if another replica's state differs at the same index."),
		archiveBytes:  desc("archive_bytes", "Size of the archive used for replay."),
		archiveGaps:   desc("archive_gaps_total", "Gaps detected in the archive, including those that were later filled."),
	}
}

// Describe implements prometheus.Collector.
func (r *Replica) Describe(ch chan<- *prometheus.Desc) {
	m := r.metrics
	for _, c := range []prometheus.Collector{m.leaderChanges, m.commands, m.commit, m.fsync} {
		c.Describe(ch)
	}
	for _, d := range []*prometheus.Desc{m.voters, m.wanted, m.tolerance, m.hasLeader, m.reachable, m.skew, m.leader, m.term, m.lastIndex, m.commitIndex, m.index, m.snapshots, m.differs, m.archiveBytes, m.archiveGaps, m.free} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (r *Replica) Collect(ch chan<- prometheus.Metric) {
	m := r.metrics
	for _, c := range []prometheus.Collector{m.leaderChanges, m.commands, m.commit, m.fsync} {
		c.Collect(ch)
	}
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	s := r.Status()
	gauge(m.voters, float64(s.Voters))
	gauge(m.wanted, float64(s.Wanted))
	gauge(m.tolerance, float64(s.Tolerance))
	gauge(m.hasLeader, boolToFloat(s.Leader != ""))
	gauge(m.leader, boolToFloat(s.Role == "leader"))
	gauge(m.term, float64(s.Term))
	gauge(m.lastIndex, float64(s.LastIndex))
	gauge(m.commitIndex, float64(s.CommitIndex))
	gauge(m.index, float64(s.AppliedIndex))
	ch <- prometheus.MustNewConstMetric(m.snapshots, prometheus.CounterValue, float64(r.fsm.Restores()))
	differs := false
	names := make(map[string]bool) // avoid duplicate series, because two members can briefly share a name
	for _, p := range r.Peers() {
		c, _ := r.peers.snapshotOf(p.ID)
		if !c.differs.IsZero() {
			differs = true
		}
		if !names[p.Name] {
			names[p.Name] = true
			gauge(m.reachable, boolToFloat(p.Reachable), p.Name)
			gauge(m.skew, c.skew.Seconds(), p.Name)
		}
	}
	gauge(m.differs, boolToFloat(differs))
	bytes, gaps := r.archiver.Stats()
	gauge(m.archiveBytes, float64(bytes))
	ch <- prometheus.MustNewConstMetric(m.archiveGaps, prometheus.CounterValue, float64(gaps))
	gauge(m.free, float64(r.ballast.Free.Load()))
}

func boolToFloat(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
