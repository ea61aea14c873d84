//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/procstat"
	"github.com/quorate/quorate/internal/syncutil"
)

// measureTrios measures the CPU time of an idle cluster of three replicas, for each build of
// quorate. The clusters run at the same time, so that both see the same host.
func (b *bench) measureTrios(ctx context.Context, s series, sc *scenario, out *Outcome) error {
	var trios []*localcluster.Cluster
	rounds := 0
	for _, p := range b.peers {
		if !sc.includesPeer(p) {
			continue
		}
		dir, err := os.MkdirTemp(b.dir, "trio-")
		if err != nil {
			return err
		}
		trio, err := localcluster.New(localcluster.Config{Program: b.programs[p.name], Dir: dir, Replicas: 3})
		if err != nil {
			return err
		}
		defer trio.Close()
		if err := withinMinute(ctx, trio.Start); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		trios, out.Cells, rounds = append(trios, trio), append(out.Cells, &Cell{Peer: p.name}), b.roundsFor(s, sc, p)
	}
	if len(trios) == 0 {
		return nil
	}
	if err := syncutil.Sleep(ctx, b.settle); err != nil {
		return err
	}
	others := measureOtherCPU()
	for range rounds {
		before, err := trioCPU(trios)
		if err != nil {
			return err
		}
		start := time.Now()
		if err := syncutil.Sleep(ctx, max(b.duration, sc.measure)); err != nil {
			return err
		}
		after, err := trioCPU(trios)
		if err != nil {
			return err
		}
		for i, c := range out.Cells {
			c.Rounds = append(c.Rounds, Result{CPU: after[i] - before[i], Seconds: time.Since(start).Seconds()})
		}
	}
	out.Others = others()
	for i, trio := range trios {
		// A cluster that has fallen apart could be cheap.
		if err := withinMinute(ctx, func(ctx context.Context) error { return trio.WaitHealthy(ctx, trio.Replicas...) }); err != nil {
			out.Cells[i].Err = err.Error()
		}
	}
	return nil
}

// trioCPU returns the CPU seconds that the replicas of each cluster have used.
func trioCPU(trios []*localcluster.Cluster) (seconds []float64, err error) {
	for _, trio := range trios {
		var processes []procstat.Stat
		for _, r := range trio.Replicas {
			processes = append(processes, procstat.Stat{PID: r.PID()})
		}
		sum, err := preciseCPU(processes)
		if err != nil {
			return nil, err
		}
		seconds = append(seconds, sum)
	}
	return seconds, nil
}

func withinMinute(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return do(ctx)
}
