//go:build e2e || soak

package history

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/raftnode/archive"
	"github.com/quorate/quorate/test/e2ekit"
)

func TestReplayedStateMatchesINFO(t *testing.T) {
	t.Parallel()
	testReplayMatchesINFO(t, 150, 100)
}

// testReplayMatchesINFO compares states replayed from the archive with the INFO replies that the
// running replica gave at the same indexes.
func testReplayMatchesINFO(t *testing.T, changes, compared int) {
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{"mcmp.rate.per_source=100000/s", "shared.remove_delay=100ms"}})
	c.StartAll()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	said := map[uint64]string{}
	var indexes []uint64
	for tries := 0; len(said) < changes; tries++ {
		if tries > 20*changes {
			t.Fatalf("only %d changes after %d messages", len(said), tries)
		}
		command, target, body := randomMessage(random)
		// Ignore the reply: many random messages are rejected, because the worker is unknown or the
		// address is taken.
		e2ekit.SendMCMP(t, c.Replicas[0].MCMP, command, target, body)
		before := c.Status(0).Replica.AppliedIndex
		info := c.Info(0)
		if after := c.Status(0).Replica.AppliedIndex; after != before {
			continue // the state changed during INFO, because a removed worker expired
		}
		if _, ok := said[before]; !ok {
			indexes = append(indexes, before)
		}
		said[before] = info
	}

	var a *archive.Reader
	last := indexes[len(indexes)-1]
	e2ekit.WaitFor(t, e2ekit.Timeout, "the archive to have all", func() (err error) {
		if a, err = archive.OpenReader(c.Replicas[0].Dir); err == nil && history.LastIndex(a) < last {
			err = errors.New("not there yet")
		}
		return err
	})
	began := time.Now()
	random.Shuffle(len(indexes), func(i, j int) { indexes[i], indexes[j] = indexes[j], indexes[i] })
	for _, at := range indexes[:compared] {
		state, _, err := a.StateAt(at)
		if err != nil {
			t.Fatalf("state at %d: %v", at, err)
		}
		if got, want := string(mcmp.Info(state)), withoutCounters(said[at]); got != want {
			t.Fatalf("at %d\n got:\n%s\nwant:\n%s", at, got, want)
		}
	}
	t.Logf("figure: INFO of %d random indexes of %d equals what was answered live, %s each", compared, len(indexes),
		(time.Since(began) / time.Duration(compared)).Round(time.Microsecond))

	at := indexes[0]
	if out := e2ekit.Run(t, "replay", "--dir", c.Replicas[0].Dir, "state", "--info", "--at", fmt.Sprint(at)); out != withoutCounters(said[at]) {
		t.Errorf("replay state --info --at %d\n got:\n%s\nwant:\n%s", at, out, said[at])
	}
}

func withoutCounters(info string) string { return e2ekit.InfoCounters.ReplaceAllString(info, "$1: 0") }

// randomMessage returns a random MCMP message for one of twelve workers.
func randomMessage(r *rand.Rand) (command, target, body string) {
	n := r.IntN(12)
	route := fmt.Sprintf("JVMRoute=w%d", n)
	apps := []string{"%2F", "%2Fshop", "%2Fapi", "%2Fshop%2Fold"}
	app := fmt.Sprintf("%s&Alias=%s&Context=%s", route, []string{"localhost", "shop.example%2Cwww.shop.example"}[r.IntN(2)],
		strings.Join(apps[:1+r.IntN(len(apps))], "%2C"))
	switch r.IntN(12) {
	case 0, 1, 2:
		return "CONFIG", "/", fmt.Sprintf("%s&Host=127.0.0.1&Port=%d&Type=http&Domain=d%d&ping=%d&Balancer=b%d", route, 1+n, r.IntN(2), 1+r.IntN(20), r.IntN(2))
	case 3, 4, 5:
		return "ENABLE-APP", "/", app
	case 6:
		return "DISABLE-APP", "/", app
	case 7:
		return "STOP-APP", "/", app
	case 8:
		return "REMOVE-APP", "/", app
	case 9:
		return []string{"REMOVE-APP", "STOP-APP", "ENABLE-APP", "DISABLE-APP"}[r.IntN(4)], "/*", route
	}
	return "STATUS", "/", fmt.Sprintf("%s&Load=%d", route, r.IntN(102)-1)
}
