//go:build check

package interop

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/javatest"
)

// A real Tomcat exceeds the limits on aliases and contexts, and some of its paths are long or
// unusual. It still receives requests, even after the replica restarts, and never unregisters. Once
// the limits are raised, all its applications are served.
func TestCheckTomcatOverLimits(t *testing.T) {
	t.Parallel()
	classes := appserver.BuildTomcat(t)
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{"shared.limits.aliases_per_worker=100", "shared.limits.contexts_per_worker=4"}})
	c.StartAll()
	var aliases []string
	for i := range 150 {
		aliases = append(aliases, fmt.Sprintf("customer-%d.example", i))
	}
	paths := []string{"/shop", "/bob's", "/" + strings.Repeat("long", 50), "/with blank", "/fifth"}
	w := javatest.Start(t, classes, []string{"-Daliases=" + strings.Join(aliases, ",")}, "quorate.Worker",
		"w1", strconv.Itoa(int(appserver.StatusPeriod.Milliseconds())), c.Replicas[0].MCMP, strings.Join(paths, ","))
	t.Cleanup(w.Kill)
	w.Expect("listening")

	served := func(n int) func() error {
		return func() error {
			w := c.WorkerAt(0, "w1")
			if w == nil || !w.Usable || len(w.Contexts) != n {
				return fmt.Errorf("%+v", w)
			}
			return nil
		}
	}
	calm := func(when string) {
		t.Helper()
		e2ekit.WaitFor(t, e2ekit.Timeout, "four applications to be served "+when, served(4))
		if lines := c.LogLines(0, "worker removed"); len(lines) > 0 {
			t.Errorf("%s: %v", when, lines)
		}
	}
	calm("at first")
	c.StopReplica(0)
	time.Sleep(3 * appserver.StatusPeriod) // let the worker notice the outage
	c.StartReplica(0)
	c.AwaitHealthy(0)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the worker to register again", func() error {
		if c.Metric(0, "quorate_mcmp_messages_total", `command="ENABLE-APP"`) == 0 {
			return errors.New("no ENABLE-APP yet")
		}
		return nil
	})
	calm("after a restart")

	file := filepath.Join(t.TempDir(), "quorate.yaml")
	c.WriteFile(file, "shared: {limits: {aliases_per_worker: 1000, contexts_per_worker: 10}}\n")
	if code, out, errs := c.RunCLI(0, "config", "apply", file); code != 0 {
		t.Fatalf("config apply: %d %s %s", code, out, errs)
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "all applications to be served", served(5))
	for _, x := range c.WorkerAt(0, "w1").Contexts {
		if !slices.Contains(paths, x.Path) || len(x.Aliases)+x.More != 151 {
			t.Errorf("%s on %d hosts", x.Path, len(x.Aliases)+x.More)
		}
	}
}
