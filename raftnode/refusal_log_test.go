package raftnode

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/raftnode/internal/transport"
	"github.com/quorate/quorate/test/testenv"
)

// linesWithPrefix returns the log messages of r that start with prefix.
func (r *testReplica) linesWithPrefix(prefix string) []string {
	var list []string
	for _, line := range r.logs.all() {
		if strings.HasPrefix(line, prefix) {
			list = append(list, line)
		}
	}
	return list
}

func TestRefusalIsLoggedOnce(t *testing.T) {
	var rs refusalLog
	start := time.Now()
	at := func(d time.Duration) time.Time { return start.Add(d) }
	wrong, removed := fmt.Errorf("%w: a", transport.ErrWrongCluster), fmt.Errorf("b: %w", ErrRemoved)
	for i, step := range []struct {
		id   string
		err  error
		at   time.Duration
		want bool
	}{
		{"x", wrong, 0, true},
		{"x", fmt.Errorf("in other words: %w", transport.ErrWrongCluster), time.Second, false},
		{"y", wrong, time.Second, true},
		{"x", removed, time.Second, true},
		{"x", wrong, refusalWindow, false},                     // each repetition extends the window
		{"x", wrong, 2 * refusalWindow, true},                  // the window has expired
		{"x", errors.New("neither"), 2 * refusalWindow, true},  // other errors are keyed by their message
		{"x", errors.New("neither"), 2 * refusalWindow, false}, //
	} {
		if got := rs.recordRefusal(step.id, "", step.err, at(step.at)); got != step.want {
			t.Errorf("step %d: told %v", i, got)
		}
	}
	for i := range 2 * maxRefusals {
		rs.recordRefusal(fmt.Sprint(i), "", wrong, at(2*refusalWindow))
	}
	if n := len(rs.logged); n > maxRefusals {
		t.Errorf("%d kept", n)
	}
}

// If two clusters share a secret and see each other in gossip, the conflict is logged only once.
func TestTwoClustersInOneGossip(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var meet atomic.Bool // hide the peer until both clusters exist, or one replica would join the other's
		c := newTestCluster(t, func(c *Config) {
			c.BootstrapExpect, c.Join = 1, nil
			hints := c.Hints
			c.Hints = func() []Hint {
				if !meet.Load() {
					return nil
				}
				return hints()
			}
		})
		one, two := c.start("lb1"), c.start("lb2")
		c.awaitReady(one, two)
		meet.Store(true)
		for _, p := range [][2]*testReplica{{one, two}, {two, one}} {
			me, other := p[0], p[1]
			want := fmt.Sprintf("WARN replica refused name=%s id=%s address=%s error=refused: cluster ID mismatch: %s belongs to cluster %s, but %s belongs to %s",
				other.name, other.ID(), other.Address(), me.name, me.ClusterID(), other.name, other.ClusterID())
			eventually(t, "the other cluster is told of", func() bool { return len(me.linesWithPrefix(want)) > 0 })
			for range 3 {
				(&peerMonitor{r: me.Replica}).logForeignClusters()
			}
			if got := me.linesWithPrefix("WARN replica refused"); len(got) != 1 {
				t.Errorf("%s: %q", me.name, got)
			}
		}
	})
}

// A call from one cluster to another is logged on both sides.
func TestCallFromAnotherCluster(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, func(c *Config) { c.BootstrapExpect, c.Join = 1, nil })
		one := c.start("lb1", func(c *Config) { c.Hints = nil })
		c.awaitReady(one)
		var meet atomic.Bool // hide lb1 until lb2 has formed its own cluster, or lb2 would join lb1's
		two := c.start("lb2", func(c *Config) {
			c.Hints = func() []Hint {
				if !meet.Load() {
					return nil
				}
				return []Hint{{ID: one.ID(), Name: "lb1", Address: one.Address()}}
			}
		})
		c.awaitReady(two)
		meet.Store(true)
		const refused = "WARN replica refused name=%s id=%s address=%s error="
		eventually(t, "both tell", func() bool {
			caller := two.linesWithPrefix(fmt.Sprintf(refused+"%s: refused: cluster ID mismatch: ", "lb1", one.ID(), one.Address(), one.Address()))
			called := one.linesWithPrefix(fmt.Sprintf(refused+"refused: cluster ID mismatch: ", "lb2", two.ID(), two.Address()))
			return len(caller) == 1 && len(called) == 1
		})
		for range 3 {
			two.Ask(context.Background())
		}
		for _, r := range []*testReplica{one, two} {
			if got := r.linesWithPrefix("WARN replica refused"); len(got) != 1 {
				t.Errorf("%s: %q", r.name, got)
			}
		}
	})
}

// A replica that is waiting for its cluster reports why it cannot reach its peers.
func TestWaitingReplicaReportsConnectionErrors(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		r := c.open("lb1")
		defer r.Close()
		now := time.Now()
		if got := r.describeConnectionErrors(now); got != "" {
			t.Errorf("of nobody: %q", got)
		}
		r.peers.recordReport(Report{ID: "2", Name: "lb2"}, now, now)
		r.peers.recordSuccess("2", now)
		r.peers.recordFailure("3", "10.0.0.13:7300: connection refused", now)
		r.refusals.logOnce("3", "lb3", "10.0.0.13:7300", transport.ErrWrongCluster)
		r.refusals.logOnce("", "", "10.0.0.14", transport.ErrWrongSecret)
		want := "10.0.0.14: " + transport.ErrWrongSecret.Error() + "; 3: 10.0.0.13:7300: connection refused"
		if got := r.describeConnectionErrors(now); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		for i := range 9 {
			r.peers.recordFailure(fmt.Sprint(i), "x", now)
		}
		if got := r.describeConnectionErrors(now); strings.Count(got, ";") != maxReasons-1 {
			t.Errorf("of many: %s", got)
		}
	})
}
