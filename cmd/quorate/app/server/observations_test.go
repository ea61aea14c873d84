package server

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/worker/restartgate"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/testenv"
)

func TestOnlyLargeClustersObserveTheirProblemsLessOften(t *testing.T) {
	for size, want := range map[int]int{0: 2, 1000: 2, 10_000: 20} {
		if got := roundsPerStatus(size); got != want {
			t.Errorf("%d workers: every %d seconds, want %d", size, got, want)
		}
	}
}

func TestLocalRegistrationIsReportedUntilItEnds(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		overrides := func() int { return len(f.observations.overrides.Conditions()) }
		plain := raftnode.Report{InFlight: []raftnode.InFlight{{Route: "w1", Context: "/shop"}}}
		f.override(f.registration("w1"))
		f.setReachable("w1", false)
		w1 := []fsm.JVMRoute{"w1"}
		wantEqual(t, "provisional worker", f.workerReport("w1", "/shop"), raftnode.Report{InFlight: plain.InFlight, Provisional: w1, Unreachable: w1})
		wantEqual(t, "provisional workers", f.peerReport().Provisional, w1)
		wantEqual(t, "overrides", overrides(), 1)

		f.endOverride("w1")
		wantEqual(t, "unknown worker", f.workerReport("w1", "/shop"), plain)
		wantEqual(t, "overrides after the end", overrides(), 0)

		f.addWorker("w1")
		wantEqual(t, "stored worker", f.workerReport("w1", "/shop"), plain)
	})
}

func TestViewDescribesRegisteredWorkers(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		for _, name := range []fsm.JVMRoute{"w1", "w2", "removed"} {
			f.addWorker(name, "a")
		}
		f.commit(fsm.FromWorker, fsm.Command{Op: fsm.OpRemove, Route: "removed", Whole: true})
		view := f.currentView(nil)
		for name, want := range map[fsm.JVMRoute]bool{"w1": true, "removed": false, "unknown": false} {
			wantEqual(t, string(name)+" is registered", view.Registered(name), want)
		}
		wantEqual(t, "registration time", view.RegisteredAt("w1").UnixMilli(), f.state().Node("w1").Since)
		wantEqual(t, "cause", view.Cause("w1"), "")
		wantEqual(t, "loads", slices.Collect(maps.Values(f.workerLoads())), []map[string]uint64{{"w1": 0, "w2": 0}})
	})
}

func TestObserverStopsBeforeTheCatchUp(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	must(t, new(Server).observe(ctx))
}

func TestUnusableObservationDirectoryIsLoggedOnce(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.observations.store = observation.NewStore(filepath.Join(t.TempDir(), "missing"), "lb1", observation.Retention{}, f.log)
		f.runTask(f.mirrorObservations)
		time.Sleep(7 * time.Second) // two attempts
		f.wantLogged("observations are incomplete", 1)
	})
}

// recordedDetails returns the details of the observations of one kind that are on disk.
func (f *fixture) recordedDetails(op string) (details []string) {
	r := observation.NewReader(f.cfg.Replica.DataDir)
	r.Refresh()
	for e := range r.Events(time.Now().Add(-time.Hour), time.Now().Add(time.Hour)) {
		if e.Op == op {
			details = append(details, e.Detail)
		}
	}
	return details
}

func (f *fixture) hasObserved() bool {
	list, err := f.supplyObservations(observationsQuery{Latest: true})
	must(f.t, err)
	return len(list) > 0
}

func TestObservationsBeginAfterTheCatchUp(t *testing.T) {
	withRestartingLeader(t, func(t *testing.T, f *fixture) {
		t.Cleanup(f.observations.store.Close)
		f.runTask(f.observe)
		time.Sleep(time.Second)
		wantEqual(t, "observed before the catch-up", f.hasObserved(), false)

		f.runTask(f.runCatchUp)
		<-f.catchUp.done
		time.Sleep(100 * time.Millisecond)
		wantEqual(t, "observed after the catch-up", f.hasObserved(), true)
	})
}

func TestProblemsAreObservedAtTheStartAndLater(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		t.Cleanup(f.observations.store.Close)
		peer := f.addPeer(raftnode.Report{LocalFailures: []raftnode.LocalFailure{{Code: problem.RootUnusable, Detail: "has no root"}}})
		isRecorded := func(text string) bool {
			must(t, f.observations.store.Flush())
			return strings.Contains(strings.Join(f.recordedDetails("PROBLEM"), "\n"), text)
		}
		f.runTask(f.observe)
		synctest.Wait()
		wantEqual(t, "the first problem", isRecorded("has no root"), true)

		peer.report.Store(&raftnode.Report{LocalFailures: []raftnode.LocalFailure{{Code: problem.AuthFailing, Detail: "has no passwords"}}})
		time.Sleep(5 * time.Second)
		wantEqual(t, "the second problem", isRecorded("has no passwords"), true)
	})
}

func TestViewListsUncheckedWorkersInOrder(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.addWorker("w2", "a")
		f.addWorker("w1", "a")
		wantEqual(t, "conditions", f.currentView(nil).Conditions, []api.Event{{Op: observation.Unchecked, Route: "w1"}, {Op: observation.Unchecked, Route: "w2"}})
	})
}

func TestViewListsARestartedWorkerUntilItsStatus(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.addWorker("w1", "a")
		isListed := func() bool {
			return slices.ContainsFunc(f.currentView(nil).Conditions, func(e api.Event) bool { return e.Op == observation.Awaited })
		}
		w1 := f.proxy.HealthOf(f.proxy.Table().Node("w1"))
		w1.Suspect(syscall.ECONNREFUSED)
		wantEqual(t, "after the refusal", isListed(), true)
		w1.RecordStatus(restartgate.Status{Last: time.Now()})
		wantEqual(t, "after STATUS", isListed(), false)
	})
}

func TestShutdownIsRecordedWithTheLastRequests(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	worker := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer worker.Close()
	f := newFixture(t, "shared.workers[0].name=w1", "shared.workers[0].url="+worker.URL)
	stop := f.runTask(f.Run)
	testenv.Eventually(t, "the replica observes", func() bool {
		list, _ := f.supplyObservations(observationsQuery{}) // the directory may not exist yet
		must(t, f.observations.store.Flush())
		return f.accepting.Load() && len(list) > 0
	})
	client := &blockingServer{Server: f.Server, t: t}
	testenv.Eventually(t, "a request succeeds", func() bool { return client.get(f.addresses.Traffic[0], "/").StatusCode == http.StatusOK })
	stop()

	wantEqual(t, "reasons", f.recordedDetails(observation.Shutdown), []string{context.Canceled.Error()})
	r := observation.NewReader(f.cfg.Replica.DataDir)
	r.Refresh()
	if len(slices.Collect(r.Minutes(time.Now().Add(-time.Hour), time.Now().Add(time.Hour)))) == 0 {
		t.Error("the request is not recorded")
	}
}

func TestDamagedHistoryIsReported(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		dir := filepath.Join(f.cfg.Replica.DataDir, observation.DirName)
		path := filepath.Join(dir, "1795554000000-00000000.obs")
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(path, []byte("damaged\n"), 0o600)); err != nil {
			t.Fatal(err)
		}
		f.runTask(f.checkHistory)
		testenv.Eventually(t, "the report names the file", func() bool {
			return slices.ContainsFunc(f.localFailures(), func(x raftnode.LocalFailure) bool {
				return x.Code == problem.HistoryDamaged && strings.Contains(x.Detail, path)
			})
		})
	})
}
