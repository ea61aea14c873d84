package route

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/internal/zones"
)

// A zonedCluster has one replica in each of the zones dc1 to dc3. Workers are named after their zone and
// their number, such as dc1-2. Those whose names start with dc0 have no zone.
type zonedCluster struct {
	t        *testing.T
	replicas []*fixture
	random   *rand.Rand
	settings fsm.Settings
}

// runZoned runs f in virtual time, with the given numbers of workers of /shop in the zones.
func runZoned(t *testing.T, workers []int, f func(*zonedCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &zonedCluster{t: t, random: rand.New(rand.NewPCG(1, 2)), settings: fsm.DefaultSettings()}
		for i := 1; i <= 3; i++ {
			name := "dc" + strconv.Itoa(i)
			c.settings.Zones = append(c.settings.Zones, fsm.Zone{Name: name, Networks: []string{fmt.Sprintf("10.%d.0.0/16", i)}})
			replica := newFixture()
			replica.table.Locality().SetHome(name)
			c.replicas = append(c.replicas, replica)
		}
		for zone, count := range workers {
			for number := 1; number <= count; number++ {
				c.start(zone+1, number, "localhost")
			}
		}
		c.configure() // after the workers, which must then be assigned again
		f(c)
	})
}

func (c *zonedCluster) apply(commands ...fsm.Command) {
	c.t.Helper()
	for _, replica := range c.replicas {
		replica.now = time.Now().UnixMilli()
		for _, result := range replica.apply(c.t, commands...) {
			if result.Code != fsm.OK {
				c.t.Fatal(result.Mess)
			}
		}
	}
}

func (c *zonedCluster) configure(applications ...fsm.Application) {
	settings := c.settings
	settings.Applications = applications
	c.apply(fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
}

func (c *zonedCluster) start(zone, number int, aliases string) {
	c.startInDomain(zone, number, aliases, "")
}

func (c *zonedCluster) startInDomain(zone, number int, aliases, domain string) {
	route, config := fmt.Sprintf("dc%d-%d", zone, number), nodeConfig(8000+number)
	config.Host, config.Domain = fmt.Sprintf("10.%d.0.1", zone), domain
	c.apply(fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route), Config: config},
		appCommand(fsm.OpEnable, route, aliases, "/shop"), statusCommand(route, 100))
}

func (c *zonedCluster) remove(route string) {
	c.apply(fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route), Whole: true})
}

// send routes a request at the replica of a zone as the proxy does, and returns the worker.
func (c *zonedCluster) send(zone int, f *Request) string {
	c.t.Helper()
	d := Decide(c.replicas[zone-1].table, f)
	if d.Node == nil {
		c.t.Fatalf("dc%d responds with %s", zone, d.describeOutcome())
	}
	d.Begin()
	d.CountInZone(f)
	d.End()
	return d.Node.Route
}

// plan runs a round of planning on the replicas for which isDue is true.
func (c *zonedCluster) plan(isDue func(*zones.Locality) bool) {
	for i, replica := range c.replicas {
		if locality := replica.table.Locality(); isDue(locality) {
			var reports []zones.Report
			for _, r := range c.replicas {
				reports = append(reports, r.table.Locality().Report(time.Now()))
			}
			own := reports[i]
			locality.Plan(zones.Round{Own: own, Peers: slices.Delete(reports, i, i+1), Weigh: replica.table.WeighZones})
		}
	}
}

// traffic counts the new sessions of a period.
type traffic struct {
	byWorker       map[string]int
	total, crossed int
}

// share returns the fraction of the sessions that went to workers whose names have the prefix.
func (x traffic) share(prefix string) float64 {
	count := 0
	for route, n := range x.byWorker {
		if strings.HasPrefix(route, prefix) {
			count += n
		}
	}
	return float64(count) / float64(x.total)
}

func (x traffic) highestShare() float64 {
	return float64(slices.Max(slices.Collect(maps.Values(x.byWorker)))) / float64(x.total)
}

