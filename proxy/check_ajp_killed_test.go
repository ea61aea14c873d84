//go:build check

package proxy

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/javatest"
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
	end := time.Now().Add(4 * time.Second)
	for range 20 {
		users.Go(func() {
			for time.Now().Before(end) { // without a pause, so that the worker has requests when it is killed
				r.get("/work").want(t, 200, "done")
				asked.Add(1)
			}
		})
	}
	time.Sleep(time.Second)
	before := asked.Load()
	first.Kill()
	users.Wait()
	retries := r.stats.counts.Value(countRetries)
	t.Logf("figure: %d requests, one of two Tomcats was killed after %d, %d were sent again", asked.Load(), before, retries)
	if retries == 0 {
		t.Error("it had no request when it was killed")
	}
}
