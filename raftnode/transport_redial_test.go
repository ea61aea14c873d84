package raftnode

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
)

// A former leader's connections were reset while they were idle. None of its vote requests is lost to them.
func TestFormerLeaderCampaignsOverResetConnections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newSiteCluster(t, nil)
		former, others := c.awaitLeader(c.startTrio())
		if _, err := former.Transfer(t.Context(), others[0].name); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		for _, other := range others {
			c.net.Reset(memnet.Between(hostOfReplica(former.name), hostOfReplica(other.name), 0)...)
		}
		time.Sleep(5 * time.Second)

		began := time.Now()
		if _, err := others[0].Transfer(t.Context(), former.name); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took >= former.raftTimeout() {
			t.Errorf("the election took %s, want less than one timeout", took)
		}
	})
}
