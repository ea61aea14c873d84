package sim

import (
	"context"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

// runScenario runs a simulation that calls the given function instead of injecting the planned
// faults.
func runScenario(t *testing.T, happen func(context.Context, *simRunner) error) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(startTime))
		c := config{seed: 1, length: time.Minute, dir: t.TempDir(), progress: func(time.Duration) {}}
		if err := c.simulate(nil, happen); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute) // let all goroutines exit
	})
}

// expectQuickCatchUp checks that all replicas catch up within 2 s of virtual time.
func expectQuickCatchUp(ctx context.Context, t *testing.T, sr *simRunner) error {
	t.Helper()
	began := time.Now()
	err := sr.poll(ctx, time.Minute, sr.caughtUp())
	took := time.Since(began)
	t.Logf("figure: it has all entries after %s", took.Round(time.Millisecond))
	if took > 2*time.Second { // allows for a slow network and a snapshot transfer
		t.Errorf("it missed entries for %s", took)
	}
	return err
}

// A replica catches up quickly after a long downtime. Raft's backoff alone would delay the entries
// by up to 10 s, although heartbeats get through. During that time the replica would route requests
// to stopped workers.
func TestCatchUpAfterLongDowntime(t *testing.T) {
	testenv.SkipIfShort(t)
	runScenario(t, func(ctx context.Context, sr *simRunner) error {
		r, err := sr.randomFollower()
		if err != nil {
			return err
		}
		r.Kill()
		time.Sleep(21 * time.Second) // by now, the leader has just started a 10 s retry backoff
		if err := r.Start(); err != nil {
			return err
		}
		return expectQuickCatchUp(ctx, t, sr)
	})
}

// A replica also catches up quickly after a disk failure.
func TestCatchUpAfterFailingDisk(t *testing.T) {
	testenv.SkipIfShort(t)
	runScenario(t, func(ctx context.Context, sr *simRunner) error {
		r, err := sr.randomFollower()
		if err != nil {
			return err
		}
		r.Disk.Fail(syscall.EIO)
		time.Sleep(21 * time.Second)
		r.Disk.Fail(nil)
		return expectQuickCatchUp(ctx, t, sr)
	})
}
