package raftnode

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/internal/datadir"
	"github.com/quorate/quorate/raftnode/internal/transport"
	"github.com/quorate/quorate/test/testenv"
)

func TestTrioForms(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		trio := c.startTrio()
		leader, others := c.awaitLeader(trio)
		for _, r := range trio {
			if id := r.ClusterID(); id != trio[0].ClusterID() {
				t.Errorf("%s is of cluster %s, %s of %s", r.name, id, trio[0].name, trio[0].ClusterID())
			}
			if s := r.Status(); s.Voters != 3 || s.Wanted != 3 || s.Quorum != 2 || !s.Voter || s.LeaderName != leader.name {
				t.Errorf("%s: %+v", r.name, s)
			}
			if p := r.dataDir.Identity().Promise; p != nil {
				t.Errorf("%s keeps its promise after the fact: %+v", r.name, p)
			}
			eventually(t, r.name+" tells what people wait for", func() bool {
				all := strings.Join(r.logs.all(), "\n")
				return strings.Contains(all, "cluster formed cluster="+r.ClusterID()+" voters=3") &&
					strings.Contains(all, "leader elected leader="+leader.name) &&
					strings.Count(all, "replica joined name=lb") == 2
			})
		}
		for i, r := range others {
			w := []string{"w1", "w2"}[i]
			register(t, r, w)
			if got := loadOf(r, w); got != 50 {
				t.Errorf("%s acknowledged %s with load 50 and shows %d", r.name, w, got)
			}
		}
		equalStates(t, trio)
		if n := leader.State().State.Settings().Voters; n != 3 {
			t.Errorf("auto voters were recorded as %d", n)
		}
		for _, r := range trio {
			eventually(t, r.name+" has no problem", func() bool { return len(r.Problems()) == 0 })
			m := r.Members()
			names := []string{m[0].Name, m[1].Name, m[2].Name}
			if !slices.Equal(names, []string{"lb1", "lb2", "lb3"}) || !m[0].Reachable || !m[1].Reachable || !m[2].Reachable {
				t.Errorf("members of %s: %+v", r.name, m)
			}
		}
	})
}

// A new cluster starts with its complete configuration, including parts that the first log schema
// cannot express. No request is served before the rules apply or the static workers exist.
func TestNewClusterHasItsRulesAndWorkers(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		settings := fsm.DefaultSettings()
		settings.Rules = []fsm.Rule{{PathPrefix: "/admin", AllowClients: []string{"10.0.0.0/8"}}}
		for _, alone := range []bool{true, false} {
			c := newTestCluster(t, func(c *Config) {
				c.Settings = &settings
				c.Workers = []fsm.Command{{Op: fsm.OpConfig, Route: "api", Origin: fsm.FromSystem, Config: &fsm.NodeConfig{Fixed: true, Type: "http", Host: "127.0.0.1", Port: 1}}}
			})
			var all []*testReplica
			if alone {
				all = []*testReplica{c.start("lb1", func(c *Config) { c.BootstrapExpect, c.Join = 1, nil })}
				c.awaitReady(all...)
			} else {
				all = c.startTrio()
			}
			for _, r := range all {
				var s *fsm.State
				eventually(t, r.name+" is in the cluster", func() bool { s = r.State().State; return s.ClusterID() != "" })
				if len(s.Settings().Rules) != 1 || s.Node("api") == nil {
					t.Errorf("%s begins with %d rules, and with worker %v", r.name, len(s.Settings().Rules), s.Node("api"))
				}
			}
		}
	})
}

func TestJoinAndPromotion(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		trio := c.startTrio()
		leader, _ := c.awaitLeader(trio)
		register(t, leader, "w1")

		// A joining replica needs only the seeds and the secret.
		joiner := func(c *Config) { c.BootstrapExpect = 0 }
		four := c.start("lb4", joiner)
		eventually(t, "the fourth has the state", func() bool { return loadOf(four, "w1") == 50 })
		if s := four.Status(); s.Role != "non-voter" || s.Voter || s.Voters != 3 || s.Wanted != 3 {
			t.Errorf("the fourth: %+v", s)
		}
		mustPropose(t, four, statusCommand("w1", 51))

		settings := *leader.State().State.Settings()
		settings.Voters = 5
		mustPropose(t, four, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
		eventually(t, "it is promoted", func() bool { return four.Status().Voter })
		eventually(t, "few voters are reported", func() bool {
			return slices.ContainsFunc(leader.Problems(), func(p Problem) bool { return p.Code == "few_voters" && p.Detail == "4 of 5 voters" })
		})

		same := c.open("other-directory", joiner, func(c *Config) { c.Name = "lb1" })
		c.run(same)
		if err := c.awaitExit(same); !errors.Is(err, ErrNameTaken) {
			t.Errorf("a second lb1 ends with: %v", err)
		} else {
			t.Log(err)
		}
	})
}

