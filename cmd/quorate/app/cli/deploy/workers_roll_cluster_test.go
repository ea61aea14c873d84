package deploy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/deploy/roll"
	"github.com/quorate/quorate/test/clitest"
)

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
	g := &cmdutil.Globals{Addr: broken.URL + "," + working.URL, Stderr: io.Discard}
	var err error
	g.Client, err = g.NewClient(&g.Streams)
	if err != nil {
		t.Fatal(err)
	}
	cluster := newRollCluster(&roller{g: g, drain: drainer{g: g}, readiness: map[string][]byte{}})
	drainErr := cluster.AwaitDrain(t.Context(), roll.Target{Worker: "w1"}, time.Time{})
	ready, err := cluster.AwaitReady(t.Context(), []string{"w1"}, nil, time.Minute)
	if fmt.Sprint(drainErr) != "drain w1: released before the drain completed" || err != nil || len(ready) != 1 {
		t.Fatalf("got %v, %v and %q", drainErr, err, ready)
	}
	if g.Client.Addr != broken.URL {
		t.Errorf("the client of the polls has moved to %s", g.Client.Addr)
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
			g, output := clitest.Stubs{clitest.On(api.DrainWorker, c.status)}.Connect()
			began := time.Now()
			err := newRollCluster(&roller{g: g}).Change(ctx, roll.Change{Action: roll.Drain, Worker: "w1", Patient: c.patient})
			if client.StatusCodeOf(err) != c.status || time.Since(began) != c.took {
				t.Errorf("%+v: %v after %s", c, err, time.Since(began))
			}
			clitest.WantText(t, output, c.output)
		})
	}
}

func TestForcedRollSkipsRequestsButNoticesARelease(t *testing.T) {
	const released = "drain w1: released before the drain completed"
	g, _ := clitest.Stubs{clitest.On(api.GetWorkerDrain, "{}")}.Connect()
	cluster, target := newRollCluster(&roller{g: g, drain: drainer{idle: time.Minute, idleGiven: true}}), roll.Target{Worker: "w1"}
	clitest.WantText(t, cluster.AwaitRequests(t.Context(), target), released)
	cluster.force = true
	clitest.WantText(t, cluster.AwaitDrain(t.Context(), target, time.Now()), released)
	if err := cluster.AwaitRequests(t.Context(), target); err != nil {
		t.Error(err)
	}
}

func TestRollClassifiesErrors(t *testing.T) {
	for status, want := range map[int]error{404: roll.ErrAbsent, 409: roll.ErrRefused, 403: nil} {
		g, _ := clitest.Stubs{clitest.On(api.GetWorkerDrain, status)}.Connect()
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
		if err := cluster.AwaitRequests(t.Context(), target); client.StatusCodeOf(err) != wantStatus {
			t.Errorf("%d: the wait ended with %v", status, err)
		}
	}
}

func TestRollWarnsOnlyAboutRealUnconfirmedChanges(t *testing.T) {
	for dryRun, want := range map[bool]string{true: "", false: "quorate: warning: not confirmed by lb2: requests for w1 ...\n"} {
		g, output := clitest.Stubs{clitest.On(api.HoldWorker, api.Drain{Unconfirmed: []string{"lb2"}})}.Connect()
		change := roll.Change{Action: roll.Hold, Worker: "w1", DryRun: dryRun}
		if err := newRollCluster(&roller{g: g}).Change(t.Context(), change); err != nil {
			t.Error(err)
		}
		clitest.WantText(t, output, want)
	}
}

func TestPreviewOfARollIsNotRetried(t *testing.T) {
	g, output := clitest.Stubs{clitest.On(api.DrainWorker, 503, "{}")}.Connect()
	r := &roller{g: g}
	r.drain.dryRun = true
	clitest.WantText(t, newRollCluster(r).Change(t.Context(), roll.Change{Action: roll.Drain, Worker: "w1"}), "lb1: refused")
	clitest.WantText(t, output, "")
}

func TestRollNamesTheCommandThatItRuns(t *testing.T) {
	g, output := clitest.Stubs{}.Connect()
	r := &roller{g: g, script: rollScript{command: []string{"./absent", "v2"}, output: output}}
	clitest.WantText(t, newRollCluster(r).Update(t.Context(), api.RollWorker{Route: "w1"}), "w1: ./absent: ...")
	clitest.WantText(t, output, "w1: running ./absent v2\n")
}
