package raftnode

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
)

// SetExpireAfter replaces Config.ExpireAfter while the replica runs.
func (r *Replica) SetExpireAfter(d time.Duration) { r.expireAfter.Store(int64(d)) }

// ExpireAfter returns the current value of Config.ExpireAfter.
func (r *Replica) ExpireAfter() time.Duration { return time.Duration(r.expireAfter.Load()) }

// expireWorkers removes workers that are permanently gone. A worker expires if no reachable replica
// has connected to it or received a STATUS message from it for the whole of Config.ExpireAfter. The
// reachable replicas must form a quorum. The period restarts with each new leader. Static workers
// never expire.
func (l *leadership) expireWorkers(now time.Time) {
	after := l.r.ExpireAfter()
	if after <= 0 || now.Sub(l.expiryChecked) < min(after/4, 5*time.Second) {
		return
	}
	l.expiryChecked = now
	reports := l.r.workerReports()
	unreachable := unreachableWorkers(reports, 0)
	lost := unreachableWorkers(reports, after)
	since := make(map[fsm.JVMRoute]time.Time)
	var expired []fsm.Command
	for _, route := range unreachable {
		if n := l.committedState().Node(route); n == nil || n.Removed != 0 || n.Config.Fixed {
			continue
		}
		since[route] = now
		if first, ok := l.unreachableSince[route]; ok {
			since[route] = first
		}
		if _, isLost := slices.BinarySearch(lost, route); !isLost || now.Sub(since[route]) < after || l.r.pauses.awakeFor() < after {
			continue
		}
		cmd := l.r.systemCommand(fsm.OpExpire)
		cmd.Route, cmd.Reason = route, "unreachable for "+formatDuration(after)
		expired = append(expired, cmd)
	}
	l.unreachableSince = since
	for batch := range slices.Chunk(expired, maxCommands) {
		if a := l.awaitResult(l.enqueueProposal(l.ctx, batch, false)); a.err != nil && l.ctx.Err() == nil {
			l.r.log.Debug("failed to remove expired workers", "worker", string(batch[0].Route), "count", len(batch), "error", a.err)
		}
	}
}

// workerReports returns the reports of all reachable members, including this replica, with the
// STATUS ages brought up to date. It returns nil if those members are not a quorum.
func (r *Replica) workerReports() []Report {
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
// replica has received a STATUS message within the given duration. The result is sorted.
func unreachableWorkers(reports []Report, after time.Duration) []fsm.JVMRoute {
	votes := map[fsm.JVMRoute]int{}
	for _, r := range reports {
		for _, route := range r.Unreachable {
			votes[route]++
		}
	}
	for _, r := range reports {
		for _, h := range r.Heard {
			if h.Age < after.Milliseconds() {
				delete(votes, h.Route)
			}
		}
	}
	maps.DeleteFunc(votes, func(_ fsm.JVMRoute, n int) bool { return n < len(reports) })
	return slices.Sorted(maps.Keys(votes))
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
