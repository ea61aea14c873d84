package cli

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/testenv"
)

// A stoppedRollout is a rollout from the worker NAME-old to NAME-new of the application /NAME.
type stoppedRollout struct {
	flags   string
	actions []string
	status  int    // of the new version's responses, if they are bad
	message string // in the status, once it has stopped
}

// start returns a function that stops both workers.
func (r stoppedRollout) start(t *testing.T, s *servertest.Server, name string) (stop func()) {
	stopOld := addWorkers(t, s, "/"+name, "blue", name+"-old")[name+"-old"]
	stopNew := s.AddWorker(t, servertest.Worker{Name: name + "-new", Contexts: []string{"/" + name}, Domain: "green",
		Handler: func(w http.ResponseWriter, request *http.Request) {
			if request.URL.RawQuery == "bad" {
				w.WriteHeader(r.status)
			}
		}})
	runAgainst(s, "rollout start /"+name+" --to green --steps 100 --interval 0s --min-requests 100000 --no-wait "+r.flags).want(t, 0)
	for _, action := range r.actions {
		runAgainst(s, "rollout "+action+" /"+name).want(t, 0)
	}
	return func() { stopOld(); stopNew() }
}

// runPrintedCommands runs the first command that the status prints with one of the purposes, until the rollout has ended.
func runPrintedCommands(t *testing.T, s *servertest.Server, path, purposes string) {
	printed := regexp.MustCompile(`(?m)^To (?:` + purposes + `): quorate (.*)$`)
	testenv.Eventually(t, "the rollout of "+path+" has ended", func() bool {
		status := runAgainst(s, "rollout status "+path)
		if match := printed.FindStringSubmatch(status.stdout); match != nil {
			result := runAgainst(s, match[1])
			// The controller can advance the rollout in between. A command that is still offered must work.
			if result.code != 0 && strings.Contains(runAgainst(s, "rollout status "+path).stdout, match[0]) {
				result.want(t, 0)
			}
		}
		return status.code == 1
	})
}

func TestPrintedCommandsEndAStoppedRollout(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	s := servertest.Start(t)
	var running sync.WaitGroup // the subtests mostly wait for the controller, so they all run at once
	defer running.Wait()
	for state, r := range map[string]stoppedRollout{
		"manual":   {flags: "--manual", message: "running at 0%"},
		"paused":   {flags: "--manual", actions: []string{"promote", "pause"}, message: "paused at"},
		"complete": {actions: []string{"promote", "promote"}, message: "complete at"},
		"undone":   {flags: "--manual --on-failure hold", actions: []string{"rollback"}, message: "rolled back"},
		"overdue":  {flags: "--deadline 1ms", message: "the deadline has passed"},
		"doubtful": {actions: []string{"promote"}, status: 404, message: "rollout resume .* --skip-judgement"},
	} {
		for winner, purposes := range map[string]string{"new": "continue|continue anyway|end it", "old": "end it"} {
			name := state + "-" + winner
			running.Go(func() {
				t.Run(name, func(t *testing.T) {
					stop := r.start(t, s, name)
					status := r.await(t, s, "/"+name)
					if undo := regexp.MustCompile(`To undo it: quorate (.*)`).FindStringSubmatch(status); undo != nil && winner == "old" {
						runAgainst(s, undo[1]).want(t, 0)
					}
					runPrintedCommands(t, s, "/"+name, purposes)
					for range 4 {
						if got := s.Get(t, "/"+name+"/").Header.Get("X-Worker"); got != fmt.Sprint(name, "-", winner) {
							t.Errorf("served by %q", got)
						}
					}
					stop()
					wantHolds(t, s, name)
				})
			})
		}
	}
	stop := stoppedRollout{flags: "--manual", actions: []string{"promote"}}.start(t, s, "gone")
	stop()
	runPrintedCommands(t, s, "/gone", "end it")
}

// await returns the status once the rollout has stopped.
func (r stoppedRollout) await(t *testing.T, s *servertest.Server, path string) (status string) {
	testenv.Eventually(t, r.message, func() bool {
		if r.status != 0 {
			for range 5 {
				s.Get(t, path+"/?bad")
			}
		}
		status = runAgainst(s, "rollout status "+path).stdout
		return regexp.MustCompile(r.message).MatchString(status)
	})
	return status
}
