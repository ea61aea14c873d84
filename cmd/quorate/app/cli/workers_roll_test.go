package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/servertest"
)

// deployArgument makes the test binary act as the command of `workers roll`, which then needs no
// shell. The next argument is the URL for runDeployCommand.
const deployArgument = "deploy-for-test"

// runDeployCommand passes the variables of a deployment to the test, and returns its exit code.
func runDeployCommand(testURL string) int {
	variables := url.Values{}
	for _, name := range []string{"QUORATE_WORKER", "QUORATE_WORKER_HOST", "QUORATE_WORKER_PORT", "QUORATE_CONTEXT"} {
		variables.Set(name, os.Getenv(name))
	}
	response, err := http.PostForm(testURL, variables)
	if err != nil {
		return 2
	}
	response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return 1
	}
	return 0
}

// rollResult is the outcome of `workers roll`, and the variables of each execution of its command.
type rollResult struct {
	commandResult
	deployments []url.Values
}

// runRoll runs `workers roll` without waiting for sessions. Each execution of the command calls
// deploy on the goroutine of the test, and fails if that returns false. A nil function succeeds.
func runRoll(t *testing.T, s *servertest.Server, flags string, deploy func(worker string) bool) (result rollResult) {
	t.Helper()
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	requests, succeeded := make(chan url.Values, 10), make(chan bool)
	turn := make(chan struct{}, 1) // pairs each request with its own result
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		turn <- struct{}{}
		defer func() { <-turn }()
		r.ParseForm()
		requests <- r.PostForm
		if !<-succeeded {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	defer hook.Close()
	defer close(succeeded) // fails the remaining commands if deploy stops the test

	ended := make(chan commandResult, 1)
	go func() {
		ended <- runAgainst(s, "workers roll --idle 0s --settle 0s --timeout 30s "+flags, "--", program, deployArgument, hook.URL)
	}()
	for {
		select {
		case variables := <-requests:
			result.deployments = append(result.deployments, variables)
			succeeded <- deploy == nil || deploy(variables.Get("QUORATE_WORKER"))
		case result.commandResult = <-ended:
			return result
		}
	}
}

func (r rollResult) workers() (names []string) {
	for _, variables := range r.deployments {
		names = append(names, variables.Get("QUORATE_WORKER"))
	}
	return names
}

// wantOrder checks to which workers the roll has deployed.
func (r rollResult) wantOrder(t *testing.T, want ...string) rollResult {
	t.Helper()
	if got := r.workers(); !slices.Equal(got, want) {
		t.Errorf("%s: deployed to %q, want %q:\n%s", r.command, got, want, r.stderr)
	}
	return r
}

func TestWorkersRoll(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)

	t.Run("a dry run lists the plan and changes nothing", func(t *testing.T) {
		addWorkers(t, s, "/plan", "blue", "p10", "p2")
		addWorkers(t, s, "/plan", "green", "p3")
		for flags, want := range map[string]string{"": "p2 p3 p10", "--domain blue": "p2 p10", "--worker p10,p3": "p3 p10"} {
			var plan struct{ Workers []string }
			runRoll(t, s, "--context /plan --dry-run -o json "+flags, nil).wantOrder(t).decode(t, &plan)
			if got := strings.Join(plan.Workers, " "); got != want {
				t.Errorf("with %q, the plan is %q, want %q", flags, got, want)
			}
		}
		runRoll(t, s, "--context /plan --keep 3 --dry-run", nil).want(t, 1, "must keep 3")
		runRoll(t, s, "--context /plan --keep 3", nil).wantOrder(t).want(t, 1, "Nothing was changed")
		runRoll(t, s, "--context /plan --resume", nil).wantOrder(t).want(t, 1, "no earlier run")
		wantHolds(t, s, "p")
	})

	t.Run("only the worker that is deployed to is drained", func(t *testing.T) {
		addWorkers(t, s, "/all", "blue", "a1", "a2")
		addWorkers(t, s, "/all", "green", "a3")
		result := runRoll(t, s, "--context /all --domain blue", func(worker string) bool {
			wantHolds(t, s, "a", worker)
			return true
		})
		result.wantOrder(t, "a1", "a2").want(t, 0)
		wantHolds(t, s, "a")

		var list api.Workers
		runAgainst(s, "workers -o json").decode(t, &list)
		first := list.Workers[slices.IndexFunc(list.Workers, func(w api.Worker) bool { return w.Route == "a1" })]
		want := fmt.Sprintf("QUORATE_CONTEXT=%%2Fall&QUORATE_WORKER=a1&QUORATE_WORKER_HOST=127.0.0.1&QUORATE_WORKER_PORT=%d", first.Port)
		if got := result.deployments[0].Encode(); got != want {
			t.Errorf("the variables are %s, want %s", got, want)
		}
	})

	t.Run("a failure stops the run until it is resumed", func(t *testing.T) {
		stop := addWorkers(t, s, "/fail", "", "f1", "f2", "f3", "f4")
		failed := runRoll(t, s, "--context /fail", func(worker string) bool {
			if worker == "f2" {
				stop[worker]()
			}
			return worker != "f2"
		})
		failed.wantOrder(t, "f1", "f2").want(t, 1, "Already deployed: f1.", "Still drained: f2.")
		wantHolds(t, s, "f", "f2")
		runRoll(t, s, "--context /fail", nil).wantOrder(t).want(t, 1, "has stopped at f2")
		runRoll(t, s, "--context /fail --resume --only-context", nil).wantOrder(t).want(t, 1, "the same --only-context")
		runRoll(t, s, "--context /fail --resume --dry-run", nil).wantOrder(t).want(t, 0, "f2, f3, f4")
		wantHolds(t, s, "f", "f2")

		addWorkers(t, s, "/bystander", "", "b1", "b2")
		runRoll(t, s, "--context /bystander --dry-run", nil).want(t, 0, "b1, b2")

		resumed := runRoll(t, s, "--context /fail --resume", func(worker string) bool {
			if worker == "f2" {
				addWorkers(t, s, "/fail", "", "f2")
			}
			return true
		})
		resumed.wantOrder(t, "f2", "f3", "f4").want(t, 0)
		wantHolds(t, s, "f")
		if got, want := resumed.deployments[0].Encode(), failed.deployments[1].Encode(); got != want {
			t.Errorf("the unregistered worker has the variables %s, want %s", got, want)
		}
	})

	t.Run("resuming at the last worker repeats no other", func(t *testing.T) {
		addWorkers(t, s, "/last", "", "l1", "l2")
		runRoll(t, s, "--context /last --only-context", func(worker string) bool { return worker == "l1" }).want(t, 1)
		wantHolds(t, s, "l", "l2/last")
		runRoll(t, s, "--context /last --only-context --resume", nil).wantOrder(t, "l2").want(t, 0)
		wantHolds(t, s, "l")
	})

	t.Run("keep limits the size of a batch", func(t *testing.T) {
		addWorkers(t, s, "/batch", "", "k1", "k2", "k3")
		result := runRoll(t, s, "--context /batch --parallel 9 --keep 1", func(worker string) bool {
			if worker == "k3" {
				wantHolds(t, s, "k", "k3")
			} else {
				wantHolds(t, s, "k", "k1", "k2")
			}
			return true
		})
		result.want(t, 0)
		if got := slices.Sorted(slices.Values(result.workers())); !slices.Equal(got, []string{"k1", "k2", "k3"}) {
			t.Errorf("deployed to %q", got)
		}
	})

	t.Run("the drain or hold of an operator is never released", func(t *testing.T) {
		addWorkers(t, s, "/held", "", "h1", "h2", "h3")
		runRoll(t, s, "--context /held", func(string) bool {
			runAgainst(s, "drain h1 --no-wait --reason ticket").want(t, 0)
			return true
		}).wantOrder(t, "h1").want(t, 1, "h1: another command has changed")
		runRoll(t, s, "--context /held", nil).wantOrder(t).want(t, 1, "h1 is out of service")

		runAgainst(s, "hold h2 --context /held").want(t, 0)
		runAgainst(s, "release h1").want(t, 0)
		runRoll(t, s, "--context /held --only-context", nil).wantOrder(t).want(t, 1, "h2 is out of service")
		runRoll(t, s, "--context /held --worker h2 --dry-run", nil).want(t, 0)
		wantHolds(t, s, "h", "h2/held")
	})

	t.Run("a worker that an operator takes over during its drain is not deployed to", func(t *testing.T) {
		addWorkers(t, s, "/taken", "", "t1", "t2")
		// The operator acts after the replica has applied the roll's drain, and before the roll learns of that.
		relay := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.Admin})
		relay.ModifyResponse = func(r *http.Response) error {
			if r.Request.Method == http.MethodPost {
				if result := runAgainst(s, "drain t1 --no-wait --reason ticket"); result.code != 0 {
					t.Errorf("%+v", result)
				}
			}
			return nil
		}
		front := httptest.NewServer(relay)
		defer front.Close()
		runRoll(t, &servertest.Server{Admin: front.Listener.Addr().String()}, "--context /taken", nil).
			wantOrder(t).want(t, 1, "t1: another command has changed")
		wantHolds(t, s, "t", "t1")
	})

	t.Run("a worker that does not return stays drained", func(t *testing.T) {
		stop := addWorkers(t, s, "/lost", "", "x1", "x2")
		runRoll(t, s, "--context /lost --timeout 1ns", func(worker string) bool {
			stop[worker]()
			return true
		}).wantOrder(t, "x1").want(t, 1, "not ready", "Still drained: x1.")
		wantHolds(t, s, "x", "x1")
	})

	t.Run("the status shows a stopped run until it is abandoned", func(t *testing.T) {
		addWorkers(t, s, "/shown", "", "s1", "s2", "s3")
		runRoll(t, s, "--context /shown --worker s1,s2", func(worker string) bool {
			runAgainst(s, "workers "+worker).want(t, 0, "held")
			return worker == "s1"
		}).want(t, 1)
		if got := runAgainst(s, "status"); !strings.Contains(got.stdout, "1 of 2 workers updated; s2 taken out of service; stopped: s2:") {
			t.Errorf("the status lacks the run:\n%s", got.stdout)
		}
		runRoll(t, s, "--context /shown --resume --dry-run", nil).want(t, 0, "deployed to s2.")
		runAgainst(s, "workers roll --context /shown --abandon").want(t, 0, "`quorate release --addr "+s.Admin+" s2`")
		runAgainst(s, "workers roll --context /shown --abandon").want(t, 1, "no record")
		runAgainst(s, "release s2").want(t, 0)
	})

	t.Run("an application on one worker needs --allow-outage", func(t *testing.T) {
		addWorkers(t, s, "/main", "", "m1")
		s.AddWorker(t, servertest.Worker{Name: "m2", Contexts: []string{"/main", "/manager"}})
		runRoll(t, s, "--context /main", nil).wantOrder(t).want(t, 1, "--allow-outage /manager")
		runRoll(t, s, "--context /main --allow-outage /manager --keep 2", nil).wantOrder(t).want(t, 1, "must keep 2")
		runRoll(t, s, "--context /main --allow-outage /manager", nil).wantOrder(t, "m1", "m2").want(t, 0)
	})

	t.Run("the version that a rollback needs is not overwritten", func(t *testing.T) {
		addWorkers(t, s, "/both", "stable", "r1", "r2")
		addWorkers(t, s, "/both", "canary", "r3", "r4")
		runAgainst(s, "rollout start /both --to canary --manual --no-wait").want(t, 0)
		runRoll(t, s, "--context /both", nil).wantOrder(t).want(t, 1, "r1 has the old version in the rollout")
		runAgainst(s, "rollout rollback /both").want(t, 0)
		runRoll(t, s, "--context /both --domain canary", nil).wantOrder(t, "r3", "r4").want(t, 0, "/both gets no new sessions there")
	})

	t.Run("an only worker needs --allow-outage", func(t *testing.T) {
		addWorkers(t, s, "/only", "", "y1")
		runRoll(t, s, "--context /only", nil).wantOrder(t).want(t, 1, "--allow-outage /only -- ")
		runRoll(t, s, "--context /only --allow-outage /only", nil).wantOrder(t, "y1").want(t, 0)
	})

	t.Run("a skipped judgement is reported", func(t *testing.T) {
		addWorkers(t, s, "/skip", "", "j1", "j2")
		runRoll(t, s, "--context /skip", func(worker string) bool { return worker == "j1" }).want(t, 1, "--start-over")
		runRoll(t, s, "--context /skip --start-over --skip-judgement", nil).wantOrder(t, "j2", "j1").want(t, 0, "was not judged")
	})

	t.Run("without an idle time, a busy worker is held and its requests are awaited", func(t *testing.T) {
		arrived, finish := make(chan struct{}), make(chan struct{})
		s.AddWorker(t, servertest.Worker{Name: "u1", Contexts: []string{"/busy"}, Handler: func(_ http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/busy/" {
				close(arrived)
				<-finish
			}
		}})
		var client sync.WaitGroup
		defer client.Wait()
		defer close(finish)
		client.Go(func() {
			response, err := http.Get("http://" + s.Traffic + "/busy/")
			if err == nil {
				response.Body.Close()
			}
		})
		<-arrived
		addWorkers(t, s, "/busy", "", "u2")
		runRoll(t, s, "--context /busy --drain-timeout 1ms", nil).wantOrder(t).want(t, 1, "1 request in flight")
		runAgainst(s, "workers u1").want(t, 0, "held")
		runAgainst(s, "workers roll --context /busy --abandon").want(t, 0, "u1 is back in service")
		wantHolds(t, s, "u")
		runRoll(t, s, "--context /busy --worker u1 --drain-timeout 1ms --force", nil).wantOrder(t, "u1").want(t, 0, "1 request in flight")
	})

	t.Run("a mistyped application is named", func(t *testing.T) {
		addWorkers(t, s, "/plan", "", "p2")
		addWorkers(t, s, "/all", "", "a1")
		runRoll(t, s, "--context /plam", nil).want(t, 1, "/plam", "/plan")
		runRoll(t, s, "--context /plan --worker p2,a1", nil).want(t, 1, `"a1" is not a worker of /plan`)
		runRoll(t, s, "--context /plan --domain red", nil).want(t, 1, `no worker in the domain "red"`)
	})

	t.Run("invalid flags are usage errors", func(t *testing.T) {
		for _, flags := range []string{"--parallel 0", "--keep 0", "--timeout 0s", "--settle -1s", "--domain=", "--worker=", "--context=", "--drain-timeout 0s",
			"--deadline -1s", "--doubt-timeout 0s", "--allow-outage manager"} {
			runRoll(t, s, "--context /none "+flags, nil).want(t, 2)
		}
	})
}

func TestRollRejectsAMissingCommand(t *testing.T) {
	addr := clitest.Stubs{}.Start(t)
	for flags, want := range map[string]string{
		"deploy":      "the command after --",
		"--":          "the command after --",
		"-- ./absent": "absent",
	} {
		runOffline("workers roll --context /shop --addr "+addr+" "+flags).want(t, 2, want)
	}
}
