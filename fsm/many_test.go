package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
)

// stateWithLargeWorker returns a state with one worker that has n aliases and n contexts.
func stateWithLargeWorker(t *testing.T, n int) (s *State, aliases []string, paths []Path) {
	for i := range n {
		aliases = append(aliases, fmt.Sprintf("host-%05d.example.org", i))
		paths = append(paths, Path(fmt.Sprintf("/app-%05d", i)))
	}
	settings := DefaultSettings()
	s, r := mustApply(t, New(), Entry{Schema: 1, Time: 1000, Commands: []Command{
		{Op: OpSchema, Version: 2, Settings: &settings},
		{Op: OpConfig, Route: "w1", Config: &NodeConfig{Type: "http", Host: "10.0.0.1", Port: 80}},
		{Op: OpEnable, Route: "w1", Aliases: aliases, Contexts: paths},
	}})
	if w := s.Node("w1"); w.aliasCount() != n || w.ContextCount() != n || len(w.Missing) > 0 || len(r[2].Events) != n {
		t.Fatalf("%d aliases, %d contexts, %d events", w.aliasCount(), w.ContextCount(), len(r[2].Events))
	}
	return s, aliases, paths
}

// The contexts of a removed worker linger with all aliases of their virtual host. Repeating the
// aliases for each context would make the record in this test 2.5 GB.
func TestLingeringContextsShareAliases(t *testing.T) {
	const n = 10_000
	s, aliases, paths := stateWithLargeWorker(t, n)
	s, _ = mustApply(t, s, Entry{Schema: 2, Time: 2000, Commands: []Command{{Op: OpRemove, Route: "w1", Whole: true}}})
	if w := s.Node("w1"); len(w.Linger) != n || len(w.Linger[n-1].Aliases) != n {
		t.Fatalf("%d contexts linger", len(w.Linger))
	}
	var b bytes.Buffer
	if err := s.WriteSnapshot(&b); err != nil || b.Len() > 1<<20 {
		t.Fatalf("a snapshot of %d bytes: %v", b.Len(), err)
	}
	read, err := ReadSnapshot(&b)
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range []int{0, 1, n - 1} {
		if got := read.Node("w1").Linger[l]; got.Path != paths[l] || !slices.Equal(got.Aliases, aliases) {
			t.Errorf("%s lingers with %d aliases", got.Path, len(got.Aliases))
		}
	}
}

// A message can list the aliases of a virtual host in a different order than before.
func TestManyAliasesInAnotherOrder(t *testing.T) {
	s, aliases, paths := stateWithLargeWorker(t, 1000)
	slices.Reverse(aliases)
	s, r := mustApply(t, s, Entry{Schema: 2, Time: 2000, Commands: []Command{{Op: OpStop, Route: "w1", Aliases: aliases, Contexts: paths[:1]}}})
	if w := s.Node("w1"); len(w.VHosts) != 1 || w.aliasCount() != 1000 || len(r[0].Events) != 1 || w.Context(aliases[0], paths[0]).Status != Stopped {
		t.Errorf("%d vhosts, %d aliases, %+v", len(w.VHosts), w.aliasCount(), r[0].Events)
	}
}

// Lingering contexts have the same encoding before and after a restart, even if they started to
// linger before the schema version was raised.
func TestLingerEncodingSurvivesSchemaUpgrade(t *testing.T) {
	s := New()
	s, _ = mustApply(t, s, Entry{Schema: 1, Time: 1000, Commands: []Command{
		{Op: OpConfig, Route: "w1", Config: &NodeConfig{Type: "http", Host: "10.0.0.1", Port: 80}},
		{Op: OpEnable, Route: "w1", Aliases: []string{"a", "b"}, Contexts: []Path{"/1", "/2"}},
		{Op: OpEnable, Route: "w1", Aliases: []string{"c"}, Contexts: []Path{"/1", "/3"}},
		{Op: OpRemove, Route: "w1", Whole: true},
	}})
	restarted := func() *State {
		var b bytes.Buffer
		if err := s.WriteSnapshot(&b); err != nil {
			t.Fatal(err)
		}
		read, err := ReadSnapshot(&b)
		if err != nil {
			t.Fatal(err)
		}
		return read
	}
	other := restarted()
	for i, e := range []Entry{
		{Schema: 1, Time: 1001, Commands: []Command{{Op: OpSchema, Version: 2}}},
		{Schema: 2, Time: 1002, Commands: []Command{{Op: OpConfig, Route: "w1", Config: &NodeConfig{Type: "http", Host: "10.0.0.1", Port: 80}}}},
		{Schema: 2, Time: 1003, Commands: []Command{{Op: OpEnable, Route: "w1", Aliases: []string{"a", "b"}, Contexts: []Path{"/1"}}}},
	} {
		s, _ = mustApply(t, s, e)
		other, _ = mustApply(t, other, e)
		if s.Hash() != other.Hash() || s.Hash() != s.HashFromNothing() || restarted().Hash() != s.Hash() {
			t.Errorf("entry %d makes different states", i)
		}
	}
	if w := other.Node("w1"); len(w.Linger) != 3 || !slices.Equal(w.Linger[0].Aliases, []string{"a", "b"}) {
		t.Errorf("%+v", w.Linger)
	}
}
