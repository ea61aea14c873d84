package route

import (
	"encoding/binary"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"pgregory.net/rapid"
)

// An incrementally updated table equals one that is compiled from the state.
func TestUpdateEqualsCompile(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		w := newFixture()
		older := map[*Table]string{}
		early := w.table
		for i := range rapid.IntRange(1, 25).Draw(rt, "entries") {
			older[w.table] = dumpTable(w.table)
			if i == 12 {
				early = w.table
			}
			w.now += rapid.Int64Range(0, 40_000).Draw(rt, "later")
			var commands []fsm.Command
			for range rapid.IntRange(0, 3).Draw(rt, "commands") {
				commands = append(commands, anyCommand(rt))
			}
			if rapid.IntRange(0, 3).Draw(rt, "reset") == 0 { // remove a worker and register it again, which produces lingering contexts
				c := anyCommand(rt)
				commands = append(commands,
					fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: c.Route, Whole: true},
					fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: c.Route, Config: nodeConfig(1)})
			}
			w.apply(rt, commands...)
			want := dumpTable(Compile(w.state, Options{Carries: supportsProtocol}))
			if got := dumpTable(w.table); got != want {
				rt.Fatalf("updated:\n%s\ncompiled:\n%s", got, want)
			}
		}
		// Older tables keep their paths and aliases.
		for table, was := range older {
			if is := dumpTable(table); immutablePart(is) != immutablePart(was) {
				rt.Fatalf("an old table changed, from:\n%s\nto:\n%s", was, is)
			}
		}
		// Update an early table directly to the final state, as a replica does after installing a
		// snapshot.
		var nodes []fsm.JVMRoute
		var balancers []string
		for _, s := range []*fsm.State{early.State(), w.state} {
			for _, n := range s.Nodes() {
				nodes = append(nodes, n.Route)
			}
			for _, b := range s.Balancers() {
				balancers = append(balancers, b.Name)
			}
		}
		want := dumpTable(Compile(w.state, Options{Carries: supportsProtocol}))
		if got := dumpTable(early.Update(w.state, nodes, balancers, true)); got != want {
			rt.Fatalf("from a snapshot:\n%s\ncompiled:\n%s", got, want)
		}
	})
}

// immutablePart cuts a table dump off before its nodes, whose mutable data all versions of a table
// share.
func immutablePart(dump string) string {
	for i := range dump {
		if dump[i:i+6] == "\nnodes" {
			return dump[:i]
		}
	}
	return dump
}

