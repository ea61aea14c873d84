package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/deploy/roll"
)

// anyProgram returns the name of an installed program, for a roll that stops before it runs its script.
func anyProgram() string {
	if runtime.GOOS == "windows" {
		return "cmd"
	}
	return "true"
}

// A replica without a quorum can still list a run that has ended, so its status alone proves nothing.
func TestRollDryRunNeedsQuorumIfAllWorkersAreDrained(t *testing.T) {
	t.Parallel()
	var status api.Status
	status.Workers.Holds = []api.Intent{{Route: "w1", Hold: api.Hold{Mode: "drain", Reason: "workers roll of /shop"}}}
	ended := api.Roll{Context: "/shop", Run: 42, Workers: []api.RollWorker{{Route: "w1", Stage: api.RollUpdating}}}
	stale := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch {
		case r.Method != http.MethodGet:
			http.Error(w, `{"code": "no_quorum", "detail": "the cluster has no leader"}`, http.StatusServiceUnavailable)
		case r.URL.Path == api.GetStatus.Path:
			json.NewEncoder(w).Encode(status)
		case r.URL.Path == api.ListRolls.Path:
			json.NewEncoder(w).Encode(api.Rolls{Rolls: []api.Roll{ended}})
		default:
			json.NewEncoder(w).Encode(api.Workers{Workers: []api.Worker{}})
		}
	}))
	defer stale.Close()
	runOffline("workers roll --context /shop --resume --dry-run --addr "+stale.Listener.Addr().String()+" -- "+anyProgram()).want(t, 1, "no leader")
}

func TestFailedRollReportsADrainOnlyIfItMayHaveBeenApplied(t *testing.T) {
	t.Parallel()
	for code, advice := range map[string]string{"no_quorum": "Nothing was changed", "outcome_unknown": "Still drained: w1"} {
		var attempts atomic.Int64
		replica := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == api.ListWorkers.Path:
				json.NewEncoder(w).Encode(api.Workers{Workers: []api.Worker{{Route: "w1", Contexts: []api.Context{{Path: "/shop"}}}}})
			case r.Method == http.MethodGet, strings.HasPrefix(r.URL.Path, api.ListRolls.Path):
				fmt.Fprint(w, "{}")
			case attempts.Add(1) == 1:
				http.Error(w, `{"code": "`+code+`", "detail": "no leader"}`, http.StatusServiceUnavailable)
			default:
				http.Error(w, `{"code": "refused", "detail": "the last worker"}`, http.StatusConflict)
			}
		}))
		defer replica.Close()
		runOffline("workers roll --context /shop --addr "+replica.Listener.Addr().String()+" -- "+anyProgram()).want(t, 1, "no leader; retrying", advice)
	}
}