// run starts sessions at random times, at the given rates per second in the zones.
func (c *zonedCluster) run(seconds int, rates ...float64) traffic {
	return c.runFor("", seconds, rates...)
}

func (c *zonedCluster) runFor(host string, seconds int, rates ...float64) traffic {
	const stepsPerSecond = 10
	x := traffic{byWorker: map[string]int{}}
	for step := 1; step <= seconds*stepsPerSecond; step++ {
		time.Sleep(time.Second / stepsPerSecond)
		for zone, rate := range rates {
			for at := c.random.ExpFloat64(); at < rate/stepsPerSecond; at += c.random.ExpFloat64() {
				f := pathRequest("/shop")
				f.host = host
				route := c.send(zone+1, f)
				x.byWorker[route]++
				x.total++
				if !strings.HasPrefix(route, fmt.Sprint("dc", zone+1)) {
					x.crossed++
				}
			}
		}
		c.plan(func(l *zones.Locality) bool {
			select {
			case <-l.Surges():
				return true
			default:
				return step%stepsPerSecond == 0
			}
		})
	}
	return x
}

func (c *zonedCluster) wantShare(x traffic, prefix string, want, tolerance float64) {
	c.t.Helper()
	if got := x.share(prefix); math.Abs(got-want) > tolerance {
		c.t.Errorf("%s received %.3f of the sessions, want %.3f: %v", prefix, got, want, x.byWorker)
	}
}

func TestEqualZonesKeepTheirSessionsAtAnyRate(t *testing.T) {
	for _, rate := range []float64{0.02, 0.2, 2, 20, 200} {
		for _, workers := range [][]int{{1, 1}, {2, 2, 2}, {4, 4, 3}} {
			runZoned(t, workers, func(c *zonedCluster) {
				x := c.run(int(min(5000, max(20, 1000/rate))), slices.Repeat([]float64{rate}, len(workers))...)
				if float64(x.crossed) >= 0.01*float64(x.total) {
					t.Errorf("workers %v at %v/s: %d of %d sessions crossed", workers, rate, x.crossed, x.total)
				}
			})
		}
	}
}

// These are the examples of docs/data-centers.md, and one in which two zones have different spare capacity.
func TestZoneKeepsSessionsUpToItsLimit(t *testing.T) {
	for _, example := range []struct {
		workers     []int
		rates, want []float64
	}{
		{[]int{5, 5}, []float64{140, 60}, []float64{0.7, 0.3}},
		{[]int{5, 5}, []float64{200}, []float64{0.75, 0.25}},
		{[]int{1, 9}, []float64{200}, []float64{0.15, 0.85}},
		{[]int{0, 9}, []float64{100, 100}, []float64{0, 1}},
		{[]int{2, 4, 4}, []float64{120, 80}, []float64{0.3, 0.4, 0.3}},
	} {
		runZoned(t, example.workers, func(c *zonedCluster) {
			c.run(5, example.rates...)
			x := c.run(30, example.rates...)
			for zone, want := range example.want {
				c.wantShare(x, fmt.Sprint("dc", zone+1), want, 0.02)
			}
		})
	}
}

// The hashes of these names agree in their upper 10 bits.
func TestZonesNeverShareACursor(t *testing.T) {
	runZoned(t, []int{5, 5}, func(c *zonedCluster) {
		c.settings.Zones = slices.Clone(c.settings.Zones)
		for i, name := range []string{"ord", "zurich"} {
			c.settings.Zones[i].Name = name
			c.replicas[i].table.Locality().SetHome(name)
		}
		c.configure()
		c.run(5, 200)
		if x := c.run(10, 200); len(x.byWorker) < 10 || x.highestShare() > 0.16 {
			t.Errorf("the workers received %v", x.byWorker)
		}
	})
}

