package raftnode

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/internal/datadir"
	"github.com/quorate/quorate/raftnode/internal/membership"
	"github.com/quorate/quorate/test/statetest"
	"github.com/quorate/quorate/test/testenv"
)

// threeZones puts lb1 and lb2 into zone a, lb3 and lb4 into b, and lb5 and lb6 into c.
var threeZones = []fsm.Zone{
	{Name: "a", Networks: []string{"10.0.0.1/32", "10.0.0.2/32"}},
	{Name: "b", Networks: []string{"10.0.0.3/32", "10.0.0.4/32"}},
	{Name: "c", Networks: []string{"10.0.0.5/32", "10.0.0.6/32"}},
}

func withThreeZones(c *Config) {
	settings := fsm.DefaultSettings()
	settings.Zones = threeZones
	c.Settings = &settings
}

// voterZones returns the sorted zones of the voters, such as "aab".
func (r *testReplica) voterZones() string {
	var list []string
	for _, m := range r.Members() {
		if m.Voter {
			list = append(list, m.Zone)
		}
	}
	slices.Sort(list)
	return strings.Join(list, "")
}

// startZoneByZone starts six replicas. The first three form the cluster, so zone a has two voters.
func (c *siteCluster) startZoneByZone() []*testReplica {
	all := c.startTrio()
	for i := 4; i <= 6; i++ {
		all = append(all, c.start(fmt.Sprint("lb", i), asJoiner))
	}
	return all
}

func awaitVoterZones(t *testing.T, want string, list ...*testReplica) {
	t.Helper()
	for _, r := range list {
		eventually(t, r.name+" sees voters in "+want, func() bool { return r.voterZones() == want })
	}
}

// cutZone separates two replicas from the others, and returns the others.
func (c *siteCluster) cutZone(all []*testReplica, first int) (others []*testReplica, heal func()) {
	others = slices.Concat(all[:first], all[first+2:])
	healFirst, healSecond := c.cut(all[first], others...), c.cut(all[first+1], others...)
	return others, func() {
		healFirst()
		healSecond()
	}
}

func TestQuorumSurvivesTheLossOfEachZone(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newSiteCluster(t, withThreeZones)
		all := c.startZoneByZone()
		awaitVoterZones(t, "abc", all...)
		for i, zone := range threeZones {
			others, heal := c.cutZone(all, 2*i)
			register(t, others[0], "during-"+zone.Name)
			heal()
			equalStates(t, all)
		}
		awaitVoterZones(t, "abc", all...)
	})
}

func TestSpreadFollowsNewZonesAndOutages(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		patience := fastPatience
		patience.Forget = time.Hour
		c := newSiteCluster(t, func(c *Config) { c.patience = patience })
		all := c.startZoneByZone()
		eventually(t, "all have joined", func() bool { return len(all[0].Members()) == 6 })
		time.Sleep(membership.Usual.Spread)
		if got := all[0].voters(); got != "lb1 lb2 lb3" {
			t.Fatalf("without zones, the voters changed to %s", got)
		}

		settings := *all[0].State().State.Settings()
		settings.Zones = threeZones
		mustPropose(t, all[0], fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
		awaitVoterZones(t, "abc", all...)

		others, heal := c.cutZone(all, 4)
		eventually(t, "the voter of c is replaced", func() bool { return slices.Contains([]string{"aab", "abb"}, others[0].voterZones()) })
		heal()
		awaitVoterZones(t, "abc", all...)
	})
}

func TestZoneOfAnUnreachableMember(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newSiteCluster(t, func(c *Config) {
			withThreeZones(c)
			c.Zone = map[string]string{"lb2": "c", "lb3": "no-such-zone"}[c.Name]
		})
		trio := c.startTrio()
		awaitVoterZones(t, "abc", trio...)
		gone := trio[1].ID()
		eventually(t, "lb1 has saved the zone", func() bool {
			return slices.ContainsFunc(trio[0].dataDir.Identity().Known, func(k datadir.KnownPeer) bool { return k.Zone == "c" })
		})
		c.kill(trio[1])
		for range 2 { // the second restart reads what the first has saved
			c.stop(trio[0])
			trio[0] = c.start("lb1")
			c.awaitReady(trio[0])
			if got := trio[0].voterZones(); got != "abc" {
				t.Errorf("after a restart, the voters are in %q", got)
			}
		}

		late := c.start("lb4", asJoiner)
		eventually(t, "lb4 knows all zones but that of lb2", func() bool {
			members := late.Members()
			return len(members) == 4 && !slices.ContainsFunc(members, func(m Member) bool {
				return m.ZoneUnknown != (m.ID == gone) || m.ZoneUnknown != (m.Zone == "")
			})
		})
	})
}

func TestStoredZoneIsKnownOnlyIfTheMemberHasReported(t *testing.T) {
	r := idleReplica(time.Now())
	settings := fsm.DefaultSettings()
	settings.Zones = []fsm.Zone{{Name: "west"}}
	r.fsm.published.Store(&Applied{State: statetest.MustApply(t, statetest.Newest(t), fsm.Command{Op: fsm.OpSettings, Settings: &settings})})
	var err error
	r.dataDir, err = datadir.Open(t.TempDir(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	defer r.dataDir.Close()
	err = r.dataDir.UpdateIdentity(func(is *datadir.Identity) error {
		is.Known = []datadir.KnownPeer{{ID: "lb2", Name: "lb2", Zone: "west"}, {ID: "lb3", Address: "127.0.0.1:7301"}}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]string{"lb2": "west", "lb3": ""} {
		if got, known := r.zoneOf(id); got != want || known != (want != "") {
			t.Errorf("%s: got %q, %t", id, got, known)
		}
	}
}

func TestZoneIsNeverUnknownWithoutZones(t *testing.T) {
	if zone, known := idleReplica(time.Now()).zoneOf("lb2"); zone != "" || !known {
		t.Errorf("got %q, %t", zone, known)
	}
}