func TestOnlyTheContentOfArchivesIdentifiesAVersion(t *testing.T) {
	dir := t.TempDir()
	digestOf := func(script, war string) string {
		command := []string{"sh", filepath.Join(dir, "deploy.sh"), filepath.Join(dir, "shop.war"), dir, "absent"}
		for i, content := range []string{script, war} {
			if err := os.WriteFile(command[i+1], []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		_, archives := (&rollScript{command: command}).digests()
		return archives
	}
	first := digestOf("scp", "PK\x00a")
	if first == "" || digestOf("rsync", "PK\x00a") != first || digestOf("scp", "PK\x00b") == first || digestOf("scp", "text") != "" {
		t.Errorf("the digest %q does not follow the archive alone", first)
	}
}

// The deployment polls on another goroutine during a wait, so a shared client would be a data race.
func TestWaitsOfARollDoNotChangeTheClientOfItsPolls(t *testing.T) {
	t.Parallel()
	broken := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer broken.Close()
	working := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"ready": true}`) }))
	defer working.Close()
	g := &globals{addr: broken.URL + "," + working.URL, stderr: io.Discard}
	var err error
	g.client, err = g.newClient()
	if err != nil {
		t.Fatal(err)
	}
	cluster := newRollCluster(&roller{g: g, drain: drainer{g: g}, readiness: map[string][]byte{}})
	drainErr := cluster.AwaitDrain(t.Context(), roll.Target{Worker: "w1"}, time.Time{})
	ready, err := cluster.AwaitReady(t.Context(), []string{"w1"}, nil, time.Minute)
	if fmt.Sprint(drainErr) != "drain w1: released before the drain completed" || err != nil || len(ready) != 1 {
		t.Fatalf("got %v, %v and %q", drainErr, err, ready)
	}
	if g.client.addr != broken.URL {
		t.Errorf("the client of the polls has moved to %s", g.client.addr)
	}
}

func TestRollRetriesOnlyWhatMayPass(t *testing.T) {
	const retrying = "w1: drain: lb1: refused; retrying for up to 1m\n"
	for _, c := range []struct {
		status         int
		patient        bool
		deadline, took time.Duration
		output         string
	}{
		{409, false, time.Hour, 0, ""},
		{403, true, time.Hour, 0, ""},
		{409, true, time.Hour, 61 * time.Second, ""},
		{503, false, time.Hour, 61 * time.Second, retrying},
		{503, false, time.Millisecond, time.Millisecond, retrying},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.deadline)
			defer cancel()
			g, output := stubs{on(api.DrainWorker, c.status)}.connect()
			began := time.Now()
			err := newRollCluster(&roller{g: g}).Change(ctx, roll.Change{Action: roll.Drain, Worker: "w1", Patient: c.patient})
			if statusCodeOf(err) != c.status || time.Since(began) != c.took {
				t.Errorf("%+v: %v after %s", c, err, time.Since(began))
			}
			wantText(t, output, c.output)
		})
	}
}

func TestForcedRollSkipsRequestsButNoticesARelease(t *testing.T) {
	const released = "drain w1: released before the drain completed"
	g, _ := stubs{on(api.GetWorkerDrain, "{}")}.connect()
	cluster, target := newRollCluster(&roller{g: g, drain: drainer{idle: time.Minute, idleGiven: true}}), roll.Target{Worker: "w1"}
	wantText(t, cluster.AwaitRequests(t.Context(), target), released)
	cluster.force = true
	wantText(t, cluster.AwaitDrain(t.Context(), target, time.Now()), released)
	if err := cluster.AwaitRequests(t.Context(), target); err != nil {
		t.Error(err)
	}
}

func TestRollClassifiesErrors(t *testing.T) {
	for status, want := range map[int]error{404: roll.ErrAbsent, 409: roll.ErrRefused, 403: nil} {
		g, _ := stubs{on(api.GetWorkerDrain, status)}.connect()
		cluster, target := newRollCluster(&roller{g: g}), roll.Target{Worker: "w1"}
		_, err := cluster.HoldOf(t.Context(), target)
		for _, class := range []error{roll.ErrAbsent, roll.ErrRefused, roll.ErrUncertain} {
			if errors.Is(err, class) != (class == want) {
				t.Errorf("%d: matches %q: %t", status, class, errors.Is(err, class))
			}
		}
		wantStatus := status
		if want == roll.ErrAbsent { // an absent worker has no requests to wait for
			wantStatus = 0
		}
		if err := cluster.AwaitRequests(t.Context(), target); statusCodeOf(err) != wantStatus {
			t.Errorf("%d: the wait ended with %v", status, err)
		}
	}
}

func TestRollWarnsOnlyAboutRealUnconfirmedChanges(t *testing.T) {
	for dryRun, want := range map[bool]string{true: "", false: "quorate: warning: not confirmed by lb2: requests for w1 ...\n"} {
		g, output := stubs{on(api.HoldWorker, api.Drain{Unconfirmed: []string{"lb2"}})}.connect()
		change := roll.Change{Action: roll.Hold, Worker: "w1", DryRun: dryRun}
		if err := newRollCluster(&roller{g: g}).Change(t.Context(), change); err != nil {
			t.Error(err)
		}
		wantText(t, output, want)
	}
}

func TestPreviewOfARollIsNotRetried(t *testing.T) {
	g, output := stubs{on(api.DrainWorker, 503, "{}")}.connect()
	r := &roller{g: g}
	r.drain.dryRun = true
	wantText(t, newRollCluster(r).Change(t.Context(), roll.Change{Action: roll.Drain, Worker: "w1"}), "lb1: refused")
	wantText(t, output, "")
}

func TestRollNamesTheCommandThatItRuns(t *testing.T) {
	g, output := stubs{}.connect()
	r := &roller{g: g, script: rollScript{command: []string{"./absent", "v2"}, output: output}}
	wantText(t, newRollCluster(r).Update(t.Context(), api.RollWorker{Route: "w1"}), "w1: ./absent: ...")
	wantText(t, output, "w1: running ./absent v2\n")
}
