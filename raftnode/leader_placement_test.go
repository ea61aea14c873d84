package raftnode

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLeadershipMovesOnceToTheBestConnectedVoter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newSiteCluster(t, nil)
		trio := c.startTrio()
		leader, followers := c.awaitLeader(trio)
		heal := c.cut(leader, followers[0])
		time.Sleep(25 * time.Second)
		if now, _ := c.awaitLeader(trio); now != followers[1] {
			t.Fatalf("%s is the leader, want %s", now.name, followers[1].name)
		}
		register(t, followers[0], "w1")
		equalStates(t, trio)
		term := followers[1].Status().Term
		time.Sleep(30 * time.Second)
		heal()
		time.Sleep(30 * time.Second)
		if got := followers[1].Status().Term; got != term {
			t.Errorf("the term changed from %d to %d", term, got)
		}
	})
}

func TestShortLinkFailuresMoveNoLeadership(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newSiteCluster(t, nil)
		leader, followers := c.awaitLeader(c.startTrio())
		term := leader.Status().Term
		for range 4 {
			heal := c.cut(leader, followers[0])
			time.Sleep(11 * time.Second)
			heal()
			time.Sleep(4 * time.Second)
		}
		if got := leader.Status().Term; got != term {
			t.Errorf("the term changed from %d to %d", term, got)
		}
	})
}
