package fsm

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// Generators for the property tests. They use few names, so that commands often address the same
// worker.

var (
	someRoutes = rapid.SampledFrom([]JVMRoute{"w1", "w2", "w3", "w4"})
	someAlias  = rapid.SampledFrom([]string{"a", "A", "b", "c", "a", "b", "c", "d,e"})
	somePath   = rapid.SampledFrom([]Path{"/", "/x", "/y", "/", "/x", "/y", Path("/" + strings.Repeat("long", MaxContext))})
)

// someInitialState returns an empty state in a random schema version.
func someInitialState(t *rapid.T) *State {
	s := New()
	if v := uint16(rapid.IntRange(1, int(SchemaVersion)).Draw(t, "schema")); v > 1 {
		s, _, _ = Apply(s, Entry{Schema: 1, Commands: []Command{{Op: OpSchema, Version: v}}})
	}
	return s
}

func someCommand(t *rapid.T) Command {
	c := Command{
		Origin: FromWorker, Replica: rapid.SampledFrom([]string{"lb1", "lb2"}).Draw(t, "replica"), Source: "10.0.0.9",
		Op:    rapid.OneOf(rapid.SampledFrom([]Op{OpConfig, OpEnable, OpStop, OpRemove, OpStatus}), rapid.Map(rapid.IntRange(1, 16), func(i int) Op { return Op(i) })).Draw(t, "op"),
		Route: someRoutes.Draw(t, "route"),
	}
	if id := rapid.IntRange(0, 20).Draw(t, "id"); id <= 12 {
		c.ID[3] = byte(id)
	}
	if c.Op != OpForm && rapid.Bool().Draw(t, "operator") { // never send OpForm as an operator, because that would replace the cluster ID
		c.Origin = FromOperator
	}
	switch c.Op {
	case OpConfig:
		c.Config = &NodeConfig{
			Balancer: rapid.SampledFrom([]string{"", "one", "Two"}).Draw(t, "balancer"),
			Domain:   rapid.SampledFrom([]string{"", "blue"}).Draw(t, "domain"),
			Type:     "http", Host: rapid.SampledFrom([]string{"10.0.0.1", "10.0.0.2", "h3"}).Draw(t, "host"), Port: 8080,
			Cookie: rapid.SampledFrom([]string{"SID", "JSESSIONID"}).Draw(t, "cookie"),
			Fixed:  rapid.IntRange(0, 3).Draw(t, "fixed") == 0,

			KeepsBalancer: rapid.IntRange(0, 3).Draw(t, "keeps") == 0,
			Zone:          rapid.SampledFrom([]string{"", "", "", "", "dc1", "dc2"}).Draw(t, "zone"),
		}
		c.Gone = rapid.SliceOfN(someRoutes, 0, 3).Draw(t, "gone")
		if rapid.IntRange(0, 3).Draw(t, "apps") == 0 {
			c.Aliases = rapid.SliceOfN(someAlias, 1, 3).Draw(t, "aliases")
			c.Contexts = rapid.SliceOfN(somePath, 1, 3).Draw(t, "contexts")
		}
	case OpEnable, OpDisable, OpStop, OpRemove:
		if c.Whole = rapid.IntRange(0, 3).Draw(t, "whole") == 0; !c.Whole {
			c.Aliases = rapid.SliceOfN(someAlias, 1, 3).Draw(t, "aliases")
			c.Contexts = rapid.SliceOfN(somePath, 1, 3).Draw(t, "contexts")
		}
	case OpStatus:
		c.Load = rapid.IntRange(-1, 3).Draw(t, "load")
	case OpDrain, OpHold, OpRelease, OpDrop, OpExpire:
		c.By, c.Reason = "ops", rapid.SampledFrom([]string{"", "r"}).Draw(t, "reason")
		c.Context = rapid.OneOf(rapid.Just(Path("")), somePath).Draw(t, "context")
		if c.Context != "" {
			c.Alias = rapid.OneOf(rapid.Just(""), someAlias).Draw(t, "alias")
			if rapid.IntRange(0, 2).Draw(t, "all") == 0 {
				c.Route, c.Page = "", rapid.SampledFrom([]string{"", "back soon"}).Draw(t, "page")
			}
		}
	case OpForm:
		c.ClusterID = rapid.SampledFrom([]string{"", "c1", "c2"}).Draw(t, "cluster")
		c.Settings = someSettings(t)
	case OpSettings:
		c.Settings = someSettings(t)
	case OpSchema:
		c.Version = uint16(rapid.IntRange(0, int(SchemaVersion)).Draw(t, "version"))
	case OpBar:
		c.ReplicaID = rapid.SampledFrom([]string{"r1", "r2"}).Draw(t, "replica id")
	}
	return c
}