func TestSmallZoneIsProtectedWhenClientsArriveSuddenly(t *testing.T) {
	runZoned(t, []int{1, 9}, func(c *zonedCluster) {
		c.wantShare(c.run(2, 500), "dc1", 0.2, 0.05)
	})
	runZoned(t, []int{1, 9}, func(c *zonedCluster) {
		c.run(90, 0, 200)
		c.run(5, 200) // the clients of dc2 have moved
		for range 10 {
			c.wantShare(c.run(5, 200), "dc1", 0.15, 0.02)
		}
	})
}

func TestRollingRestartOverloadsNoWorker(t *testing.T) {
	runZoned(t, []int{4, 4, 3}, func(c *zonedCluster) {
		c.run(30, 400, 100, 100)
		for number := 1; number <= 4; number++ {
			c.remove(fmt.Sprint("dc1-", number))
			c.run(1, 400, 100, 100)
			if x := c.run(5, 400, 100, 100); x.highestShare() > 1.6/10 {
				t.Errorf("without dc1-%d: %v", number, x.byWorker)
			}
			c.start(1, number, "localhost")
			c.run(1, 400, 100, 100)
			c.wantShare(c.run(5, 400, 100, 100), "dc1", 1.5*4/11, 0.03)
		}
	})
}

func TestCapacityIncludesLoadFactorsAndSlowStart(t *testing.T) {
	runZoned(t, []int{1, 1}, func(c *zonedCluster) {
		c.apply(statusCommand("dc1-1", 10))
		c.run(2, 100, 100)
		c.wantShare(c.run(20, 100, 100), "dc1", 1.5/11, 0.02)

		c.configure(fsm.Application{Context: "/shop", SlowStart: 100_000})
		c.apply(statusCommand("dc1-1", 100), fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Route: "dc1-1"})
		c.wantShare(c.run(2, 100, 100), "dc1", 0, 0)
		c.apply(fsm.Command{Op: fsm.OpRelease, Origin: fsm.FromOperator, Route: "dc1-1"})
		c.wantShare(c.run(10, 100, 100), "dc1", 0.06, 0.03)
		c.run(90, 100, 100)
		if x := c.run(10, 100, 100); x.crossed > 0 {
			t.Errorf("after the slow start, %d sessions crossed", x.crossed)
		}
	})
}

func TestPriorityGroupPrecedesTheZone(t *testing.T) {
	runZoned(t, []int{1, 1}, func(c *zonedCluster) {
		c.run(5, 50, 50)
		c.apply(statusCommand("dc1-1", 0))
		c.wantShare(c.run(3, 50, 50), "dc2", 1, 0)
		c.apply(statusCommand("dc2-1", 0))
		c.run(1, 50, 50)
		if x := c.run(5, 50, 50); x.crossed > 0 {
			t.Errorf("with only standbys, %d sessions crossed", x.crossed)
		}
	})
}

func TestUnreachableAndFullZonesAreLeftImmediately(t *testing.T) {
	runZoned(t, []int{2, 2}, func(c *zonedCluster) {
		c.run(5, 50, 50)
		for full, want := range map[string]string{"dc1-1": "dc1-2", "dc1": "dc2", "dc": "dc1"} {
			for range 10 {
				f := pathRequest("/shop")
				f.IsFull = func(n *Node, _ *Context) bool { return strings.HasPrefix(n.Route, full) }
				if got := c.send(1, f); !strings.HasPrefix(got, want) {
					t.Errorf("if %s* is full, the request goes to %s", full, got)
				}
			}
		}
		c.replicas[0].table.Node("dc1-1").Doubt("", false)
		c.replicas[0].table.Node("dc1-2").Doubt("", false)
		c.wantShare(c.run(2, 50), "dc2", 1, 0)
	})
}