func anyCommand(t *rapid.T) fsm.Command {
	pick := func(name string, from ...string) string { return rapid.SampledFrom(from).Draw(t, name) }
	route := fsm.JVMRoute(pick("route", "w1", "w2", "w3", "w4"))
	c := fsm.Command{Origin: fsm.FromWorker, Route: route}
	switch kind := rapid.IntRange(0, 11).Draw(t, "kind"); kind {
	case 0, 1, 2:
		c.Op = fsm.OpConfig
		c.Config = nodeConfig(rapid.IntRange(1, 5).Draw(t, "port"))
		c.Config.Balancer = pick("balancer", "x", "y", "")
		c.Config.Domain = pick("domain", "", "blue", "green")
		c.Config.Type = pick("type", "http", "ajp")
		c.Config.StickyForce = rapid.Bool().Draw(t, "force")
		if c.Config.Fixed = rapid.IntRange(0, 3).Draw(t, "fixed") == 0; c.Config.Fixed {
			c.Origin, c.Config.Cookie = fsm.FromOperator, ""
		}
		c.Gone = []fsm.JVMRoute{fsm.JVMRoute(pick("gone", "w1", "w2", "w3", "w4"))}
	case 3, 4, 5, 6:
		c.Op = rapid.SampledFrom([]fsm.Op{fsm.OpEnable, fsm.OpEnable, fsm.OpDisable, fsm.OpStop, fsm.OpRemove}).Draw(t, "op")
		if rapid.Bool().Draw(t, "operator") { // only an operator can change static workers
			c.Origin = fsm.FromOperator
		}
		if c.Whole = rapid.IntRange(0, 5).Draw(t, "whole") == 0; !c.Whole {
			c.Aliases = rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"a", "A", "b", "c"}), 1, 3, rapid.ID).Draw(t, "aliases")
			c.Contexts = rapid.SliceOfNDistinct(rapid.SampledFrom([]fsm.Path{"/", "/a", "/a/b", "/c", "x", "/a/"}), 1, 3, rapid.ID).Draw(t, "contexts")
		}
	case 7, 8:
		c.Op, c.Load = fsm.OpStatus, rapid.IntRange(-1, 3).Draw(t, "load")
	case 9:
		c.Origin, c.By = fsm.FromOperator, "ops"
		c.Op = rapid.SampledFrom([]fsm.Op{fsm.OpHold, fsm.OpDrain, fsm.OpRelease}).Draw(t, "intent")
		c.Context = fsm.Path(pick("context", "", "/a"))
	case 10:
		c.Origin = fsm.FromSystem
		c.Op = rapid.SampledFrom([]fsm.Op{fsm.OpDrop, fsm.OpExpire, fsm.OpTick}).Draw(t, "system")
	case 11:
		s := fsm.DefaultSettings()
		s.Affinity.Cookie = pick("cookie", "", "SID")
		s.UseAlias = pick("use_alias", "auto", "true", "false")
		s.Rules = []fsm.Rule{{PathPrefix: "/" + strconv.Itoa(rapid.IntRange(0, 2).Draw(t, "rule")), Action: "reject", Status: 403}}
		c.Origin, c.Op, c.Settings = fsm.FromOperator, fsm.OpSettings, &s
	}
	return c
}

// A trie behaves like a map, and modifying it does not affect older versions.
func TestTrieBehavesLikeMap(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		type version struct {
			trie trie[int]
			want map[string]int
		}
		now := version{want: map[string]int{}}
		var all []version
		for range rapid.IntRange(1, 12).Draw(rt, "edits") {
			e := new(cowToken)
			want := map[string]int{}
			maps.Copy(want, now.want)
			for range rapid.IntRange(1, 60).Draw(rt, "steps") {
				key := strings.Repeat("x", rapid.IntRange(0, 2).Draw(rt, "long")*13) + strconv.Itoa(rapid.IntRange(0, 120).Draw(rt, "key"))
				if rapid.IntRange(0, 2).Draw(rt, "remove") == 0 {
					now.trie.remove(e, key)
					delete(want, key)
				} else {
					v := rapid.Int().Draw(rt, "value")
					now.trie.put(e, key, v)
					want[key] = v
				}
			}
			now.want = want
			all = append(all, now)
		}
		for _, v := range all {
			seen := 0
			v.trie.each(func(key string, val int) {
				seen++
				if want, ok := v.want[key]; !ok || want != val {
					rt.Fatalf("%s: %d, want %d, %t", key, val, want, ok)
				}
				if got, ok := v.trie.get(key); !ok || got != val {
					rt.Fatalf("get %s: %d, %t", key, got, ok)
				}
			})
			if seen != len(v.want) || v.trie.size != seen {
				rt.Fatalf("%d keys, size %d, want %d", seen, v.trie.size, len(v.want))
			}
		}
	})
}

// Keys with identical hashes share a slot.
func TestTrieCollisions(t *testing.T) {
	// This key suffix cancels the seed in hashOf, so all keys that end with it collide. Go 1.26 cannot
	// compile AppendUint64 of a global variable for s390x.
	end, _ := binary.Append(nil, binary.LittleEndian, seeds[1])
	key := func(name string) string { return "twin" + name + string(end) }
	if hashOf(key("a")) != hashOf(key("b")) {
		t.Fatal("these were meant to collide")
	}
	before, e := trie[int]{}, new(cowToken)
	before.put(e, "a", 1)
	before.put(e, key("a"), 0)
	before.put(e, key("b"), 1)
	now, e := before, new(cowToken)
	now.put(e, key("c"), 2)
	now.put(e, key("b"), 9)
	sum := func(x *trie[int]) (sum int) {
		x.each(func(_ string, v int) { sum += v })
		return sum
	}
	if now.size != 4 || sum(&now) != 1+0+9+2 {
		t.Errorf("size %d, sum of values %d", now.size, sum(&now))
	}
	for _, name := range []string{"a", "x", "c", "b"} {
		_, there := now.get(key(name))
		if now.remove(e, key(name)); there == (name == "x") {
			t.Errorf("%s: there %t", name, there)
		}
		if _, ok := now.get(key(name)); ok {
			t.Errorf("%s is still there", name)
		}
	}
	if now.size != 1 || sum(&now) != 1 || before.size != 3 || sum(&before) != 2 {
		t.Errorf("left %d, before %d", now.size, before.size)
	}
}

