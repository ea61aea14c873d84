package route

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
)

// Unserved lists a path exactly if a request for it, under a registered alias and with or without the
// testers' cookie, reaches no working worker.
func TestUnservedAgreesWithDecide(t *testing.T) {
	const unlistedHost = "unlisted.test" // what a client of a worker for all hosts sends
	rapid.Check(t, func(t *rapid.T) {
		pick := func(options ...string) string { return rapid.SampledFrom(options).Draw(t, "option") }
		w := newFixture()
		aliasesAt := map[string][]string{}
		var allAliases []string
		for i := range rapid.IntRange(1, 5).Draw(t, "workers") {
			name, alias, path := fmt.Sprint("w", i), pick("a.example", "b.example", "*.c.example", "*"), pick("/", "/shop", "/shop/api")
			config := nodeConfig(8000 + i)
			config.Balancer = pick("blue", "green")
			op := rapid.SampledFrom([]fsm.Op{fsm.OpEnable, fsm.OpEnable, fsm.OpDisable, fsm.OpStop}).Draw(t, "status")
			w.apply(t, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: fsm.JVMRoute(name), Config: config},
				appCommand(op, name, alias, path), statusCommand(name, rapid.SampledFrom([]int{100, 100, 0, -1}).Draw(t, "load")))
			if rapid.IntRange(0, 4).Draw(t, "unreachable") == 0 {
				w.table.Node(name).Doubt("refused", false)
			}
			if alias == "*" {
				alias = unlistedHost
			}
			aliasesAt[path] = append(aliasesAt[path], hostname.NormalizeAlias(alias))
			allAliases = append(allAliases, hostname.NormalizeAlias(alias))
		}
		settings := fsm.DefaultSettings()
		settings.UseAlias = pick("auto", "true", "false")
		if rapid.Bool().Draw(t, "testers") {
			settings.Rules = append(settings.Rules, fsm.Rule{When: []fsm.Condition{{Cookie: "beta"}}, Action: "route", Balancer: "green"})
		}
		if rapid.Bool().Draw(t, "pinned") {
			settings.Rules = append(settings.Rules, fsm.Rule{PathPrefix: pick("", "/shop"), Action: "route", Balancer: pick("blue", "green")})
		}
		w.apply(t, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})

		works := func(n *Node) bool { return n != nil && n.Usable() && !n.Suspect() }
		failing := func(host, path string) (paths []string) {
			for _, cookie := range []string{"", "beta=1"} {
				f := pathRequest(path, cookie)
				f.host = host
				if d := Decide(w.table, f); d.Why != NoContext && !works(d.Node) {
					paths = append(paths, d.Path)
				}
			}
			return paths
		}
		var reported []string
		for _, u := range w.table.Unserved(func(d Deployment) bool { return works(d.Node) }) {
			if u.Misrouted {
				continue
			}
			reported = append(reported, u.Path)
			host := hostname.NormalizeAlias(append(u.Hosts, unlistedHost)[0])
			if !slices.ContainsFunc([]string{"/", "/shop", "/shop/api"}, func(path string) bool { return slices.Contains(failing(host, path), u.Path) }) {
				t.Fatalf("%s on %q is reported, but it is served", u.Path, u.Hosts)
			}
		}
		for path, aliases := range aliasesAt {
			if slices.Contains(aliases, unlistedHost) { // a worker for all hosts also serves the other sites
				aliases = allAliases
			}
			for _, host := range aliases {
				if slices.Contains(failing(host, path), path) && !slices.Contains(reported, path) {
					t.Fatalf("%s on %s is not served, but only %q are reported", path, host, reported)
				}
			}
		}
	})
}

// sitesFixture registers n workers that serve /a, each under its own host name only.
func sitesFixture(t *testing.T, n int) *fixture {
	w := newFixture()
	w.changeSettings(t, func(s *fsm.Settings) { s.MaxWorkers = n })
	var commands []fsm.Command
	for i := range n {
		name := fmt.Sprint("w", i)
		commands = append(commands, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: fsm.JVMRoute(name), Config: nodeConfig(10_000 + i)},
			appCommand(fsm.OpEnable, name, fmt.Sprintf("site%d.example.org", i), "/a"), statusCommand(name, 100))
	}
	w.apply(t, commands...)
	return w
}

// A host that has lost its last worker matches the contexts of all other hosts, which must not be listed
// for each outage.
func TestUnservedIsLinearInOutages(t *testing.T) {
	bytesPerWorker := func(n int) uint64 {
		w := sitesFixture(t, n)
		var expiries []fsm.Command
		for i := range n / 2 {
			expiries = append(expiries, fsm.Command{Op: fsm.OpExpire, Route: fsm.JVMRoute(fmt.Sprint("w", 2*i))})
		}
		w.apply(t, expiries...)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		list := w.table.Unserved(func(Deployment) bool { return true })
		runtime.ReadMemStats(&after)
		if len(list) != n/2 || slices.ContainsFunc(list, func(u Unserved) bool { return u.Outage == nil || !slices.Equal(u.Hosts, u.Outage.Aliases) }) {
			t.Fatalf("got %d findings, want one for the host of each of %d outages", len(list), n/2)
		}
		return (after.TotalAlloc - before.TotalAlloc) / uint64(n)
	}
	if few, many := bytesPerWorker(100), bytesPerWorker(1000); many > 2*few {
		t.Errorf("Unserved allocates %d bytes per worker with 100 workers, and %d with 1,000", few, many)
	}
}

// The hosts that are served are examined once, and are neither copied nor sorted.
func TestUnservedVisitsWorkingHostsOnce(t *testing.T) {
	w, calls := sitesFixture(t, 100), map[string]int{}
	list := w.table.Unserved(func(d Deployment) bool { calls[d.Node.Route]++; return d.Node.Route != "w7" })
	if len(list) != 1 || !list[0].Partial || !slices.Equal(list[0].Hosts, []string{"site7.example.org"}) {
		t.Errorf("got %+v, want a partial failure for site7.example.org", list)
	}
	if g, _ := w.table.paths.get("/a"); calls["w8"] != 1 || g.index.flat != nil {
		t.Errorf("a working context was examined %d times, and the group was flattened: %t", calls["w8"], g.index.flat != nil)
	}
}