func TestOneGrowsToThree(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		one := c.start("lb1", func(c *Config) { c.BootstrapExpect, c.Join, c.WantedVoters = 1, nil, 3 })
		c.awaitReady(one)
		for _, name := range []string{"lb2", "lb3"} {
			r := c.start(name, func(c *Config) { c.BootstrapExpect = 0 })
			eventually(t, name+" votes", func() bool { return r.Status().Voter })
		}
		eventually(t, "three voters", func() bool { s := one.Status(); return s.Voters == 3 && s.Tolerance == 1 })
	})
}

func TestStandaloneReplicaFormsCluster(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		alone := func(c *Config) { c.Listen, c.Secrets, c.Join = "", nil, nil }
		r := c.start("lb1", alone)
		c.awaitReady(r)
		register(t, r, "w1")
		if s := r.Status(); !r.standalone || s.Voters != 1 || s.Wanted != 1 || s.Role != "leader" || r.Address() != "" {
			t.Errorf("%+v", s)
		}
		if p := r.Problems(); len(p) != 0 {
			t.Errorf("%+v", p)
		}
		id := r.ID()
		c.stop(r)
		r = c.start("lb1", alone)
		if loadOf(r, "w1") != 50 || r.ID() != id {
			t.Error("it forgot")
		}
		c.awaitReady(r)
		mustPropose(t, r, statusCommand("w1", 3))
	})
}

func TestOtherSecretIsRefused(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		trio := c.startTrio()
		stranger := c.start("lb9", func(c *Config) { c.Secrets = []Secret{NewSecret()} })
		eventually(t, "it is told why", func() bool {
			p, _ := stranger.peers.snapshotOf(trio[0].ID())
			return strings.HasSuffix(p.err, transport.ErrWrongSecret.Error())
		})
		eventually(t, "it says so while it waits", func() bool {
			return slices.ContainsFunc(stranger.linesWithPrefix("INFO waiting for replicas"), func(line string) bool {
				return strings.Contains(line, "; lb1: "+trio[0].Address()+": "+transport.ErrWrongSecret.Error())
			})
		})
		eventually(t, "those who refused it tell of it", func() bool {
			return len(trio[0].linesWithPrefix("WARN replica refused name= id= address=127.0.0.1 error="+transport.ErrWrongSecret.Error())) == 1
		})
		if n := len(trio[0].Members()); n != 3 || stranger.ClusterID() != "" {
			t.Errorf("%d members, stranger of cluster %q", n, stranger.ClusterID())
		}
	})
}

func TestInitForcesBootstrap(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		one, two := c.start("lb1"), c.start("lb2") // lb3 never starts
		eventually(t, "they wait", func() bool {
			all := strings.Join(two.logs.all(), "\n")
			return strings.Contains(all, "waiting for replicas have=2 want=3 seeds=[seed:7301]")
		})
		if _, _, err := one.Propose(context.Background(), configCommand("w1")); !errors.Is(err, ErrNoLeader) {
			t.Errorf("before there is a cluster: %v", err)
		}
		ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
		defer cancel()
		id, err := one.Init(ctx)
		if err != nil {
			t.Fatal(err)
		}
		register(t, one, "w1")
		eventually(t, "the other joins", func() bool { return two.ClusterID() == id && loadOf(two, "w1") == 50 })
		if _, err := two.Init(ctx); !errors.Is(err, ErrFormed) {
			t.Errorf("init twice: %v", err)
		}
	})
}