func someSettings(t *rapid.T) *Settings {
	s := DefaultSettings()
	s.MaxWorkers = rapid.IntRange(0, 3).Draw(t, "workers")
	s.MaxAliases = rapid.IntRange(0, 3).Draw(t, "aliases")
	s.MaxContexts = rapid.IntRange(0, 4).Draw(t, "contexts")
	s.RemoveDelay = rapid.SampledFrom([]int64{0, 1, 10_000}).Draw(t, "delay")
	if rapid.Bool().Draw(t, "set") {
		n, yes := 3, true
		s.MaxAttempts, s.Affinity.Force = &n, &yes
		s.Rules = []Rule{{Hosts: []string{"h"}, Action: "reject", Status: 403}}
	}
	if rapid.IntRange(0, 3).Draw(t, "policy") == 0 {
		s.Rules = append(s.Rules, Rule{Path: "/x", AllowClients: []string{"10.0.0.0/8"}, RequestHeaders: HeaderChanges{Set: []Header{{"Authorization", "Basic eA=="}}}})
	}
	if rapid.IntRange(0, 3).Draw(t, "zones") == 0 {
		s.Zones = []Zone{{Name: "dc1", Networks: []string{"10.0.0.1/32"}}}
	}
	return &s
}

func someEntries(t *rapid.T) []Entry {
	now := int64(rapid.IntRange(0, 1000).Draw(t, "start"))
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Entry {
		now += int64(rapid.SampledFrom([]int{-5, 0, 1, 500, 9_999, 30_000, 300_000}).Draw(t, "later"))
		return Entry{Schema: SchemaVersion, Time: now, Commands: rapid.SliceOfN(rapid.Custom(someCommand), 1, 6).Draw(t, "commands")}
	}), 1, 12).Draw(t, "entries")
}

func mustApply(t testing.TB, s *State, e Entry) (*State, []Result) {
	t.Helper()
	next, results, err := Apply(s, e)
	if err != nil {
		t.Fatal(err)
	}
	return next, results
}

// Every state satisfies the invariants, has the hash computed from its records, and is unaffected
// by later entries.
func TestStatesNeverChange(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		s := someInitialState(r)
		states, images := []*State{s}, [][]byte{snapshotBytes(t, s)}
		for _, e := range someEntries(r) {
			s, _ = mustApply(t, s, e)
			checkState(t, s)
			states, images = append(states, s), append(images, snapshotBytes(t, s))
		}
		for i, s := range states {
			if !bytes.Equal(images[i], snapshotBytes(t, s)) {
				r.Fatalf("state %d is another than it was", i)
			}
		}
	})
}

// The state depends only on the commands and their time. It is the same after the entries are
// encoded and decoded, and whether the commands are batched in one entry or in several.
func TestSameEntriesSameHash(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		a := someInitialState(r)
		b, c := a, a
		for _, e := range someEntries(r) {
			var whole, split []Result
			a, whole = mustApply(t, a, e)

			raw, err := EncodeEntry(e)
			if err != nil {
				r.Fatal(err)
			}
			decoded, err := DecodeEntry(raw)
			if err != nil {
				r.Fatal(err)
			}
			var again []Result
			b, again = mustApply(t, b, decoded)
			if !reflect.DeepEqual(whole, again) {
				r.Fatalf("results %+v, then %+v", whole, again)
			}

			for _, command := range e.Commands {
				var one []Result
				c, one = mustApply(t, c, Entry{Schema: 1, Time: e.Time, Commands: []Command{command}})
				split = append(split, one...)
			}
			if !reflect.DeepEqual(whole, split) {
				r.Fatalf("results %+v, one by one %+v", whole, split)
			}
			if a.Hash() != b.Hash() || a.Hash() != c.Hash() {
				r.Fatalf("hashes %s, %s, %s", a.Hash(), b.Hash(), c.Hash())
			}
		}
	})
}

