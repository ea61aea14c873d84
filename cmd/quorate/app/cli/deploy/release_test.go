package deploy

import (
	"testing"

	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/test/clitest"
)

func TestReleaseCoversOnlyHoldsWithinItsTarget(t *testing.T) {
	site := func(worker, alias string) holdTarget { return holdTarget{Worker: worker, Path: "/shop", Alias: alias} }
	for name, c := range map[string]struct {
		release, hold holdTarget
		want          bool
	}{
		"a context of the worker": {holdTarget{Worker: "w1"}, site("w1", "a.example"), true},
		"only the worker":         {holdTarget{Worker: "w1", WorkerOnly: true}, site("w1", ""), false},
		"a hold on all workers":   {site("w1", ""), site("", ""), false},
		"another path":            {holdTarget{Worker: "w1", Path: "/api"}, site("w1", ""), false},
		"an unreported alias":     {site("w1", "a.example"), site("w1", ""), true},
		"a hold of all aliases":   {site("", "a.example"), site("", ""), false},
		"the same alias":          {site("", "A.example"), site("", "a.example"), true},
	} {
		if got := c.release.releaseCovers(c.hold.Target); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestReleaseNamesTheObstacleOfAnApplication(t *testing.T) {
	worker := clitest.ShopWorker("w1")
	worker.Contexts[0].Obstacles = eligibility.Disabled
	clitest.WantText(t, (&holdTarget{Worker: "w1", Path: "/shop"}).describeServiceOn(&worker), "the application is disabled")
}
