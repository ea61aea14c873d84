package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

func TestRestartSucceedsOnlyIfTheWholeFileIsInEffect(t *testing.T) {
	t.Parallel()
	running := api.Restart{State: api.RestartRunning}
	done := api.Restart{State: api.RestartDone, PID: 4711}
	partly := api.Restart{State: api.RestartDone, IgnoredShared: []string{"shared.rules"}}
	failed := api.Restart{State: api.RestartFailed, Error: "unknown key"}
	for _, c := range []struct {
		response, polled api.Restart
		code             int
		want             string
	}{
		{done, failed, 0, "process 4711"},
		{running, done, 0, "process 4711"},
		{partly, done, 3, "Not applied: shared.rules"},
		{running, partly, 3, "quorate config apply"},
		{failed, done, 1, "unknown key"},
		{running, failed, 1, "keeps running"},
	} {
		addr := clitest.Stubs{clitest.On(api.RestartReplica, c.response), clitest.On(api.GetRestart, c.polled)}.Start(t)
		runOffline("restart --addr "+addr).want(t, c.code, c.want)
	}
}

func TestStatusListsOldProcesses(t *testing.T) {
	var out strings.Builder
	self := api.Self{Name: "lb1", OldProcesses: []api.OldProcess{{PID: 7, Requests: 2, Connections: 3}, {PID: 8, Connections: 1}}}
	printStatus(&out, &api.Status{Replica: self}, nil, time.Now(), false)
	for _, want := range []string{"process 7 of lb1 stays for 2 requests and tunnels.", "process 8 of lb1 stays for 1 idle connection."} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing from:\n%s", want, &out)
		}
	}
}
