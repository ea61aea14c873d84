//go:build check

package faults

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/test/sitenet"
	"github.com/quorate/quorate/test/testenv"
)

// One voter of a 2+1 cluster is down, so the leader's lease depends on the link between the sites. The
// cluster is idle, which is the worst case: no entries renew the lease.
func TestCheckSlowLinksCauseNoElection(t *testing.T) {
	duration := testenv.IfShort(20*time.Second, 2*time.Minute)
	for _, link := range []struct {
		roundTrip   time.Duration
		lossPercent int32
	}{
		{250 * time.Millisecond, 0},
		{80 * time.Millisecond, 2},
		{20 * time.Millisecond, 5},
	} {
		t.Run(fmt.Sprintf("%s with %d percent loss", link.roundTrip, link.lossPercent), func(t *testing.T) {
			t.Parallel()
			if !sitenet.IsInNamespaces() {
				sitenet.RunInNamespaces(t)
				return
			}
			n := sitenet.New(t, link.roundTrip, sitenet.DC1, sitenet.DC2)
			c := n.NewCluster([]sitenet.Site{sitenet.DC1, sitenet.DC1, sitenet.DC2})
			c.StartAll()
			leader := c.LeaderIndex()
			if leader == 0 {
				c.KillReplica(1)
			} else {
				c.KillReplica(0)
			}
			before := c.Status(leader).Cluster
			n.SetLoss(link.lossPercent)
			time.Sleep(duration)
			after := c.Status(leader).Cluster
			t.Logf("figure: %d elections and %d lost packets in %s", after.Term-before.Term, n.LostPackets(), duration)
			if after.Term != before.Term || after.Leader != before.Leader {
				t.Errorf("the leader changed from %q in term %d to %q in term %d", before.Leader, before.Term, after.Leader, after.Term)
			}
			if link.lossPercent > 0 && n.LostPackets() == 0 {
				t.Error("the link lost no packets")
			}
		})
	}
}