func TestInitIsRefusedIfClusterExists(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		one, two := c.start("lb1"), c.start("lb2")
		ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
		defer cancel()
		id, err := one.Init(ctx)
		if err != nil {
			t.Fatal(err)
		}
		eventually(t, "lb2 joins", func() bool { return two.ClusterID() == id })
		two.stop() // lb1 loses its quorum and cannot add lb3
		three := c.start("lb3")
		eventually(t, "lb3 sees the cluster", func() bool { _, seen := three.bootstrapper.findExistingCluster(); return seen == id })
		if _, err := three.Init(ctx); !errors.Is(err, ErrClusterThere) || !strings.Contains(err.Error(), " belongs to "+id) {
			t.Errorf("init beside a cluster: %v", err)
		}
		if three.ClusterID() != "" {
			t.Errorf("lb3 has formed cluster %s", three.ClusterID())
		}
	})
}

func TestPromiseIsKept(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		r := c.start("lb1")
		p := datadir.Promise{ClusterID: "x", Replicas: []string{"00000000-0000-0000-0000-000000000000", "11", r.ID()}}
		slices.Sort(p.Replicas)
		if err := r.bootstrapper.handlePromise(p.Replicas[0], p); err != nil {
			t.Fatal(err)
		}
		other := p
		other.ClusterID = "y"
		for name, err := range map[string]error{
			"the same again":    r.bootstrapper.handlePromise(p.Replicas[0], p),
			"another":           r.bootstrapper.handlePromise(p.Replicas[0], other),
			"by one not lowest": r.bootstrapper.handlePromise("11", p),
		} {
			if ok := name != "another"; (err == nil) != ok {
				t.Errorf("%s: %v", name, err)
			}
		}
		c.stop(r)
		r = c.start("lb1")
		if !r.dataDir.Identity().Promise.Equal(&p) {
			t.Error("forgotten over a restart")
		}
		if err := r.bootstrapper.handlePromise(p.Replicas[0], other); err == nil {
			t.Error("given twice")
		}
	})
}

// If more replicas start than expected, those with the lowest IDs form the cluster and the rest
// join.
func TestSurplusReplicaJoinsAfterBootstrap(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		four := []*testReplica{c.start("lb1"), c.start("lb2"), c.start("lb3"), c.start("lb4")}
		c.awaitReady(four...)
		for _, r := range four {
			eventually(t, r.name+" sees three voters and one more", func() bool {
				return len(r.Members()) == 4 && r.Status().Voters == 3 && r.ClusterID() == four[0].ClusterID()
			})
		}
	})
}

// A bootstrapped replica uses the cluster ID of its promise even before the first command commits.
func TestClusterIDIsKnownBeforeFirstCommand(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		r := c.start("lb1", func(c *Config) { c.BootstrapExpect = 0 })
		<-r.ready
		p := &datadir.Promise{ClusterID: "x", Replicas: []string{r.ID(), "zz"}}
		if err := r.bootstrapper.storePromise(p); err != nil || r.localHello().ClusterID != "" {
			t.Errorf("promised only: of cluster %q, %v", r.localHello().ClusterID, err)
		}
		if err := r.bootstrapper.writeConfiguration(p); err != nil || r.localHello().ClusterID != "x" {
			t.Errorf("formed, no quorum yet: of cluster %q, %v", r.localHello().ClusterID, err)
		}
		p = &datadir.Promise{ClusterID: "y", Replicas: []string{r.ID(), "yy"}}
		if err := r.bootstrapper.storePromise(p); err != nil || r.localHello().ClusterID != "" {
			t.Errorf("its log is that of other replicas: of cluster %q, %v", r.localHello().ClusterID, err)
		}
	})
}

// A replica that has found no other cannot know whether a cluster exists, so it must not advise forming one.
func TestInitIsAdvisedOnlyAfterAReplicaWasFound(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, func(c *Config) { c.BootstrapExpect = 1 })
		one := c.start("lb1")
		eventually(t, "it waits", func() bool { return one.Status().Waiting != nil })
		if why := one.Status().Waiting.Why; strings.Contains(why, "quorate init") || !strings.Contains(why, "firewall") {
			t.Errorf("alone: %s", why)
		}
		c.start("lb2")
		eventually(t, "it advises quorate init", func() bool { return strings.Contains(one.Status().Waiting.Why, "quorate init") })
	})
}
