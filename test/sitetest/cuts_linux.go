//go:build check

package sitetest

import (
	"cmp"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
)

// workerExpiry is the default of upstream.health.remove_after.
const workerExpiry = 5 * time.Minute

// SelectCuts returns the durations in QUORATE_CUTS, or else the given ones.
func SelectCuts(t *testing.T, defaults string) (cuts []time.Duration) {
	t.Helper()
	for text := range strings.SplitSeq(cmp.Or(os.Getenv("QUORATE_CUTS"), defaults), ",") {
		cut, err := time.ParseDuration(text)
		if err != nil {
			t.Fatalf("QUORATE_CUTS: %v", err)
		}
		cuts = append(cuts, cut)
	}
	return cuts
}

// HealAfter lets a cut that has just begun last for the given time, checks that it has taken effect,
// and ends it.
func (c *Cluster) HealAfter(cut time.Duration, began time.Time, workers []*Worker) (healed time.Time) {
	c.T.Helper()
	time.Sleep(cut)
	s, err := c.TryStatus(MinorityReplica)
	if err != nil || s.Cluster.Leader != "" {
		c.T.Errorf("the minority did not report the loss of its leader: %v", err)
	}
	if cut > workerExpiry {
		c.awaitExpiry(workers)
	}
	c.Network.Heal()
	healed = time.Now()
	c.T.Logf("healed after %s", healed.Sub(began).Round(time.Second))
	return healed
}

// awaitExpiry waits until the majority has removed the workers of the minority. The expiry period
// restarts after an election or a pause of the leader, so a busy host can prolong the cut.
func (c *Cluster) awaitExpiry(workers []*Worker) {
	c.T.Helper()
	for _, w := range workers {
		if w.Host.Site != MinoritySite {
			continue
		}
		e2ekit.WaitFor(c.T, workerExpiry+e2ekit.Timeout, "the majority to remove "+w.Route, func() error {
			stored, err := listStored(c.Replicas[0])
			if slices.Contains(stored, w.Route+" at "+w.Host.Address) {
				return errors.New("it is still stored")
			}
			return err
		})
	}
}
