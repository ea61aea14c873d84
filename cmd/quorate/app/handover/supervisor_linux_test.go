package handover

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"
)

func TestOnlyAProcessThatItsSupervisorWouldMissCannotBeReplaced(t *testing.T) {
	proc := fstest.MapFS{
		"1/task/1/children": {Data: []byte("7 80 ")},
		"1/comm":            {Data: []byte("tini\n")},
		"7/comm":            {Data: []byte("sh\n")},
		"20/comm":           {Data: []byte("bash\n")},
		"30/comm":           {Data: []byte("runsv\n")},
	}
	for _, c := range []struct {
		pid, parent        int
		systemdChild, want string
	}{
		{1, 0, "", "container"},
		{7, 1, "", "container"},
		{7, 1, "notified", "container"},
		{8, 7, "", "container"},
		{9, 0, "", "container"},
		{90, 30, "notified", "<nil>"},
		{80, 1, "", "<nil>"}, // started with nohup
		{90, 20, "", "<nil>"},
		{90, 20, "20", "<nil>"}, // its shell belongs to a service
		{90, 1, "90", "Type=notify"},
		{90, 30, "", "runsv"},
	} {
		if got := fmt.Sprint(obstacleOf(proc, c.pid, c.parent, c.systemdChild == "notified", c.systemdChild)); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
