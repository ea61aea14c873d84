//go:build check

package upgrades

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// All three replicas of the previous release are upgraded, downgraded, upgraded again and finalized, while clients
// send requests and a worker registers contexts. No request fails, no session moves, and every replica
// keeps every acknowledged change, whichever version wrote it to the log or to a snapshot.
func TestCheckUpgradeDowngradeAndUpgradeLosesNothing(t *testing.T) {
	t.Parallel()
	c, clients := startReleasedCluster(t, previousRelease, "cluster.snapshot_threshold=20")
	released := releaseCommand(t, previousRelease)
	c.RegisterWorker("busy", e2ekit.StartStubWorkers(t, 1)[0])
	stopRegistering := startRegisteringContexts(c, "busy")
	defer stopRegistering()

	var reasons []string
	for stage, binary := range []func(*exec.Cmd){nil, released, nil} {
		for i, r := range c.Replicas {
			clients.WaitRequests(400)
			awaitNewSnapshot(t, r)
			c.RestartWith(i, binary)
			reason := fmt.Sprintf("stage-%d-%s", stage, r.Name)
			reasons = append(reasons, reason)
			e2ekit.AwaitCLI(t, c, fmt.Sprintf("workers weight busy %d%% --reason %s", 10*len(reasons), reason), 0)
		}
	}
	e2ekit.AwaitCLI(t, c, "upgrade finalize", 0, finalizeOutput)
	clients.WaitRequests(400)
	contexts := stopRegistering()
	checkUpgraded(t, c, clients, previousRelease)

	for i, r := range c.Replicas {
		info := c.Info(i)
		for _, path := range contexts {
			if !strings.Contains(info, "Context: "+path+", Status: ENABLED") {
				t.Errorf("%s has lost the context %s", r.Name, path)
			}
		}
		_, events, errs := c.RunCLI(i, "events", "--since", "1h")
		for _, reason := range reasons {
			if !strings.Contains(events, reason) {
				t.Errorf("the history of %s has lost the change %s: %s", r.Name, reason, errs)
			}
		}
	}
	t.Logf("figure: checked %d registered contexts and %d changes in the history on each replica", len(contexts), len(reasons))
}

// awaitNewSnapshot waits until the running version of the replica has taken a snapshot.
func awaitNewSnapshot(t *testing.T, r *localcluster.Replica) {
	t.Helper()
	list := func() []string {
		found, _ := filepath.Glob(filepath.Join(r.Dir, "raft", "snapshots", "*[0-9]", "state.bin"))
		return found
	}
	earlier := list()
	e2ekit.WaitFor(t, e2ekit.Timeout, "a snapshot of "+r.Name, func() error {
		if !slices.ContainsFunc(list(), func(file string) bool { return !slices.Contains(earlier, file) }) {
			return errors.New("there is no new one")
		}
		return nil
	})
}

// startRegisteringContexts enables a new context of the worker every 100 ms, through the first replica that
// acknowledges it. The test fails if none does. stop returns the acknowledged contexts.
func startRegisteringContexts(c *e2ekit.Cluster, worker string) (stop func() []string) {
	_, replicas := c.Addresses()
	enable := func(path string, first int) error {
		var errs []error
		for i := range replicas {
			response, err := e2ekit.TrySendMCMP(replicas[(first+i)%len(replicas)], "ENABLE-APP", "/", e2ekit.AppBody(worker, path))
			if err == nil && response.Status == 200 {
				return nil
			}
			errs = append(errs, fmt.Errorf("%+v, %v", response, err))
		}
		return errors.Join(errs...)
	}
	var acknowledged []string
	var group sync.WaitGroup
	done := make(chan struct{})
	group.Go(func() {
		for n := 0; e2ekit.SleepUnlessStopped(done, 100*time.Millisecond); n++ {
			path := fmt.Sprint("/app", n)
			err := enable(path, n)
			if err != nil {
				c.T.Errorf("no replica has enabled %s: %v", path, err)
				return
			}
			acknowledged = append(acknowledged, path)
		}
	})
	return sync.OnceValue(func() []string {
		close(done)
		group.Wait()
		return acknowledged
	})
}
