//go:build check

package proxy

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/test/javatest"
	"github.com/quorate/quorate/test/testenv"
)

// TestCheckAJPKilled kills one of two Tomcats under load and expects no client errors. The
// application reads the empty body of each GET, so some requests are always in the middle of
// GET_BODY_CHUNK.
func TestCheckAJPKilled(t *testing.T) {
	t.Parallel()
	classes := javatest.Build(t, "testdata/tomcat")
	r := startProxy(t, nil)
	var first *javatest.Program
	for _, name := range []string{"w1", "w2"} {
		tomcat := javatest.Start(t, classes, nil, "quorate.Ajp", "unused")
		if first == nil {
			first = tomcat
		}
		r.register(name, &worker{addr: "127.0.0.1:" + tomcat.Expect("listening")[0]}, isAJP)
	}
	r.get("/work").want(t, 200, "done")
	var users sync.WaitGroup
	var asked atomic.Int64
	var stopped atomic.Bool
	stopUsers := func() {
		stopped.Store(true)
		users.Wait()
	}
	defer stopUsers()
	for range 20 {
		users.Go(func() {
			for !stopped.Load() { // without a pause, so that the worker has requests when it is killed
				r.get("/work").want(t, 200, "done")
				asked.Add(1)
			}
		})
	}
	// While the JVM of w2 is cold, all users can be waiting for it.
	testenv.Eventually(t, "both workers are warm, and w1 is busy", func() bool {
		return asked.Load() >= 400 && r.Table().Node("w1").InFlight() >= 10
	})
	before := asked.Load()
	first.Kill()
	testenv.Eventually(t, "w2 takes over", func() bool { return asked.Load() >= before+1200 })
	stopUsers()
	retries := r.stats.counts.Value(countRetries)
	t.Logf("figure: %d requests, one of two Tomcats was killed after %d, %d were sent again", asked.Load(), before, retries)
	if retries == 0 {
		t.Error("it had no request when it was killed")
	}
}
