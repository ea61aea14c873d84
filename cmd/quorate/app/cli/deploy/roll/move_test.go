package roll

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/internal/textfmt"
)

// newMovingCluster returns three workers in the balancer "common", whose command moves them to "shop".
func newMovingCluster() *fakeCluster {
	c := newFakeCluster("w1", "w2", "w3")
	c.drainTime = 5 * pollInterval
	for i := range c.workers {
		c.workers[i].Balancer = "common"
	}
	c.moveOnUpdate("shop", "")
	return c
}

func (c *fakeCluster) moveOnUpdate(balancer, failing string) {
	c.onUpdate = func(worker string) error {
		if worker == failing {
			return errors.New("the command failed")
		}
		c.worker(worker).Balancer = balancer
		return nil
	}
}

func toShop(o *Options) { o.ToBalancer = "shop" }

func wantHint(t *testing.T, err error, want string) {
	t.Helper()
	if e, _ := errors.AsType[textfmt.Hinted](err); !strings.Contains(e.Hint, want) {
		t.Errorf("the hint lacks %q:\n%s", want, e.Hint)
	}
}

func TestMovedWorkersReplaceTheLastOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newMovingCluster()
		c.want(t, c.run(t, toShop), "", "w1 w2 w3", "")
		c.want(t, c.run(t, toShop), "already in the balancer shop", "", "")
	})
}

func TestMoveTakesAWorkerOfTheDestinationOnlyIfItIsListed(t *testing.T) {
	for want, listed := range map[string][]string{"w2 w3": nil, "w1 w2 w3": {"w1", "w2", "w3"}} {
		synctest.Test(t, func(t *testing.T) {
			c := newMovingCluster()
			c.worker("w1").Balancer = "shop"
			c.want(t, c.run(t, func(o *Options) { o.ToBalancer, o.Workers = "shop", listed }), "", want, "")
		})
	}
}

func TestWorkerInAnUnannouncedBalancerStaysDrained(t *testing.T) {
	for destination, balancer := range map[string]string{"shop": "shop", "": "common"} {
		synctest.Test(t, func(t *testing.T) {
			c := newMovingCluster()
			err := c.run(t, nil)
			c.want(t, err, "w1 has returned in the balancer shop instead of common", "w1", "w1")
			wantHint(t, err, "--to-balancer shop")
			c.rolls.Rolls[0].Balancer = "common" // as the cluster records it
			c.moveOnUpdate(balancer, "")
			c.want(t, c.run(t, func(o *Options) { o.Resume, o.ToBalancer = true, destination }), "", "w1 w2 w3", "")
		})
	}
}

func TestMoveStopsAtAWorkerThatHasNotMoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newMovingCluster()
		c.onUpdate = nil
		c.want(t, c.run(t, toShop), "w1 has returned in the balancer common instead of shop", "w1", "w1")
	})
}

func TestStoppedMoveContinuesOrGoesBack(t *testing.T) {
	for balancer, next := range map[string]struct {
		options func(*Options)
		updated string
	}{
		"shop":   {func(o *Options) { o.Resume = true }, "w2 w3"},
		"common": {func(o *Options) { o.StartOver, o.ToBalancer = true, "common" }, "w2 w1 w3"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newMovingCluster()
			c.moveOnUpdate("shop", "w2")
			err := c.run(t, toShop)
			c.want(t, err, "the command failed", "w1 w2", "w2")
			wantHint(t, err, "--to-balancer common")
			c.moveOnUpdate(balancer, "")
			c.want(t, c.run(t, next.options), "", next.updated, "")
		})
	}
}

func TestNewRunDoesNotReplaceAnUnfinishedMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newMovingCluster()
		c.moveOnUpdate("shop", "w2")
		c.want(t, c.run(t, toShop), "the command failed", "w1 w2", "w2")
		clear(c.holds)
		for _, balancer := range []string{"common", "shop"} {
			c.want(t, c.run(t, func(o *Options) { o.Balancer = balancer }), "1 of 3 workers moved to the balancer shop", "", "")
		}
	})
}