// longestMatch finds the same context as a scan of all contexts.
func TestLongestMatchEqualsLinearScan(t *testing.T) {
	segment := rapid.SampledFrom([]string{"a", "b", "ab", strings.Repeat("x", 300), ""})
	path := rapid.Custom(func(t *rapid.T) string {
		return "/" + strings.Join(rapid.SliceOfN(segment, 0, 6).Draw(t, "segments"), "/")
	})
	rapid.Check(t, func(rt *rapid.T) {
		w := newFixture()
		var paths []string
		for _, p := range rapid.SliceOfN(path, 1, 12).Draw(rt, "contexts") {
			if len(p) <= fsm.MaxContext {
				paths = append(paths, p)
			}
		}
		if len(paths) == 0 {
			return
		}
		w.start(rt, 1, "localhost", 100, paths...)
		for _, p := range rapid.SliceOfN(path, 1, 20).Draw(rt, "requests") {
			want := ""
			for _, c := range paths {
				if len(c) > len(want) && strings.HasPrefix(p, c) && (len(c) == 1 || len(c) == len(p) || p[len(c)] == '/') {
					want = c
				}
			}
			got := ""
			if g := w.table.longestMatch(p, &contextFilter{}); g != nil {
				got = g.path
			}
			if got != want {
				rt.Fatalf("%s among %q: %q, want %q", p, paths, got, want)
			}
		}
	})
}

// The aliases of lingering contexts are compiled once, not once per context, because a worker can
// have thousands of both.
func TestLingeringContextsShareAliases(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "a.example,b.example", 100, "/1", "/2", "/3")
	w.apply(t, fsm.Command{Op: fsm.OpRemove, Route: "w1", Whole: true})
	w.apply(t, fsm.Command{Op: fsm.OpConfig, Route: "w1", Config: nodeConfig(1)}, statusCommand("w1", 100))
	now, _ := w.table.nodes.get("w1")
	if len(now.vhosts) != 1 || len(now.entries) != 3 {
		t.Errorf("%d times for %d contexts", len(now.vhosts), len(now.entries))
	}
	if d := Decide(w.table, hostRequest("a.example/2;jsessionid=1.w1")); d.Node == nil || d.Path != "/2" {
		t.Errorf("%+v", d)
	}
}

// Nodes follows every registration and deletion, and other updates do not make it sort the nodes again.
func TestNodeListIsRebuiltOnlyForNewNodes(t *testing.T) {
	w := newFixture()
	want := func(step string, routes ...string) {
		t.Helper()
		var got []string
		for _, n := range w.table.Nodes() {
			got = append(got, n.Route)
		}
		if !slices.Equal(got, routes) {
			t.Errorf("after %s: got nodes %q, want %q", step, got, routes)
		}
	}
	w.start(t, 2, "a", 100, "/")
	want("the first registration", "w2")
	w.start(t, 1, "a", 100, "/")
	want("the second registration", "w2", "w1")
	list := w.table.ordered
	w.apply(t, statusCommand("w1", 50), appCommand(fsm.OpEnable, "w1", "a", "/shop"), fsm.Command{Op: fsm.OpExpire, Route: "w2"})
	if want("a removal", "w1"); w.table.ordered != list {
		t.Error("the list was rebuilt for the same nodes")
	}
	w.start(t, 2, "a", 100, "/")
	want("the return of a worker", "w1", "w2")
}
