package fsm

import (
	"reflect"
	"slices"
	"testing"
)

// wantSkipped checks which parts of a backup cannot be restored into s.
func wantSkipped(t *testing.T, s, backup *State, want ...string) {
	t.Helper()
	if got := upgraded(s).PlanRestore(backup, func(JVMRoute) bool { return true }).Skipped; !slices.Equal(got, want) {
		t.Errorf("skipped %q, want %q", got, want)
	}
}

func TestRestoreSkipsOnlyTheRolloutsOfALaterRelease(t *testing.T) {
	const all, a, b = "rollout of /shop: " + laterRelease, "rollout of a.x/shop: " + laterRelease, "rollout of b.x/shop: " + laterRelease
	for name, c := range map[string]struct {
		aliases []string // of the rollouts in the backup
		later   Command
		want    []string
	}{
		"one of two sites":       {[]string{"a.x", "b.x"}, loserDrain("w1", "a.x", "/shop"), []string{a}},
		"a release on all sites": {[]string{"a.x", "b.x"}, loserDrain("w1", "", "/shop"), []string{a, b}},
		"a rollout on all sites": {[]string{""}, loserDrain("w1", "a.x", "/shop"), []string{all}},
		"another path":           {[]string{""}, loserDrain("w1", "", "/wiki"), nil},
	} {
		t.Run(name, func(t *testing.T) {
			empty := raisedState(t, MinSchema)
			backup := empty
			for _, alias := range c.aliases {
				start := startCommand("green")
				start.Rollout.Alias = alias
				backup = mustAccept(t, backup, start)
			}
			wantSkipped(t, applySites(t, empty, OK, c.later), backup, c.want...)
		})
	}
}

func TestLaterReleasesAreThoseThatTheBackupCannotKnow(t *testing.T) {
	s := mustAccept(t, raisedState(t, 7), startCommand("green"))
	backup := mustAccept(t, raisedState(t, 7), loserDrain("w1", "", "/known"))
	s = mustAccept(t, s, loserDrain("w1", "", "/known"), loserDrain("w1", "", "/a"), loserDrain("w1", "", "/b"), loserDrain("w2", "", "/b"))
	if got := findLaterReleases(s, backup); !slices.Equal(got, []scope{{path: "/a"}, {path: "/b"}}) {
		t.Errorf("got %+v", got)
	}
}

func TestRestoreKeepsOtherHoldsBesideALaterRolloutDrain(t *testing.T) {
	s := mustAccept(t, deployment(t, MinSchema, "blue1"), enableCommand("blue1", "/wiki", "localhost"))
	wiki, site := onShop(OpHold, "blue1"), onShop(OpHold, "blue1")
	wiki.Context, site.Alias = "/wiki", "localhost"
	backup := mustAccept(t, s, wiki, site)
	s = mustAccept(t, backup, loserDrain("blue1", "", "/shop"))
	if got, want := restoreFrom(t, s, backup).Intent("blue1"), s.Intent("blue1"); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestNewerBackupReturnsTheDomainThatAnOlderOneHasDrained(t *testing.T) {
	for _, schema := range []uint16{7, 8} {
		older := release(t, deployment(t, schema, "blue1"), "green1")
		newer := release(t, older, "blue1")
		wantDrained(t, restoreFrom(t, finalized(newer), older), "green1") // a later loss stays

		s := restoreFrom(t, finalized(mustAccept(t, newer, onShop(OpRelease, "green1"))), older)
		wantDrained(t, s, "blue1")
		wantDrained(t, restoreFrom(t, s, older), "blue1")
		wantDrained(t, restoreFrom(t, s, newer), "green1")
	}
}
