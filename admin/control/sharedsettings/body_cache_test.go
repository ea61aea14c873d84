package sharedsettings

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBodyIsCachedBrieflyAndOnlyForTheSameText(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var bodies Bodies
		load := func(balancer string) *body {
			b, err := bodies.load([]byte("shared: {default_balancer: " + balancer + "}"))
			if err != nil || b.Shared.DefaultBalancer != balancer {
				t.Fatalf("the body with %s is %+v, %v", balancer, b, err)
			}
			return b
		}
		if first := load("a"); load("a") != first {
			t.Error("the same text was parsed twice")
		}
		for first, step := load("b"), 0; step < 3; step++ {
			time.Sleep(bodyLifetime - time.Millisecond)
			if load("b") != first {
				t.Error("a slow request has parsed its text again")
			}
		}
		time.Sleep(bodyLifetime)
		synctest.Wait()
		if bodies.last.Load() != nil {
			t.Error("the body stays in memory")
		}
	})
}
