package workload

import (
	"context"
	"net/http"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// Watch records changes in what the replicas report about the leader and about the reachability of
// workers.
type Watch struct {
	record *history.Writer
	leader history.Operation
	reach  map[[2]string]bool // last reported reachability, by replica and worker
}

// NewWatch returns a Watch that writes to record.
func NewWatch(record *history.Writer) *Watch {
	return &Watch{record: record, reach: map[[2]string]bool{}}
}

// Leader processes one poll of all replicas. The named argument lists the leader that each
// responding replica reported. A leader is recorded only if a majority of all replicas report it.
func (w *Watch) Leader(asked time.Time, replicas int, named []string) {
	votes, name := map[string]int{}, ""
	for _, n := range named {
		if votes[n]++; votes[n] > replicas/2 {
			name = n
		}
	}
	if name != w.leader.Who {
		w.End()
		w.leader = history.Operation{Kind: history.Leader, Who: name, Began: asked}
	}
	w.leader.Ended = time.Now()
}

// Reach processes a replica's report of whether it can reach a worker.
func (w *Watch) Reach(asked time.Time, replica, worker string, can bool) {
	pair := [2]string{replica, worker}
	if before, old := w.reach[pair]; old && before == can {
		return
	}
	w.reach[pair] = can
	o := history.Operation{Kind: history.Reach, Who: worker, Via: replica, Saw: "no", Began: asked, Ended: time.Now(), Outcome: history.OK}
	if can {
		o.Saw = "yes"
	}
	w.record.Add(o)
}

// End records the current leader's period of leadership, if there is a leader.
func (w *Watch) End() {
	if w.leader.Who != "" {
		w.record.Add(w.leader)
	}
}

// ReadInfo sends INFO to a replica and records a history.Look operation for each of the workers. It
// records nothing if the request fails, because the replica is then down or still starting.
func ReadInfo(ctx context.Context, send Send, r Replica, record *history.Writer, workers ...string) {
	o := history.Operation{Who: "reader", Via: r.Name, Began: time.Now(), Outcome: history.OK}
	a, err := send(ctx, r.MCMP, "INFO", "/", "")
	if err != nil || a.Status != http.StatusOK {
		return
	}
	if a.Age != "" {
		o.Outcome = history.Unknown
	}
	o.Ended = time.Now()
	looks, err := history.Looks(o, a.Body, workers...)
	if err != nil {
		o.Kind, o.What, o.Outcome, o.Note = history.Look, "INFO", history.Refused, err.Error()
		looks = append(looks, o)
	}
	for _, o := range looks {
		record.Add(o)
	}
}