// Restoring from a snapshot at any point does not affect later states.
func TestSnapshotDoesNotAffectLaterStates(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		a := someInitialState(r)
		b := a
		for _, e := range someEntries(r) {
			if rapid.Bool().Draw(r, "restore") {
				restored, err := ReadSnapshot(bytes.NewReader(snapshotBytes(t, b)))
				if err != nil {
					r.Fatal(err)
				}
				b = restored
			}
			var ra, rb []Result
			a, ra = mustApply(t, a, e)
			b, rb = mustApply(t, b, e)
			if !reflect.DeepEqual(ra, rb) {
				r.Fatalf("results %+v, after a snapshot %+v", ra, rb)
			}
			if a.Hash() != b.Hash() || printState(a) != printState(b) || !bytes.Equal(snapshotBytes(t, a), snapshotBytes(t, b)) {
				r.Fatalf("state\n%s\nafter a snapshot\n%s", printState(a), printState(b))
			}
		}
	})
}

// Applying a command twice has the same effect as applying it once: through the dedupe window if it
// has an ID, and otherwise because commands are idempotent.
func TestCommandsAreIdempotent(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		s := someInitialState(r)
		for _, e := range someEntries(r) {
			for _, c := range e.Commands {
				if c.Op == OpRemove && len(c.Aliases) > 1 {
					// Keep only one alias. Otherwise the repeated command could select another
					// virtual host after the first has been deleted.
					c.Aliases = c.Aliases[:1]
				}
				one, first := mustApply(t, s, Entry{Schema: 1, Time: e.Time, Commands: []Command{c}})
				two, second := mustApply(t, one, Entry{Schema: 1, Time: e.Time, Commands: []Command{c}})
				resync := c.Op == OpStatus && first[0].Code == Mem && first[0].Changed
				named := c.Op == OpConfig && c.Config.Named() // not idempotent: every CONFIG with a host name updates Node.Since
				if c.ID != (CommandID{}) || (!resync && !named) {
					if second[0].Changed || one.Hash() != two.Hash() {
						r.Fatalf("%+v\ndid %+v\nthen %+v", c, first[0], second[0])
					}
				}
				if c.ID != (CommandID{}) && (second[0].Code != first[0].Code || second[0].Mess != first[0].Mess) {
					r.Fatalf("result %+v, retry %+v", first[0], second[0])
				}
				s = one
			}
		}
	})
}

// A Replay reaches the same state as Apply, and Apply can continue from that state.
func TestReplayMatchesApply(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		s := someInitialState(r)
		for _, e := range someEntries(r) {
			s, _ = mustApply(t, s, e)
		}
		before := snapshotBytes(t, s)
		replay, want := NewReplay(s), s
		for range 3 {
			for _, e := range someEntries(r) {
				want, _ = mustApply(t, want, e)
				if err := replay.Apply(e); err != nil {
					r.Fatal(err)
				}
			}
			got, err := replay.State()
			if err != nil {
				r.Fatal(err)
			}
			if got.Hash() != want.Hash() || got.Hash() != got.HashFromNothing() || !bytes.Equal(snapshotBytes(t, got), snapshotBytes(t, want)) {
				r.Fatalf("state\n%s\nby replay\n%s", printState(want), printState(got))
			}
		}
		if !bytes.Equal(before, snapshotBytes(t, s)) {
			r.Fatal("it changed the state it began with")
		}
	})
}

func TestPreviewMatchesApply(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		s := someInitialState(r)
		for _, e := range someEntries(r) {
			s, _ = mustApply(t, s, e)
			c := someCommand(r)
			before := snapshotBytes(t, s)
			seen, result := Preview(s, c)
			if !bytes.Equal(before, snapshotBytes(t, s)) {
				r.Fatal("Preview changed the state")
			}
			c.ID = CommandID{}
			next, results := mustApply(t, s, Entry{Schema: 1, Time: s.Time(), Commands: []Command{c}})
			if !reflect.DeepEqual(result, results[0]) || seen.Hash() != next.Hash() {
				r.Fatalf("preview %+v, apply %+v", result, results[0])
			}
			if result.Changed == (next.Hash() == s.Hash()) {
				r.Fatalf("Changed is %v, hash %s then %s", result.Changed, s.Hash(), next.Hash())
			}
			if would, idle := Idle(s, c); idle == result.Changed || (idle && !reflect.DeepEqual(would, result)) {
				r.Fatalf("Idle says %v, %+v; preview %+v", idle, would, result)
			}
		}
	})
}

