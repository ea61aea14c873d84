package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
)

// LoadFromCPU is the value of Config.Load that derives the load factor from the command's CPU use.
const LoadFromCPU = "cpu"

// startLoadMeter keeps a.load up to date until ctx is done.
func (a *agent) startLoadMeter(ctx context.Context, child *process, tasks *sync.WaitGroup) {
	if fixed, err := strconv.Atoi(a.Load); err == nil {
		a.load.Store(int32(fixed))
		return
	}
	a.load.Store(100)
	sample, step := func() (float64, error) { return a.readLoadPage(ctx) }, 1.0
	if a.Load == LoadFromCPU {
		sample, step = idleCPU(child), 5 // every change is a log entry, and CPU use always varies a little
	}
	tasks.Go(func() {
		average := 0.0
		for range syncutil.Every(ctx, a.StatusInterval) {
			factor, err := sample()
			switch {
			case !a.ready.Load() || ctx.Err() != nil || err == errFirstSample:
			case err != nil:
				a.warn("--load", "cannot determine the load factor, so it stays unchanged; check --load", "error", err)
			default:
				average = smooth(average, factor)
				a.load.Store(int32(max(1, math.Round(average/step)*step)))
			}
		}
	})
}

// loadFactor returns the load factor to report. 0 makes the worker a standby.
func (a *agent) loadFactor() int {
	if a.slow.Load() {
		return 0
	}
	return int(a.load.Load())
}

// smooth adds a sample to an average, which is 0 at first. As with mod_cluster's default decay
// factor, each sample weighs twice as much as the one before.
func smooth(average, sample float64) float64 { return (cmp.Or(average, sample) + sample) / 2 }

func (a *agent) readLoadPage(ctx context.Context) (float64, error) {
	body, err := a.get(ctx, a.Load)
	if err != nil {
		return 0, err
	}
	factor, err := strconv.ParseFloat(strings.TrimSpace(body), 64)
	if err != nil || !(factor >= 1 && factor <= 100) {
		return 0, fmt.Errorf("the page contains %.40q: must be a number from 1 (busy) to 100 (idle)", body)
	}
	return factor, nil
}

var errFirstSample = errors.New("no earlier sample")

// idleCPU returns a function that measures the percentage of its CPUs that the command has not used
// since the previous call.
func idleCPU(child *process) func() (float64, error) {
	var before time.Duration
	var since time.Time
	return func() (float64, error) {
		used, cpus, err := child.cpuUse()
		if err != nil {
			return 0, err
		}
		busy := (used - before).Seconds() / time.Since(since).Seconds() / cpus
		if since.IsZero() {
			err = errFirstSample
		}
		before, since = used, time.Now()
		return min(100, max(1, 100*(1-busy))), err
	}
}