func TestLeastRequestsComparesOnlyWithinTheZone(t *testing.T) {
	runZoned(t, []int{2, 2}, func(c *zonedCluster) {
		c.configure(fsm.Application{Context: "/shop", LeastRequests: true})
		table := c.replicas[0].table
		table.Node("dc1-1").inFlight.Add(9)
		table.Node("dc1-2").inFlight.Add(5)
		if x := c.run(5, 50, 50); x.crossed > 0 || x.byWorker["dc1-1"] > 0 {
			t.Errorf("%d sessions crossed: %v", x.crossed, x.byWorker)
		}
		table.Node("dc1-1").Doubt("", false)
		table.Node("dc1-2").Doubt("", false)
		table.Node("dc2-1").inFlight.Add(9)
		c.wantShare(c.run(2, 50), "dc2-2", 1, 0)
	})
}

func TestWorkerWithoutAZoneReceivesItsFairShare(t *testing.T) {
	runZoned(t, []int{1, 1, 1}, func(c *zonedCluster) {
		c.start(0, 1, "localhost")
		c.run(2, 100, 100, 100)
		x := c.run(10, 100, 100, 100)
		if c.wantShare(x, "dc0", 0.25, 0.01); x.crossed != x.byWorker["dc0-1"] {
			t.Errorf("%d sessions crossed: %v", x.crossed, x.byWorker)
		}
	})
}

func TestLocalityCanBeTurnedOff(t *testing.T) {
	for name, turnOff := range map[string]func(*zonedCluster){
		"locality: off":   func(c *zonedCluster) { c.configure(fsm.Application{Context: "/shop", IgnoresZones: true}) },
		"no replica zone": func(c *zonedCluster) { c.replicas[0].table.Locality().SetHome("") },
		"no zones":        func(c *zonedCluster) { c.settings.Zones = nil; c.configure() },
	} {
		t.Run(name, func(t *testing.T) {
			runZoned(t, []int{2, 2}, func(c *zonedCluster) {
				c.wantShare(c.run(10, 100), "dc1", 0.75, 0.03)
				turnOff(c)
				c.wantShare(c.run(5, 100), "dc1", 0.5, 0.01)
			})
		})
	}
}

func TestSitesAtOnePathHaveTheirOwnSplits(t *testing.T) {
	for _, otherSites := range []int{0, 2 * maxScannedGroups} { // without and with a hostIndex
		runZoned(t, nil, func(c *zonedCluster) {
			for number := 1; number <= 4; number++ {
				c.start(min(number, 2), number, "shop.example") // one worker in dc1 and three in dc2
				c.start(max(1, number-2), 10+number, "git.example")
			}
			for i := range otherSites {
				c.start(3, i, fmt.Sprintf("site%d.example", i))
			}
			for host, want := range map[string]float64{"shop.example": 1.5 / 4, "git.example": 1} {
				c.runFor(host, 2, 200)
				c.wantShare(c.runFor(host, 10, 200), "dc1", want, 0.02)
			}
		})
	}
}

func TestCanaryInOneZoneReceivesItsShareFromAll(t *testing.T) {
	runZoned(t, []int{2, 2}, func(c *zonedCluster) {
		c.start(2, 9, "localhost")
		r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", NewWorkers: []fsm.JVMRoute{"dc2-9"}, Plan: fsm.DefaultRolloutPlan()}
		c.apply(r.Command(fsm.RolloutStart, fsm.Figures{}))
		for _, replica := range c.replicas {
			replica.act(c.t, fsm.RolloutPromote)
		}
		x := c.run(20, 100, 100)
		if c.wantShare(x, "dc2-9", 0.05, 0.005); x.crossed > x.byWorker["dc2-9"]*2/3 {
			t.Errorf("%d sessions crossed: %v", x.crossed, x.byWorker)
		}
	})
}