// A Result lists exactly the records that changed.
func TestResultsAreComplete(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		s := someInitialState(r)
		for _, e := range someEntries(r) {
			next, results := mustApply(t, s, e)
			nodes, balancers, settings, changed := map[JVMRoute]bool{}, map[string]bool{}, false, false
			for _, x := range results {
				for _, n := range x.Nodes {
					nodes[n] = true
				}
				for _, b := range x.Balancers {
					balancers[b] = true
				}
				settings = settings || x.Settings
				changed = changed || x.Changed
				if !x.Changed && (len(x.Nodes)+len(x.Balancers)+len(x.Events) > 0 || x.Settings) {
					r.Fatalf("unchanged, but %+v", x)
				}
			}
			for _, route := range []JVMRoute{"w1", "w2", "w3", "w4"} {
				_, before := s.Remembered(route)
				_, after := next.Remembered(route)
				if (s.Node(route) != next.Node(route) || before != after) && !nodes[route] {
					r.Fatalf("%s changed, results name %v", route, nodes)
				}
			}
			for _, name := range []string{"mycluster", "one", "two"} {
				if s.Balancer(name) != next.Balancer(name) && !balancers[name] {
					r.Fatalf("%s changed, results name %v", name, balancers)
				}
			}
			if !settings && s.Settings() != next.Settings() {
				r.Fatal("settings changed, no result says so")
			}
			if !changed && printState(s) != printState(next) {
				r.Fatalf("no result says that\n%s\nbecame\n%s", printState(s), printState(next))
			}
			s = next
		}
	})
}

// A tick at the time that Due returns changes the state, and an earlier tick does not.
func TestDueReturnsNextExpiry(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		s := someInitialState(r)
		for _, e := range someEntries(r) {
			s, _ = mustApply(t, s, e)
			due := s.Due()
			if due == 0 {
				if _, x := mustApply(t, s, Entry{Schema: 1, Time: s.Time() + 1<<40}); x[0].Changed {
					r.Fatalf("nothing was due, but %+v", x)
				}
				continue
			}
			if due <= s.Time() && s.Time() > 1 {
				r.Fatalf("due %d at %d", due, s.Time())
			}
			if _, x := mustApply(t, s, Entry{Schema: 1, Time: due - 1}); x[0].Changed {
				r.Fatalf("1 ms before %d: %+v", due, x)
			}
			if _, x := mustApply(t, s, Entry{Schema: 1, Time: due}); !x[0].Changed {
				r.Fatalf("nothing at %d", due)
			}
		}
	})
}

// The size of the dedupe window is bounded even if no time passes.
func TestDedupeWindowIsBounded(t *testing.T) {
	s := New()
	e := Entry{Schema: 1, Time: 1000}
	for i := range maxDedupeEntries + 10 {
		c := Command{Op: OpStatus, Route: "w1"}
		copy(c.ID[:], fmt.Sprintf("%016d", i+1))
		e.Commands = append(e.Commands, c)
	}
	s, _ = mustApply(t, s, e)
	if s.dedupe.len() != maxDedupeEntries || s.dedupe.get(e.Commands[9].ID) != nil || s.dedupe.get(e.Commands[10].ID) == nil {
		t.Fatalf("%d in the window of %d", s.dedupe.len(), maxDedupeEntries)
	}
	s, _ = mustApply(t, s, Entry{Schema: 1, Time: 1000 + dedupeMillis})
	if s.dedupe.len() != 0 {
		t.Fatalf("%d left after the window", s.dedupe.len())
	}
	if s.Hash() != s.HashFromNothing() {
		t.Fatal("hash differs from one computed from nothing")
	}
}
