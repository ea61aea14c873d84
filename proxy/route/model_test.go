package route

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// A fixture holds a state and the routing table derived from it, as a replica does.
type world struct {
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

func newWorld() *world {
	raise := fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion}
	s, _, _ := fsm.Apply(fsm.New(), fsm.Entry{Schema: fsm.SchemaVersion, Commands: []fsm.Command{raise}})
	return &world{state: s, table: Compile(s, Options{Carries: carries}), now: 1_000_000}
}

// supportsProtocol accepts every protocol except AJP.
func carries(typ string) bool { return typ != "ajp" }

// apply applies the commands as one entry and updates the table.
func (w *world) apply(t fataler, commands ...fsm.Command) []fsm.Result {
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
func config(port int) *fsm.NodeConfig {
	return &fsm.NodeConfig{
		Balancer: "mycluster", Type: "http", Host: "10.0.0.1", Port: port, Ping: 10_000, TTL: 60_000, Smax: -1,
		Sticky: true, Cookie: "JSESSIONID", PathParam: "jsessionid", MaxAttempts: 1,
	}
}

func report(route string, load int) fsm.Command {
	return fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route), Load: load}
}

func app(op fsm.Op, route, aliases string, paths ...string) fsm.Command {
	c := fsm.Command{Op: op, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route), Aliases: strings.Split(aliases, ",")}
	for _, p := range paths {
		c.Contexts = append(c.Contexts, fsm.Path(p))
	}
	return c
}

// start registers a worker with the given aliases, load factor and paths.
func (w *world) start(t fataler, number int, aliases string, load int, paths ...string) string {
	route := "w" + strconv.Itoa(number)
	w.apply(t,
		fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route), Config: config(8000 + number)},
		app(fsm.OpEnable, route, aliases, paths...),
		report(route, load))
	return route
}

// pathRequest returns a request for path, without a host.
func facts(path string, cookies ...string) *Facts {
	p, why := ParsePath(path, PathOptions{})
	if why != None {
		panic(path + ": " + why.String())
	}
	f := NewFacts("", p, cookies)
	return &f
}

// dumpTable formats a table without its counters, so that two tables can be compared.
func dump(t *Table) string {
	var b strings.Builder
	var lines []string
	sorted := func(title string) {
		slices.Sort(lines)
		fmt.Fprintf(&b, "%s\n  %s\n", title, strings.Join(lines, "\n  "))
		lines = nil
	}
	t.paths.each(func(path string, g *group) {
		for i, p := range g.flat().parts {
			for j, at := range p.at {
				if at != p.on[j].node.rank {
					lines = append(lines, "on and at differ")
				}
			}
			for j, c := range slices.Concat(p.on, p.off) {
				lines = append(lines, fmt.Sprintf("%s %d %s#%d %v %t %d/%d %d: %s %x %s %s", path, i, p.balancer.Name, p.balancer.Number,
					p.aliases.names, p.aliases.only, len(p.on), p.disabled, j, c.node.Route, c.key, c.status, c.context.Path))
			}
		}
	})
	sorted(fmt.Sprintf("paths %d, vhosts for their own hosts only %d", t.paths.size, t.only))
	t.nodes.each(func(route string, w *worker) {
		n := w.node
		lines = append(lines, fmt.Sprintf("%s %d load %d enabled %d removed %t class %d", route, n.Number, n.load, n.enabled, n.removed, n.class()))
	})
	sorted("nodes")
	t.aliases.each(func(name string, sets *aliasSets) {
		sets.each(func(key string, _ struct{}) {
			vhosts, _ := t.sets.get(key)
			lines = append(lines, fmt.Sprintf("%s in %q of %d vhosts", name, key, vhosts))
		})
	})
	sorted("aliases")
	for _, x := range t.balancers {
		lines = append(lines, fmt.Sprintf("%d %s %+v", x.Number, x.Name, *x.Policy()))
	}
	sorted("balancers")
	fmt.Fprintln(&b, t.depths, t.rules)
	return b.String()
}