func TestRollSendsRequestsToUpdatedWorkersInAZoneWithoutClients(t *testing.T) {
	runZoned(t, []int{8, 2}, func(c *zonedCluster) {
		c.wantShare(c.run(10, 200), "dc2", 0, 0)
		roll := fsm.Roll{Path: "/shop", Run: 7, Workers: []fsm.RollWorker{{Route: "dc2-1", Port: 1, Stage: fsm.RollUpdated}}}
		c.apply(roll.StartCommand(0))
		c.run(1, 200)
		c.wantShare(c.run(10, 200), "dc2-1", 0.05, 0.01)
		c.run(90, 160, 40)
		if x := c.run(10, 160, 40); x.crossed > 0 {
			t.Errorf("with clients in both zones, %d sessions crossed", x.crossed)
		}
	})
}

func TestDistanceDoesNotMakeAVersionSlow(t *testing.T) {
	runZoned(t, []int{1, 1}, func(c *zonedCluster) {
		roll := fsm.Roll{Path: "/shop", Run: 7, Workers: []fsm.RollWorker{{Route: "dc1-1", Port: 1}, {Route: "dc2-1", Port: 1, Stage: fsm.RollUpdated}}}
		c.apply(roll.StartCommand(0))
		// countSlow sends a request that takes the given time, and returns the new version's slow requests.
		countSlow := func(zone int, route string, took time.Duration) float64 {
			replica := c.replicas[zone-1]
			d := Decide(replica.table, pathRequest("/shop", "JSESSIONID=a."+route))
			d.Begin()
			time.Sleep(took)
			d.RecordOutcome(outcome.Served)
			d.End()
			return replica.stepOutcomes(c.t).New.All().Slow
		}
		for range 20 { // enough to establish the usual time
			countSlow(1, "dc1-1", 2*time.Millisecond)
			countSlow(2, "dc1-1", 2*time.Millisecond)
		}
		remote, local, remoteAndSlow := countSlow(1, "dc2-1", 200*time.Millisecond), countSlow(2, "dc2-1", 200*time.Millisecond), countSlow(1, "dc2-1", time.Second)
		if remote != 0 || local != 1 || remoteAndSlow != 1 {
			t.Errorf("slow requests: %v from another zone, %v from the same zone, %v that take a second", remote, local, remoteAndSlow)
		}
	})
}

func TestAllReplicasFailOverIntoTheZoneOfTheWorker(t *testing.T) {
	runZoned(t, []int{3, 3, 3}, func(c *zonedCluster) {
		c.run(2, 100, 0, 100)
		// replacements returns the workers to which sessions of dc2-1 go.
		replacements := func() (routes []string) {
			for id := range 100 {
				f := pathRequest("/shop", fmt.Sprintf("JSESSIONID=%d.dc2-1", id))
				route := c.send(1, f)
				if c.send(2, f) != route || c.send(3, f) != route {
					t.Fatalf("the replicas disagree about session %d", id)
				}
				routes = append(routes, route)
			}
			return slices.Compact(slices.Sorted(slices.Values(routes)))
		}
		want := func(when string, routes ...string) {
			t.Helper()
			if got := replacements(); !slices.Equal(got, routes) {
				t.Errorf("%s: sessions go to %v, want %v", when, got, routes)
			}
		}
		want("while the worker is up", "dc2-1")
		c.apply(statusCommand("dc2-1", -1))
		want("while it is down", "dc2-2", "dc2-3")
		c.apply(statusCommand("dc2-1", 100), appCommand(fsm.OpEnable, "dc2-1", "localhost", "/other"),
			appCommand(fsm.OpRemove, "dc2-1", "localhost", "/shop"))
		want("after it has removed the context, as during a shutdown", "dc2-2", "dc2-3")
		c.remove("dc2-1")
		time.Sleep(time.Minute)
		c.apply()
		want("after its record is deleted", "dc2-2", "dc2-3")
		c.start(0, 1, "localhost")
		want("beside a worker without a zone", "dc0-1", "dc2-2", "dc2-3")
		c.startInDomain(2, 1, "localhost", "pair")
		c.startInDomain(3, 1, "localhost", "pair")
		c.apply(statusCommand("dc2-1", -1))
		want("in a domain", "dc3-1")
	})
}

