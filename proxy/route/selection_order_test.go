package route

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// Each case combines features whose order the package comment and docs/internals/behavior.md state. The replica is in dc1.
func TestOrderOfSelection(t *testing.T) {
	for _, test := range []struct {
		name    string
		workers string // for each: its route, its zone and its traits
		percent int    // of the rollout, if a worker is new
		cookie  string
		want    string
	}{
		{"the version precedes the priority group and the zone", "a dc1, b dc2 new standby", 100, "", "b"},
		{"the domain precedes the zone and a drain", "a dc1 blue down, b dc1, c dc2 blue draining", 0, "JSESSIONID=%d.a", "c"},
		{"a hash ignores capacity", "a dc2 down, b dc2 full, c dc1", 0, "JSESSIONID=%d.a", "b"},
		{"another zone precedes the other version", "a dc1 new full, b dc1, c dc2 new", 100, "", "c"},
		{"the other version precedes a standby for a full worker", "a dc1 new full, b dc1 new standby, c dc1", 100, "", "c"},
		{"an ejection does not change the version", "a dc2 new ejected, b dc1", 100, "", "a"},
		{"an ejection overrules a hash", "a dc1 down, b dc1 ejected, c dc2 standby", 0, "JSESSIONID=%d.a", "c"},
		{"a canary at 0% is no last resort", "a dc1 unreachable, b dc1 draining, c dc1 new", 0, "", "a"},
		{"a shutdown keeps the version and the zone", "a dc2 undeployed, b dc1, c dc2, d dc2 new", 100, "ROUTEID=.a; client=%d", "c"},
		{"a full worker precedes failing and ejected ones", "a dc1 failing, b dc2 full, c dc1 ejected", 0, "", "b"},
	} {
		runZoned(t, nil, func(c *zonedCluster) {
			routesWith := c.startWithTraits(test.workers)
			if test.percent == 100 {
				c.replicas[0].act(c.t, fsm.RolloutPromote)
			}
			for id := range 20 {
				f := pathRequest("/shop", strings.ReplaceAll(test.cookie, "%d", strconv.Itoa(id)))
				f.IsFull = func(n *Node, _ *Context) bool { return slices.Contains(routesWith["full"], n.Record().Route) }
				if got := c.send(1, f); got != test.want {
					c.t.Fatalf("%s: got %s, want %s", test.name, got, test.want)
				}
			}
		})
	}
}

// startWithTraits starts the described workers, and returns their routes by trait.
func (c *zonedCluster) startWithTraits(workers string) map[string][]fsm.JVMRoute {
	c.configure(fsm.Application{Context: "/shop", SessionCookie: "ROUTEID", OutlierDetection: true})
	routesWith := map[string][]fsm.JVMRoute{}
	for i, text := range strings.Split(workers, ", ") {
		words, config := strings.Fields(text), nodeConfig(8000+i)
		route := fsm.JVMRoute(words[0])
		config.Host = "10." + strings.TrimPrefix(words[1], "dc") + ".0.1"
		if slices.Contains(words, "blue") {
			config.Domain = "blue"
		}
		c.apply(fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: route, Config: config},
			appCommand(fsm.OpEnable, words[0], "localhost", "/shop"), statusCommand(words[0], 100))
		for _, trait := range words[2:] {
			routesWith[trait] = append(routesWith[trait], route)
		}
	}
	if routesWith["new"] != nil {
		r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", NewWorkers: routesWith["new"], Plan: fsm.RolloutPlan{Steps: []int{100}}}
		c.apply(r.Command(fsm.RolloutStart, fsm.Figures{}))
	}
	for d := range c.replicas[0].table.Deployments() {
		has := func(trait string) bool { return slices.Contains(routesWith[trait], d.Node.Record().Route) }
		switch {
		case has("down"):
			c.apply(statusCommand(d.Node.Route, -1))
		case has("standby"):
			c.apply(statusCommand(d.Node.Route, 0))
		case has("draining"):
			c.apply(fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Route: d.Node.Record().Route})
		case has("undeployed"):
			c.apply(appCommand(fsm.OpRemove, d.Node.Route, "localhost", "/shop"))
		case has("unreachable"):
			d.Node.Doubt("", false)
		case has("failing"):
			d.Context.SetHealth(&Health{State: HealthUnhealthy})
		case has("ejected"):
			d.Context.SetHealth(&Health{State: HealthEjected})
		}
	}
	return routesWith
}

func TestLastResortIsNotReplaced(t *testing.T) {
	w := newFixture()
	w.change(t, func(s *fsm.Settings) { s.Deterministic = false })
	for i := range 2 {
		route := w.start(t, i+1, "localhost", 100, "/shop")
		w.table.Node(route).Doubt("", false)
	}
	f := pathRequest("/shop", "JSESSIONID=a.w1")
	f.IsFull = func(n *Node, _ *Context) bool { return n.Route == "w1" }
	if d := Decide(w.table, f); !d.Sticky {
		t.Errorf("got %s, want w1", d.describeOutcome())
	}
}
