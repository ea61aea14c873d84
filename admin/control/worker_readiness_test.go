package control_test

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/apitest"
)

func TestReadinessProbesOnlyAWorkerWhoseContextsAreHeld(t *testing.T) {
	ofContext := fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Route: "app-1", Context: "/api"}
	ofWorker := fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Route: "app-1"}
	for name, c := range map[string]struct {
		drains  []fsm.Command
		target  string
		isReady bool
		want    *bool
	}{
		"a drained context": {[]fsm.Command{ofContext}, "app-1/ready", false, new(true)},
		"a ready worker":    {[]fsm.Command{ofContext}, "app-1/ready", true, nil},
		"if released":       {[]fsm.Command{ofContext}, "app-1/ready?if_released=true", false, nil},
		"a drained worker":  {[]fsm.Command{ofContext, ofWorker}, "app-1/ready", false, nil},
		"no drain":          {nil, "app-1/ready", false, nil},
		"an unknown worker": {nil, "absent/ready", false, nil},
	} {
		a := newTestAPI(t, nil)
		if !c.isReady {
			a.Cluster.Unready = func(raftnode.ReadinessQuery) map[string]string { return map[string]string{"lb1": "is drained"} }
		}
		for _, drain := range c.drains {
			a.Cluster.MustApply(t, drain)
		}
		apitest.WantEqual(t, name, apitest.Decode[api.Readiness](a.Call("GET /api/v1/workers/"+c.target, ""), 200).Responds, c.want)
	}
}

func TestFailedProbePrecedesTheOtherReasons(t *testing.T) {
	r := api.Readiness{Waiting: map[string]string{"lb1": "is drained"}, Responds: new(true)}
	apitest.WantEqual(t, "after a response", r.Why(), "is drained (seen by lb1)")
	r.Responds = new(false)
	apitest.WantEqual(t, "without a response", r.Why(), "cannot be reached: it does not respond to a probe")
}