// A portal at / sets a cookie that browsers also send to /shop, where it starts a new session.
func TestCookieOfAnotherApplicationDoesNotSelectItsZone(t *testing.T) {
	runZoned(t, []int{1, 9}, func(c *zonedCluster) {
		config := nodeConfig(9000)
		config.Host = "10.1.0.1"
		c.apply(fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "portal", Config: config},
			appCommand(fsm.OpEnable, "portal", "localhost", "/"), statusCommand("portal", 100))
		for id := range 100 {
			replica, f := 1+id%2, pathRequest("/shop", fmt.Sprintf("JSESSIONID=%d.portal", id))
			if !Decide(c.replicas[replica-1].table, f).isDemand {
				t.Fatal("the request does not count as demand, so a small zone would be overloaded")
			}
			if got := c.send(replica, f); !strings.HasPrefix(got, fmt.Sprintf("dc%d-", replica)) {
				t.Fatalf("the replica in dc%d selected %s", replica, got)
			}
		}
	})
}

func TestRetriesDoNotExhaustALargeZone(t *testing.T) {
	runZoned(t, []int{100, 100}, func(c *zonedCluster) {
		f, left := pathRequest("/shop", "JSESSIONID=1.dc2-1"), false
		for attempt := 0; attempt < 2*maxTriedInZone && !left; attempt++ {
			n := Decide(c.replicas[0].table, f).Node
			left = n.Zone() == "dc1"
			f.Avoid(n)
		}
		if !left || len(f.tried) <= maxTriedInZone {
			t.Errorf("left the zone: %v, after %d attempts", left, len(f.tried))
		}
	})
}

func TestOnlyNewSessionsCountAsDemand(t *testing.T) {
	runZoned(t, []int{2, 2}, func(c *zonedCluster) {
		table := c.replicas[0].table
		retry := pathRequest("/shop")
		retry.Avoid(table.Node("dc1-1"))
		c.send(1, retry)
		c.send(1, pathRequest("/shop", "JSESSIONID=1.dc2-1"))
		Explain(table, pathRequest("/shop"))
		if report := table.Locality().Report(time.Now()); len(report.Demand) > 0 {
			t.Errorf("the demand is %v", report.Demand)
		}
		if got, want := table.ZoneRequests(), map[string]uint64{"": 0, "dc1": 1, "dc2": 1, "dc3": 0}; !maps.Equal(got, want) {
			t.Errorf("the requests are %v, want %v", got, want)
		}
	})
}

func TestLocalityAllocatesNothing(t *testing.T) {
	runZoned(t, []int{1, 9}, func(c *zonedCluster) {
		c.run(2, 100)
		f := pathRequest("/shop")
		if n := testing.AllocsPerRun(100, func() { c.send(1, f) }); n > 0 {
			t.Errorf("%v allocations", n)
		}
	})
}

func TestExplanationDescribesTheZone(t *testing.T) {
	runZoned(t, []int{1, 3}, func(c *zonedCluster) {
		want := func(zone int, cookie, text string) {
			t.Helper()
			var details []string
			for _, step := range Explain(c.replicas[zone-1].table, pathRequest("/shop", cookie)).Steps {
				if step.Step == "zone" {
					details = append(details, step.Detail)
				}
			}
			if got := strings.Join(details, "\n"); !strings.Contains(got, text) || (text == "" && got != "") {
				t.Errorf("dc%d explains %q, want %q", zone, got, text)
			}
		}
		want(1, "", "in dc1, and prefers its workers until")
		want(3, "", "dc3 has no equally eligible worker that can take the request, so it goes to dc")
		c.run(20, 500)
		want(1, "", "dc1, which has 25% of the available capacity and 100% of the new sessions; it sends 38% to dc1, 62% to dc2")
		want(1, "JSESSIONID=1.dc2-1", "")
		want(1, "JSESSIONID=1.gone", "the zone of gone is not known")
		c.apply(statusCommand("dc2-1", -1))
		want(1, "JSESSIONID=1.dc2-1", "dc2-1 is in dc2, so the session stays there")
		c.start(0, 1, "localhost")
		c.apply(appCommand(fsm.OpEnable, "dc0-1", "localhost", "/other"), appCommand(fsm.OpRemove, "dc0-1", "localhost", "/shop"))
		want(1, "JSESSIONID=1.dc0-1", "the zone of dc0-1 is not known")
		c.replicas[2].table.Locality().SetHome("")
		want(3, "", "this replica has no zone")
		c.replicas[2].table = Compile(c.replicas[2].state, Options{})
		want(3, "", "the history does not record the demand")
		c.configure(fsm.Application{Context: "/shop", IgnoresZones: true})
		want(1, "", "`locality: off`")
	})
}

