package raftnode

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
)

func TestLargeEntriesAreCompactedAndStayInTheHistory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, func(c *Config) { c.BootstrapExpect = 1 })
		r := c.start("lb1", func(c *Config) { c.Join = nil })
		c.awaitReady(r)
		const pages, pageSize = 6, 50_000
		const fitting = trailingExcess / (pages * pageSize)
		for change := range fitting + 3 {
			rule := fsm.Rule{}
			for i := range pages {
				rule.ErrorPages = append(rule.ErrorPages, fsm.ErrorPage{Status: 500 + i, Text: strings.Repeat("x", pageSize+change)})
			}
			settings := *r.State().State.Settings()
			settings.Rules = []fsm.Rule{rule}
			mustPropose(t, r, r.fromSystem(fsm.Command{Op: fsm.OpSettings, Settings: &settings}))
			if change >= fitting {
				time.Sleep(2 * snapshotInterval)
			}
		}
		if first, last := r.store.Range(); last-first+1 != fitting {
			t.Errorf("the log has entries %d to %d, want %d entries", first, last, fitting)
		}
		lastLarge := r.State().Index
		register(t, r, "w1")
		time.Sleep(2 * snapshotInterval)
		if saved := r.fsm.saved.Load(); saved != lastLarge {
			t.Errorf("the snapshot is at index %d, want %d", saved, lastLarge)
		}
		equalHistories(t, []*testReplica{r, c.start("lb2")})
	})
}
