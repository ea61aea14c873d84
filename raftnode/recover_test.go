package raftnode

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

func TestRecoverFormsNewCluster(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, func(c *Config) { c.SnapshotThreshold = 64 })
		trio := c.startTrio()
		four := c.start("lb4", asJoiner)
		register(t, trio[0], "w1")
		for i := range 20 {
			mustPropose(t, trio[i%3], statusCommand("w1", i))
		}
		eventually(t, "lb4 has it all", func() bool { return loadOf(four, "w1") == 19 })
		equalStates(t, append(trio, four))
		was := trio[0].ClusterID()
		for _, r := range trio[:2] {
			c.stop(r)
		}
		c.stop(four)

		// Recovery also works from a non-voter.
		survivor := c.open("lb4", asJoiner)
		survey := func(patience time.Duration) (Survivor, error) {
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			defer cancel()
			return survivor.Survey(ctx)
		}
		if _, err := survey(time.Minute); err == nil || !strings.HasPrefix(err.Error(), "lb3 is reachable (127.0.0.1:") {
			t.Errorf("while another one lives: %v", err)
		}
		c.stop(trio[2])
		s, err := survey(500 * time.Millisecond)
		if err != nil || s.Name != "lb4" || !slices.Equal(s.Others, []string{"lb1", "lb2", "lb3"}) || s.Index != survivor.State().Index || time.Since(s.At) > time.Minute {
			t.Fatalf("the survey: %+v, %v", s, err)
		}
		id, err := survivor.Recover()
		if err != nil || id == was {
			t.Fatalf("recover: %q, %v", id, err)
		}
		if err := survivor.Close(); err != nil {
			t.Fatal(err)
		}

		survivor = c.start("lb4", asJoiner)
		c.awaitReady(survivor)
		if survivor.ClusterID() != id || loadOf(survivor, "w1") != 19 || survivor.Status().Role != "leader" {
			t.Errorf("it came back in %s with load %d as %+v", survivor.ClusterID(), loadOf(survivor, "w1"), survivor.Status())
		}
		mustPropose(t, survivor, statusCommand("w1", 50))

		// A replica of the old cluster is refused with its old data directory, but can join with an empty one.
		old := c.start("lb1")
		eventually(t, "the old one is refused", func() bool {
			return slices.ContainsFunc(old.Problems(), func(p Problem) bool { return p.Code == "replica_unreachable" }) && len(survivor.Members()) == 1
		})
		c.stop(old)
		c.dir = t.TempDir()
		fresh := []*testReplica{c.start("lb1", asJoiner), c.start("lb2", asJoiner)}
		for _, r := range fresh {
			eventually(t, r.name+" votes", func() bool { return r.Status().Voter && loadOf(r, "w1") == 50 })
		}
		equalStates(t, append(fresh, survivor))
		c.stop(survivor)

		alone := c.open("alone")
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if _, err := alone.Survey(ctx); !errors.As(err, new(*Refusal)) {
			t.Errorf("nothing to recover: %v", err)
		}
		alone.Close()
	})
}