func TestOverflowOfAFullZoneIsSpreadEvenly(t *testing.T) {
	runZoned(t, []int{5, 5}, func(c *zonedCluster) {
		x := traffic{byWorker: map[string]int{}, total: 3000}
		for range x.total {
			f, isFull := pathRequest("/shop"), c.random.IntN(2) == 0
			f.IsFull = func(n *Node, _ *Context) bool { return isFull && n.Zone() == "dc1" }
			x.byWorker[c.send(1, f)]++
		}
		if x.highestShare() > 0.11 {
			t.Errorf("the workers received %v", x.byWorker)
		}
	})
}

// shopFlow returns the key and the application of the new sessions for /shop.
func (w *fixture) shopFlow() (uint64, zones.Application) {
	a := zones.Application{Path: "/shop", Balancer: "mycluster"}
	e, _ := w.table.selectionFor(a)
	return e.flowKey(), a
}

func TestSupplyReflectsEjectionsAndErrors(t *testing.T) {
	weigh := func(states string) zones.Supply {
		w := workersInStates(t, fsm.Application{}, states)
		supply, _ := w.table.WeighZones(w.shopFlow())
		return supply
	}
	oneWorker := weigh("up").Weights[""]
	if oneWorker <= 0 {
		t.Fatalf("a worker weighs %v", oneWorker)
	}
	for _, c := range []struct {
		states    string
		workers   float64
		isFailing bool
	}{
		{"up outlier", 2, false},
		{"up ejected", 1 + ejectedWeight, false},
		{"erring ejected", 1 + ejectedWeight, true},
		{"erring erring", 2, true},
		{"erring up", 2, false},
		{"up erring", 2, false},
	} {
		got := weigh(c.states)
		if math.Abs(got.Weights[""]/oneWorker-c.workers) > 1e-9 || got.Failing[""] != c.isFailing {
			t.Errorf("%+v: got %+v, where a worker weighs %v", c, got, oneWorker)
		}
	}
}

func TestZoneIsOnTrialOnceAWorkerIsUpdated(t *testing.T) {
	runZoned(t, []int{1, 1, 1}, func(c *zonedCluster) {
		roll := fsm.Roll{Path: "/shop", Run: 7, Workers: []fsm.RollWorker{{Route: "dc1-1", Port: 1}, {Route: "dc2-1", Port: 1, Stage: fsm.RollUpdated}}}
		c.apply(roll.StartCommand(0))
		w := c.replicas[0]
		if got, _ := w.table.WeighZones(w.shopFlow()); !maps.Equal(got.OnTrial, map[string]bool{"dc2": true}) {
			t.Errorf("got %v", got.OnTrial)
		}
	})
}

func TestOutdatedFlowHasNoSupply(t *testing.T) {
	w := workersInStates(t, fsm.Application{}, "up")
	key, a := w.shopFlow()
	for path, want := range map[string]bool{"/shop": true, "/shop/api": false, "/gone": false} {
		if _, got := w.table.WeighZones(key, zones.Application{Path: path, Balancer: a.Balancer}); got != want {
			t.Errorf("%s: got %t", path, got)
		}
	}
	if _, ok := startRollout(t, 1).table.WeighZones(key, a); ok {
		t.Error("the flow outlasts the start of a rollout")
	}
	w.start(t, 2, "default-host", 100, "/shop")
	if _, ok := w.table.WeighZones(key, a); ok {
		t.Error("the flow outlasts a change of its virtual hosts")
	}
}

