package sessionapps

import (
	"context"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// open returns a memory whose applications show a session once.
func open(dir string, shown ...string) *Memory {
	take := func() (names []string) {
		names, shown = shown, nil
		return names
	}
	return Open(dir, take, slog.New(slog.DiscardHandler))
}

func wantKnown(t *testing.T, m *Memory, want ...string) {
	t.Helper()
	if got := slices.Sorted(maps.Keys(m.Current())); !slices.Equal(got, want) {
		t.Errorf("applications with sessions: %q, want %q", got, want)
	}
}

func TestOwnAndReportedSessionsOutlastARestart(t *testing.T) {
	dir := t.TempDir()
	peer := open(t.TempDir(), "blog")
	stopped, stop := context.WithCancel(t.Context())
	stop()
	if err := open(dir, "shop").Run(stopped, func() []Seen { return []Seen{peer.Current()} }); err != nil {
		t.Fatal(err)
	}
	wantKnown(t, open(dir), "blog", "shop")
}

func TestReplicasDoNotKeepEachOthersMemoryAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := open(t.TempDir(), "shop"), open(t.TempDir())
		exchangeFor := func(minutes int) {
			for range minutes {
				b.Add(a.Current())
				a.Add(b.Current())
				time.Sleep(time.Minute)
			}
		}
		time.Sleep(resolution - time.Second)
		exchangeFor(45)
		wantKnown(t, b, "shop")
		exchangeFor(16)
		wantKnown(t, a)
		wantKnown(t, b)
	})
}

func TestDamagedFileIsIgnored(t *testing.T) {
	for _, text := range []string{"", "null", `{"blog": `} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, fileName), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		wantKnown(t, open(dir, "shop"), "shop")
	}
}
