package raftnode

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
)

// A workerQuery requests the part of a Report that concerns one worker and one of its contexts.
type workerQuery struct {
	Route   fsm.JVMRoute `json:"route"`
	Context fsm.Path     `json:"context"`
}

// AskAbout returns the other members with current reports on a worker and its context p. Those reports
// have only the fields of Config.WorkerReport, so the cost does not depend on the number of workers. A
// member that does not respond keeps its last periodic report. Like AskPresent, it skips the peers
// whose last exchange failed, unless they have just restarted.
func (r *Replica) AskAbout(ctx context.Context, route fsm.JVMRoute, p fsm.Path) []Member {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	members := r.Peers()
	var wg sync.WaitGroup
	for i := range members {
		if m := &members[i]; r.peers.mayRespond(m.ID, time.Now()) {
			wg.Go(func() { *m = r.askMember(ctx, *m, workerQuery{route, p}) })
		}
	}
	wg.Wait()
	return members
}

func (r *Replica) askMember(ctx context.Context, m Member, q workerQuery) Member {
	var report Report
	asked := time.Now()
	err := r.callPeer(ctx, m.ID, "/v1/worker", q, &report)
	if err == nil {
		m.Reachable = true
		m.Report = report.sorted()
		m.ReportAge = time.Since(asked)
		return m
	}
	r.recordCallError(ctx, m.ID, asked, err)
	members := r.Peers()
	if i := slices.IndexFunc(members, func(x Member) bool { return x.ID == m.ID }); i >= 0 {
		return members[i]
	}
	return m
}