func TestSplitIsDescribedWithItsCause(t *testing.T) {
	shares := []zones.Share{{Zone: "dc2", Fraction: 1}}
	for _, c := range []struct {
		split zones.Split
		want  string
	}{
		{zones.Split{}, "and prefers its workers until the demand for the application is known"},
		{zones.Split{Shares: shares}, "which has no available worker; it sends 100% to dc2"},
		{zones.Split{Capacity: 0.001, Failing: true, Shares: shares}, "which has many errors on all its workers; it sends 100% to dc2"},
	} {
		if got, want := describeSplit("dc1", &c.split), "this replica is in dc1, "+c.want; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestZoneIsExplainedOnlyIfAWorkerIsChosen(t *testing.T) {
	wantSteps(t, startRollout(t, 1).table, pathRequest("/shop"), "zone")
	runZoned(t, []int{1}, func(c *zonedCluster) {
		w := c.replicas[0]
		w.table.SetSuspect(w.table.Node("dc1-1"), true)
		wantSteps(c.t, w.table, pathRequest("/shop", "JSESSIONID=a.dc1-1"), "zone")
		c.apply(statusCommand("dc1-1", -1))
		wantSteps(c.t, w.table, pathRequest("/shop"), "zone")
	})
}

func TestZoneIsExplainedForForeignSessionsAndVersions(t *testing.T) {
	const atHome = "this replica is in dc1, and prefers its workers until the demand for the application is known"
	runZoned(t, []int{1}, func(c *zonedCluster) {
		w, foreign := c.replicas[0], pathRequest("/shop", "JSESSIONID=a.w9")
		w.start(c.t, 9, "localhost", 100, "/")
		wantSteps(c.t, w.table, foreign, "zone", atHome)
		w.change(c.t, func(s *fsm.Settings) { s.Deterministic = false })
		wantSteps(c.t, w.table, foreign, "zone", atHome)

		c.start(0, 1, "localhost")
		r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", NewWorkers: []fsm.JVMRoute{"dc1-1"}, Plan: fsm.DefaultRolloutPlan()}
		c.apply(r.Command(fsm.RolloutStart, fsm.Figures{}))
		wantSteps(c.t, w.table, pathRequest("/shop"), "zone", "for the old version, "+atHome,
			"dc1 has no equally eligible worker that can take the request, so it goes to the group of workers without a zone")
	})
}

func TestZoneKeepsSessionsOfOneVersionUpToItsLimit(t *testing.T) {
	runZoned(t, []int{1, 3, 1}, func(c *zonedCluster) {
		r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", NewWorkers: []fsm.JVMRoute{"dc3-1"}, Plan: fsm.DefaultRolloutPlan()}
		c.apply(r.Command(fsm.RolloutStart, fsm.Figures{}))
		c.run(5, 200)
		c.wantShare(c.run(5, 200), "dc1", 1.5/4, 0.03)
	})
}

func TestReplicaWithoutAZonePrefersNoWorker(t *testing.T) {
	runZoned(t, []int{1}, func(c *zonedCluster) {
		c.start(0, 1, "localhost")
		table := c.replicas[0].table
		table.Locality().SetHome("")
		for range 10 {
			c.send(1, pathRequest("/shop"))
		}
		if got := table.ZoneRequests(); got[""] != 5 || got["dc1"] != 5 {
			t.Errorf("the requests are %v", got)
		}
		if d := Decide(table, pathRequest("/shop", "JSESSIONID=a.dc0-1")); !d.crossesZones() {
			t.Error("a worker without a zone counts as near")
		}
	})
}
