package raftnode

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
)

// SetExpireAfter replaces Config.ExpireAfter while the replica runs.
func (r *Replica) SetExpireAfter(d time.Duration) { r.expireAfter.Store(int64(d)) }

// expireWorkers removes workers that are permanently gone. A worker expires if no reachable replica
// has connected to it or received a STATUS message from it for the whole of Config.ExpireAfter. The
// reachable replicas must form a quorum. The period restarts with each new leader. Static workers
// never expire.
func (l *leadership) expireWorkers(now time.Time) {
	after := time.Duration(l.r.expireAfter.Load())
	if after <= 0 || now.Sub(l.expiryChecked) < min(after/4, 5*time.Second) {
		return
	}
	l.expiryChecked = now
	reports := l.r.workerReports(now)
	unreachable, lost := unreachableWorkers(reports, 0), unreachableWorkers(reports, after)
	since := make(map[fsm.JVMRoute]time.Time)
	for _, n := range l.committedState().Nodes() {
		if n.Removed != 0 || n.Config.Fixed || !slices.Contains(unreachable, n.Route) {
			continue
		}
		since[n.Route] = now
		if first, ok := l.unreachableSince[n.Route]; ok {
			since[n.Route] = first
		}
		if now.Sub(since[n.Route]) < after || l.r.pauses.awakeFor() < after || !slices.Contains(lost, n.Route) {
			continue
		}
		cmd := l.r.systemCommand(fsm.OpExpire)
		cmd.Route, cmd.Reason = n.Route, "unreachable for "+formatDuration(after)
		if _, _, err := l.propose(l.ctx, cmd, false); err != nil && l.ctx.Err() == nil {
			l.r.log.Debug("failed to remove an expired worker", "worker", string(n.Route), "error", err)
		}
	}
	l.unreachableSince = since
}

// workerReports returns the reports of all reachable members, including this replica, with the
// STATUS ages brought up to date. It returns nil if those members are not a quorum.
func (r *Replica) workerReports(now time.Time) []Report {
	var list []Report
	for _, m := range r.Members() {
		if !m.Reachable {
			continue
		}
		rep := m.Report
		rep.Heard = slices.Clone(rep.Heard)
		for i := range rep.Heard {
			rep.Heard[i].Age += m.ReportAge.Milliseconds()
		}
		list = append(list, rep)
	}
	if s := r.Status(); s.LiveVoters < s.Quorum {
		return nil
	}
	return list
}

// unreachableWorkers returns the workers that every report lists as unreachable and from which no
// replica has received a STATUS message within the given duration.
func unreachableWorkers(reports []Report, after time.Duration) []fsm.JVMRoute {
	if len(reports) == 0 {
		return nil
	}
	lost := slices.Clone(reports[0].Unreachable)
	return slices.DeleteFunc(lost, func(w fsm.JVMRoute) bool {
		return slices.ContainsFunc(reports, func(r Report) bool {
			return !slices.Contains(r.Unreachable, w) || slices.ContainsFunc(r.Heard, func(h Heard) bool {
				return h.Route == w && h.Age < after.Milliseconds()
			})
		})
	})
}

// formatDuration formats d without trailing zero units: "5m" instead of "5m0s".
func formatDuration(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
