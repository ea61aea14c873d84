package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/testenv"
)

func TestHistoryCommandsReflectARunningReplica(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	addWorkers(t, s, "/app", "", "w1")
	replica := s.Status(t).Replica

	t.Run("events lists each change", func(t *testing.T) {
		var operations []string
		var last api.Event
		for line := range strings.Lines(runAgainst(s, "events --since 0 -o json").want(t, 0).stdout) {
			if err := json.Unmarshal([]byte(line), &last); err != nil {
				t.Fatalf("%v: %s", err, line)
			}
			if last.Op != "SCHEMA" && last.Op != "SETTINGS" { // the leader appends these on its own
				operations = append(operations, strings.TrimSpace(last.Op+" "+last.Route))
			}
		}
		if got := strings.Join(operations, ", "); got != "FORM, CONFIG w1, ENABLE w1, STATUS w1" {
			t.Errorf("the events are %s", got)
		}
		if last.Hash != replica.StateHash || last.Index != replica.AppliedIndex {
			t.Errorf("the last event is %+v, but the replica is at %d, %s", last, replica.AppliedIndex, replica.StateHash)
		}
	})

	t.Run("why ends with the outcome", func(t *testing.T) {
		for url, want := range map[string]string{
			"http://any/app/x?y=z": "worker w1",
			"http://any/other":     "404, no matching application",
			"http://any/a/%00":     "400, encoded NUL",
		} {
			if got := runAgainst(s, "why "+url).want(t, 0).stdout; !strings.HasSuffix("\n"+got, "\nresult   "+want+"\n") {
				t.Errorf("why %s does not end with %q:\n%s", url, want, got)
			}
		}
	})

	t.Run("a point in time must not be in the future", func(t *testing.T) {
		index := fmt.Sprint(replica.AppliedIndex)
		runAgainst(s, "workers --at "+index).want(t, 0, "at index "+index+", ", "\nw1 ")
		runAgainst(s, "workers --at 99999").want(t, 1, "99999 does not exist yet")
		runAgainst(s, "why --path /app --at 99999").want(t, 1, "99999 does not exist yet")
		runAgainst(s, "workers --at "+time.Now().Add(time.Hour).UTC().Format(time.RFC3339)).want(t, 1, "is in the future")
	})

	t.Run("requests finds a request, and why explains it", func(t *testing.T) {
		s.Get(t, "/missing").Want(t, 404)
		var found requestlog.Result
		testenv.Eventually(t, "the request is listed", func() bool {
			runAgainst(s, "requests -o json").decode(t, &found)
			return len(found.Requests) > 0
		})
		id := found.Requests[0].ID
		runAgainst(s, "requests --status 4xx").want(t, 0, id)
		runAgainst(s, "requests --status 5xx").want(t, 0, "No requests match")
		runAgainst(s, "requests --top count").want(t, 0, "/missing")
		runAgainst(s, "requests --slower 2").want(t, 2, "must be a duration")
		runAgainst(s, "why "+id).want(t, 0, "GET localhost/missing", "memory of lb1")
		runAgainst(s, "why "+id[:25]).want(t, 1, "incomplete")
	})
}

func TestFilterKeepsThePeriodsWithoutRecords(t *testing.T) {
	filter := cmdutil.EventFilter{Workers: []string{"w1"}}
	for op, want := range map[string]bool{history.Gap: true, observation.Unobserved: true, fsm.EventHold: false} {
		if got := filter.Matches(&api.Event{Op: op}); got != want {
			t.Errorf("%s: got %v, want %v", op, got, want)
		}
	}
}

func TestEventDetailNamesItsSubject(t *testing.T) {
	for want, e := range map[string]api.Event{
		"disk_full: 0 B free":       {Op: observation.Problem, Code: "disk_full", Detail: "0 B free"},
		"disk_full":                 {Op: observation.Solved, Code: "disk_full"},
		"on a.example: w1 up":       {Op: observation.Available, Alias: "a.example", Detail: "w1 up"},
		"replica id2 removed":       {Op: fsm.EventBar, Detail: "id2"},
		"replica lb2 (id2) removed": {Op: fsm.EventBar, Detail: "id2", Peer: "lb2"},
		"only a.example":            {Op: fsm.EventDrain, Alias: "a.example"},
		"only a.example: started":   {Op: fsm.EventRoll, Alias: "a.example", Detail: "started"},
	} {
		clitest.WantText(t, view.DetailOf(&e), want)
	}
}
