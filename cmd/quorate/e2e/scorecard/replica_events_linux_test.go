//go:build check

package scorecard

import (
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/scoring"
	"github.com/quorate/quorate/test/sitetest"
)

// registrationTime outlasts the two status intervals in which a worker notices that it has lost a
// replica, and registers with it again.
const registrationTime = 2*sitetest.JavaStatusInterval + checkInterval

var replicaEvents = []event{
	{name: "leader-killed", title: "The leader, or one HAProxy, is killed and restarts",
		prepare: withTwoWorkers, happen: (*shop).killLeader, goals: unnoticed},
	{name: "rolling-restart", title: "All replicas restart in turn; HAProxy reloads",
		prepare: withTwoWorkers, happen: (*shop).restartInTurn, goals: scoring.Goals{NoFailures: true, NoLostSessions: true, KeepsWebSockets: true}},
	{name: "upgrade", title: "The same, as an upgrade from the release before",
		isUpgrade: true, prepare: withTwoWorkers, happen: (*shop).upgrade, goals: unnoticed},
	{name: "restart-without-quorum", title: "Two load balancers are down, and the third crashes and restarts",
		prepare: withTwoWorkers, happen: (*shop).restartWithoutQuorum, goals: keepsSessions},
	{name: "replica-joins", title: "A fourth replica joins",
		isOnlyQuorate: true, prepare: withSpareReplica, happen: (*shop).addReplica, goals: unnoticed},
}

// leaders returns the index of each cluster's leader.
func (s *shop) leaders() map[*cluster]int {
	leaders := map[*cluster]int{}
	for _, c := range s.clusters {
		leaders[c] = c.LeaderIndex()
	}
	return leaders
}

// killBalancers kills the given replicas of each cluster, and the same HAProxies.
func (s *shop) killBalancers(indexes ...int) {
	for _, i := range indexes {
		s.inEachCluster(func(c *cluster) error { return c.Replicas[i].Kill() })
		s.haproxy.kill(i)
	}
}

// startBalancers is the reverse of killBalancers. It waits for none of them.
func (s *shop) startBalancers(indexes ...int) {
	for _, i := range indexes {
		for _, c := range s.clusters {
			c.StartReplica(i)
		}
		s.haproxy.start(i)
	}
}

func (s *shop) killLeader() {
	leaders := s.leaders()
	s.inEachCluster(func(c *cluster) error { return c.Replicas[leaders[c]].Kill() })
	s.haproxy.kill(0)
	time.Sleep(sitetest.JavaStatusInterval)
	for _, c := range s.clusters {
		c.StartReplica(leaders[c])
	}
	s.haproxy.start(0)
	time.Sleep(registrationTime)
}

// restartInTurn follows docs/upgrades.md. Only the checkout can restart in place.
func (s *shop) restartInTurn() {
	s.restartEach(func(c *cluster) bool { return c.version.Release == "" })
}

func (s *shop) restartEach(isInPlace func(*cluster) bool) {
	for i := range replicaCount {
		s.haproxy.reload(i)
		s.inEachCluster(func(c *cluster) error {
			if isInPlace(c) {
				return c.Replicas[i].RestartInPlace()
			}
			return c.Replicas[i].Stop(e2ekit.Timeout)
		})
		for _, c := range s.clusters {
			if !isInPlace(c) {
				c.StartReplica(i)
			}
		}
		s.runCommand("status", "--wait", "60s")
	}
	time.Sleep(registrationTime)
}

func (s *shop) upgrade() {
	for _, c := range s.clusters {
		c.Program = c.version.Binary
	}
	s.restartEach(func(*cluster) bool { return false })
	s.runCommand("upgrade", "finalize")
	time.Sleep(returnTime)
}

func (s *shop) restartWithoutQuorum() {
	s.killBalancers(1, 2)
	time.Sleep(checkInterval)
	s.killBalancers(0)
	time.Sleep(restartDelay)
	s.startBalancers(0)
	s.markRepaired()
	time.Sleep(registrationTime)
	s.startBalancers(1, 2)
	time.Sleep(registrationTime)
}

func withSpareReplica(s *shop) {
	withTwoWorkers(s)
	s.layout = append(s.layout, sitetest.MinoritySite)
}

// addReplica starts a replica that no worker knows, and sends it all sessions as soon as it is ready.
func (s *shop) addReplica() {
	const joining = replicaCount
	for _, c := range s.clusters {
		c.StartReplica(joining)
	}
	for _, c := range s.clusters {
		e2ekit.WaitFor(s.t, e2ekit.Timeout, "the new replica of "+c.name, func() error { return c.CheckReady(joining) })
		for _, u := range c.shoppers {
			u.address = c.Replicas[joining].Traffic
			c.record(s.probeSession(u))
		}
	}
	time.Sleep(returnTime)
}
