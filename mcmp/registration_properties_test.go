package mcmp

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
	"github.com/quorate/quorate/proxy/route"
)

var sequences = flag.Int("sequences", 100, "number of seeded sequences for each property of registration")

func forEachSequence(t *testing.T, test func(*world, *rand.Rand)) {
	for seed := range *sequences {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			runWorld(t, func(w *world) { test(w, rand.New(rand.NewPCG(uint64(seed), 0))) })
		})
	}
}

func runWorld(t *testing.T, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		defer func() {
			if t.Failed() {
				t.Log(strings.Join(w.trace, "\n"))
			}
		}()
		test(w)
	})
}

func pick[T any](random *rand.Rand, list ...T) T { return list[random.IntN(len(list))] }

var propertyPaths = []fsm.Path{"/a", "/b", "/c"}

// act makes an instance do something that leaves its address unchanged.
func (x *instance) act(random *rand.Rand) {
	if !x.isRunning {
		x.settings = pick(random, "", "", "&StickySessionForce=No", "&Timeout=5", "&Maxattempts=3", "&Balancer=other", "&Domain=d", "&Balancer=declared")
		x.start()
		return
	}
	p := pick(random, propertyPaths...)
	pick(random, x.shutDown, x.crash,
		func() { x.deploy(p) },
		func() { x.stop(p) },
		func() { x.undeploy(p) },
		func() { x.load = pick(random, -1, 0, 50, 100) },
	)()
}

// describeService returns the workers of a replica, their settings, and where their sessions go.
func (w *world) describeService(r *replica) string {
	var lines []string
	table := w.tableOf(r)
	for _, n := range table.Nodes() {
		record := n.Record()
		contexts := w.contextsAt(r, record.Route)
		line := fmt.Sprint(n.Route, record.Config, record.Load, contexts)
		for _, p := range slices.Sorted(maps.Keys(contexts)) {
			path, _ := route.ParsePath(string(p), route.PathOptions{})
			d := route.Decide(table, new(route.NewFacts("localhost", path, []string{"JSESSIONID=1." + n.Route})))
			line += fmt.Sprint(" ", d.Node == n, d.Status)
		}
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func TestReplicaWithoutQuorumServesLikeAStandaloneOne(t *testing.T) {
	forEachSequence(t, func(w *world, random *rand.Rand) {
		standalone, member := w.addReplica(w.newLog()), w.addReplica(w.newLog())
		for i, worker := range []fsm.JVMRoute{"w1", "w2", "w3", "w1"} {
			w.addInstance(worker, fmt.Sprint("10.0.0.", i+1), standalone, member)
		}
		lossOfQuorum := random.IntN(12)
		for step := range 30 {
			if step == lossOfQuorum {
				w.setCut(member, true)
			}
			x, host := pick(random, w.instances...), fmt.Sprint("10.0.0.", 1+random.IntN(5))
			isUsed := slices.ContainsFunc(w.instances, func(other *instance) bool { return other.isRunning && other.host == host })
			switch {
			case random.IntN(5) == 0:
				w.passInterval()
			case x.isRunning:
				x.act(random)
			case !isUsed:
				x.host, x.source = host, host
				x.act(random)
			}
			if got, want := w.describeService(member), w.describeService(standalone); got != want {
				w.t.Fatalf("the replica serves\n%s\nand the standalone one\n%s", got, want)
			}
		}
	})
}

// delay lets a message time out on one link, and returns the function that delivers it after all.
func (x *instance) delay(random *rand.Rand) func() {
	l := pick(random, x.links...)
	old := *l
	l.isOK, l.conn = false, nil
	method, p, isClosed := pick(random, "ENABLE-APP", "STOP-APP", "REMOVE-APP"), pick(random, propertyPaths...), random.IntN(2) == 0
	return func() {
		if old.conn != nil {
			old.conn.Conn.(*silentConn).isClosed = isClosed
			x.w.trace = append(x.w.trace, "delayed:")
			x.send(&old, method, "/", appFields(p))
		}
	}
}

func TestReplicasHaveTheHoldersContextsSoonAfterAHeal(t *testing.T) {
	forEachSequence(t, func(w *world, random *rand.Rand) {
		log := w.newLog()
		a, b, minority := w.addReplica(log), w.addReplica(log), w.addReplica(log)
		isBehindNAT := random.IntN(3) == 0
		for i, worker := range []fsm.JVMRoute{"w1", "w1", "w2"} {
			x := w.addInstance(worker, fmt.Sprint("10.0.0.", i+1), pick(random, []*replica{a, b, minority}, []*replica{a}, []*replica{minority})...)
			x.site = pick(random, a, minority, nil)
			if len(x.links) == 1 && i > 0 {
				x.links[0].proxy = sharedAddress
			}
			if isBehindNAT {
				x.source = "192.0.2.1"
			}
		}
		var delayed []func()
		for range 30 {
			switch x := pick(random, w.instances...); random.IntN(12) {
			case 0, 1, 2:
				w.passInterval()
			case 3, 4:
				w.setCut(minority, !minority.isCut)
			case 5:
				x.reconnect()
			case 6:
				delayed = append(delayed, x.delay(random))
			default:
				x.act(random)
			}
		}
		w.setCut(minority, false)
		w.locked(func() {
			if random.IntN(2) == 0 {
				minority.applied = len(log.results)
				minority.take(minority.updater.Reset(minority.table, log.states[minority.applied]))
			}
			minority.catchUp()
		})
		for _, deliver := range delayed {
			deliver()
		}
		for interval := 1; interval <= 5; interval++ {
			w.passInterval()
			if interval >= 3 {
				w.wantHoldersContexts()
			}
		}
	})
}

// wantHoldersContexts checks that a running instance holds each route that has one, on all replicas alike.
func (w *world) wantHoldersContexts() {
	w.t.Helper()
	for _, x := range w.instances {
		holder := w.runningAs(localstate.Live(w.tableOf(w.replicas[0]).State(), x.route))
		if x.isRunning && holder == nil {
			w.t.Fatalf("no running instance holds %s", x.route)
		}
		for _, r := range w.replicas {
			got := w.contextsAt(r, x.route)
			if x == holder && (w.runningAs(w.tableOf(r).Record(x.route)) != x || !maps.Equal(got, x.contexts)) {
				w.t.Fatalf("%s routes to %v of %s, want %v at %s", r.cfg.Name, got, x.route, x.contexts, x.host)
			}
		}
	}
}
