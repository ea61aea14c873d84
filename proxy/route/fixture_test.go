package route

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// A fixture holds a state and the routing table derived from it, as a replica does.
type fixture struct {
	state *fsm.State
	table *Table
	now   int64
	local bool // the table has an uncommitted override
}

// fataler is a *testing.T or a *rapid.T.
type fataler interface {
	Helper()
	Fatal(args ...any)
}

func newFixture() *fixture {
	form := fsm.Command{Op: fsm.OpForm, Origin: fsm.FromSystem, ClusterID: "test"}
	raise := fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion}
	s, _, _ := fsm.Apply(fsm.New(), fsm.Entry{Schema: fsm.SchemaVersion, Commands: []fsm.Command{raise, form}})
	return &fixture{state: s, table: Compile(s, Options{Carries: supportsProtocol}), now: 1_000_000}
}

// supportsProtocol accepts every protocol except AJP.
func supportsProtocol(typ string) bool { return typ != "ajp" }

// apply applies the commands as one entry and updates the table.
func (w *fixture) apply(t fataler, commands ...fsm.Command) []fsm.Result {
	t.Helper()
	next, results, err := fsm.Apply(w.state, fsm.Entry{Schema: fsm.SchemaVersion, Time: w.now, Commands: commands})
	if err != nil {
		t.Fatal(err)
	}
	var (
		nodes     []fsm.JVMRoute
		balancers []string
		settings  bool
	)
	for _, r := range results {
		nodes = append(nodes, r.Nodes...)
		balancers = append(balancers, r.Balancers...)
		settings = settings || r.Settings
	}
	w.state = next
	w.table = w.table.Update(next, nodes, balancers, settings)
	return results
}

// nodeConfig returns the default CONFIG of a mod_cluster client, with StickySessionForce off.
func nodeConfig(port int) *fsm.NodeConfig {
	return &fsm.NodeConfig{
		Balancer: "mycluster", Type: "http", Host: "10.0.0.1", Port: port, Ping: 10_000, TTL: 60_000, Smax: -1,
		Sticky: true, Cookie: "JSESSIONID", PathParam: "jsessionid", MaxAttempts: 1,
	}
}

func statusCommand(route string, load int) fsm.Command {
	return fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route), Load: load}
}

func appCommand(op fsm.Op, route, aliases string, paths ...string) fsm.Command {
	c := fsm.Command{Op: op, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route), Aliases: strings.Split(aliases, ",")}
	for _, p := range paths {
		c.Contexts = append(c.Contexts, fsm.Path(p))
	}
	return c
}

// start registers a worker with the given aliases, load factor and paths.
func (w *fixture) start(t fataler, number int, aliases string, load int, paths ...string) string {
	route := "w" + strconv.Itoa(number)
	w.apply(t,
		fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route), Config: nodeConfig(8000 + number)},
		appCommand(fsm.OpEnable, route, aliases, paths...),
		statusCommand(route, load))
	return route
}

// pathRequest returns a request for path, without a host.
func pathRequest(path string, cookies ...string) *Request {
	p, why := ParsePath(path, PathOptions{})
	if why != None {
		panic(path + ": " + why.String())
	}
	f := NewFacts("", p, cookies)
	return &f
}

// dumpTable formats a table without its counters, so that two tables can be compared.
func dumpTable(t *Table) string {
	var b strings.Builder
	var lines []string
	sorted := func(title string) {
		slices.Sort(lines)
		fmt.Fprintf(&b, "%s\n  %s\n", title, strings.Join(lines, "\n  "))
		lines = nil
	}
	t.paths.each(func(path string, g *pathGroup) {
		for i, p := range g.flattened().hostGroups {
			for j, at := range p.ranks {
				if at != p.enabled[j].node.rank {
					lines = append(lines, "on and at differ")
				}
			}
			for j, u := range p.names {
				lines = append(lines, fmt.Sprintf("%s %d names %d: %v for %d", path, i, j, u.sessionNames, u.candidates))
			}
			for j, c := range slices.Concat(p.enabled, p.notEnabled) {
				lines = append(lines, fmt.Sprintf("%s %d %s#%d %v %t %d/%d %d: %s %x %s %s", path, i, p.balancer.Name, p.balancer.Number,
					p.aliases.names, p.aliases.exclusive, len(p.enabled), p.disabledCount, j, c.node.Route, c.key, c.status, c.context.Path))
			}
		}
	})
	sorted(fmt.Sprintf("paths %d, vhosts for their own hosts only %d", t.paths.size, t.exclusiveCount))
	t.nodes.each(func(route string, w *worker) {
		n := w.node
		lines = append(lines, fmt.Sprintf("%s %d load %d enabled %d removed %t class %d", route, n.Number, n.load, n.enabled, n.removed, n.class()))
	})
	sorted("nodes")
	t.aliases.each(func(name string, sets *aliasSetKeys) {
		sets.each(func(key string, _ struct{}) {
			vhosts, _ := t.sets.get(key)
			lines = append(lines, fmt.Sprintf("%s in %q of %d vhosts", name, key, vhosts))
		})
	})
	t.unnamedSets.each(func(key string, _ struct{}) { lines = append(lines, fmt.Sprintf("%q lists no name", key)) })
	sorted(fmt.Sprintf("aliases, %d vhosts that list names", t.listingCount))
	fmt.Fprintln(&b, "remembered", t.RememberedHosts(), t.remembered.vacant, t.remembered.wildcards, t.remembered.bytes)
	for _, x := range t.balancers {
		lines = append(lines, fmt.Sprintf("%d %s %+v", x.Number, x.Name, *x.Policy()))
	}
	sorted("balancers")
	for _, r := range t.rules.List {
		fmt.Fprintln(&b, r.Rule)
	}
	fmt.Fprintln(&b, t.depths, t.customNameCount)
	return b.String()
}

// startIn registers a worker in a balancer.
func (w *fixture) startIn(t fataler, route, balancer, aliases string, paths ...string) {
	config := nodeConfig(7000 + len(w.state.Nodes()))
	config.Balancer = balancer
	w.apply(t,
		fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route), Config: config},
		appCommand(fsm.OpEnable, route, aliases, paths...),
		statusCommand(route, 100))
}
