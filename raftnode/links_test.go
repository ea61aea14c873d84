package raftnode

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/connectivity"
	"github.com/quorate/quorate/internal/problem"
)

func brokenLinksOf(r *testReplica) []Problem {
	return slices.DeleteFunc(r.Problems(), func(p Problem) bool { return p.Code != problem.LinkBroken })
}

func TestEveryReplicaReportsABrokenLink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newSiteCluster(t, nil)
		trio := c.startTrio()
		leader, followers := c.awaitLeader(trio)
		heal := c.cut(followers[0], followers[1])
		time.Sleep(10 * time.Second)
		for _, r := range trio {
			if broken := brokenLinksOf(r); len(broken) != 1 || r.Status().Tolerance != 0 {
				t.Errorf("%s: broken links %v, tolerance %d", r.name, broken, r.Status().Tolerance)
			}
		}
		heal()
		eventually(t, "the link works", func() bool { return len(leader.Problems()) == 0 && leader.Status().Tolerance == 1 })
	})
}

func TestRemovalIsRefusedIfTheOtherVotersCannotReachEachOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newSiteCluster(t, nil)
		leader, followers := c.awaitLeader(c.startTrio())
		c.cut(followers[0], followers[1])
		time.Sleep(10 * time.Second)
		_, err := leader.Remove(t.Context(), leader.name)
		if err == nil || !strings.Contains(err.Error(), "none of the remaining voters") {
			t.Errorf("removing the leader: %v", err)
		}
		_, err = leader.Remove(t.Context(), followers[0].name)
		if err != nil {
			t.Errorf("removing a follower: %v", err)
		}
	})
}

func TestAbsentReplicaBreaksNoLink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newSiteCluster(t, nil)
		trio := c.startTrio()
		watch := func(phase string) {
			for range 120 {
				time.Sleep(100 * time.Millisecond)
				for _, r := range c.all() {
					if broken := brokenLinksOf(r); len(broken) > 0 {
						t.Fatalf("%s: %s reports %v", phase, r.name, broken)
					}
				}
			}
		}
		watch("after the start")
		heal := c.cut(trio[0], trio[1:]...)
		watch("during a partition")
		heal()
		watch("after the partition")
		c.kill(trio[1])
		watch("after a crash")
		c.start(trio[1].name)
		watch("after the restart")
		c.stop(trio[2])
		watch("after a graceful shutdown")
	})
}

func TestExitedReplicaIsNotPartitioned(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newSiteCluster(t, func(c *Config) {
			c.Report = func() Report {
				return Report{Addresses: Addresses{Traffic: []string{":80"}}, Unreachable: []fsm.JVMRoute{"w1"}}
			}
		})
		trio := c.startTrio()
		partitioned := func() []string {
			time.Sleep(10 * time.Second)
			return Connectivity(trio[0].Members()).Partitioned([]fsm.JVMRoute{"w1"})
		}
		heal := c.cut(trio[2], trio[:2]...)
		if got := partitioned(); !slices.Equal(got, []string{"lb3"}) {
			t.Errorf("during a partition: %v", got)
		}
		heal()
		c.kill(trio[2])
		if got := partitioned(); len(got) > 0 {
			t.Errorf("after a crash: %v", got)
		}
	})
}

func TestLinkIsUnknownAfterAPause(t *testing.T) {
	now := time.Now()
	for pause, want := range map[time.Duration]int{unreachableAfter - 1: 1, unreachableAfter: 0} {
		if got := idleReplica(now, "lb2").links(now.Add(pause)); len(got) != want {
			t.Errorf("after %s: %+v", pause, got)
		}
	}
}

func TestReplicaAlwaysRespondsToItself(t *testing.T) {
	if got := Connectivity([]Member{{Self: true}, {}}); !got[0].Responds || got[1].Responds {
		t.Errorf("got %+v", got)
	}
}

func TestLinkAgeRestartsAfterAnOutage(t *testing.T) {
	now := time.Now()
	r := idleReplica(now, "lb2")
	for _, test := range []struct{ pause, want time.Duration }{{time.Second, time.Second}, {unreachableAfter, 0}} {
		now = now.Add(test.pause)
		r.peers.recordSuccess("lb2", now)
		if got := r.links(now); !slices.Equal(got, []connectivity.Link{{To: "lb2", Up: true, Age: test.want.Milliseconds()}}) {
			t.Errorf("after %s: %+v", test.pause, got)
		}
	}
}

func TestLinksCountWhileTheirMemberRespondsOrReports(t *testing.T) {
	for name, test := range map[string]struct {
		member Member
		want   int
	}{
		"responds": {Member{Reachable: true, ReportAge: unreachableAfter}, 1},
		"reports":  {Member{}, 1},
		"silent":   {Member{ReportAge: unreachableAfter}, 0},
		"stopping": {Member{Report: Report{Stopping: true}}, 0},
	} {
		test.member.Report.Links = []connectivity.Link{{To: "lb2"}}
		if got := Connectivity([]Member{test.member})[0].Links; len(got) != test.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

// connectedReplica returns an idleReplica whose peers have long reached all members.
func connectedReplica(t *testing.T, peers ...string) *Replica {
	now := time.Now()
	r := idleReplica(now.Add(-time.Hour), peers...)
	r.leader = newLeaderWatch(t.Context(), now)
	for id, peer := range r.peers.known {
		peer.lastSuccess = now
		for _, s := range r.storedServers {
			if string(s.ID) != id {
				peer.report.Links = append(peer.report.Links, connectivity.Link{To: string(s.ID), Up: true, Age: time.Hour.Milliseconds()})
			}
		}
	}
	return r
}

func TestPictureIsSortedByName(t *testing.T) {
	if got := connectedReplica(t, "lb2").picture(time.Now()); len(got) != 2 || got[0].Name != "lb1" || got[1].Name != "lb2" {
		t.Errorf("got %+v", got)
	}
}
