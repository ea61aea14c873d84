package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
)

func TestRestartSucceedsOnlyIfTheWholeFileIsInEffect(t *testing.T) {
	t.Parallel()
	running := admin.Restart{State: admin.RestartRunning}
	done := admin.Restart{State: admin.RestartDone, PID: 4711}
	partly := admin.Restart{State: admin.RestartDone, IgnoredShared: []string{"shared.rules"}}
	failed := admin.Restart{State: admin.RestartFailed, Error: "unknown key"}
	for _, c := range []struct {
		response, polled admin.Restart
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
		addr := stubs{on(admin.RestartReplica, c.response), on(admin.GetRestart, c.polled)}.start(t)
		runOffline("restart --addr "+addr).want(t, c.code, c.want)
	}
}

func TestStatusListsOldProcesses(t *testing.T) {
	var out strings.Builder
	self := admin.Self{Name: "lb1", OldProcesses: []admin.OldProcess{{PID: 7, Requests: 2, Connections: 3}, {PID: 8, Connections: 1}}}
	printStatus(&out, &admin.Status{Replica: self}, nil, time.Now(), false)
	for _, want := range []string{"process 7 of lb1 stays for 2 requests and tunnels.", "process 8 of lb1 stays for 1 idle connection."} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing from:\n%s", want, &out)
		}
	}
}
