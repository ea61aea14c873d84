package observation

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

func TestOverrideOfAWorkerReplacesOnlyTheSameMessage(t *testing.T) {
	var o Overrides
	for _, c := range []fsm.Command{
		{Op: fsm.OpDisable},
		{Op: fsm.OpConfig, Contexts: []fsm.Path{"/a"}},
		{Op: fsm.OpStop, Load: 1},
		{Op: fsm.OpStatus, Load: -1},
		{Op: fsm.OpStatus, Load: 0},
		{Op: fsm.OpExpire},
	} {
		c.Route = "w1"
		o.Add(c)
	}
	wantEqual(t, "overrides", o.Conditions(), []api.Event{
		{Op: Override, Route: "w1", Code: "CONFIG", Detail: "CONFIG applies only on this replica"},
		{Op: Override, Route: "w1", Code: "STOP", Detail: "STOP applies only on this replica"},
		{Op: Override, Route: "w1", Code: "STATUS", Detail: "load factor 0 applies only on this replica"},
		{Op: Override, Route: "w1", Code: "EXPIRE", Detail: "kept by this replica, although the cluster has expired it"},
	})
}
