package admin

import (
	"context"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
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
		a := newTestAPI(t, func(config *Config) {
			config.Readiness = func(context.Context, fsm.JVMRoute, appid.ID, bool) api.Readiness {
				return api.Readiness{Ready: c.isReady}
			}
			config.Responds = func(_ context.Context, r fsm.JVMRoute) bool { return r == "app-1" }
		})
		for _, drain := range c.drains {
			a.cluster.mustApply(t, drain)
		}
		wantEqual(t, name, decodeReply[api.Readiness](a.call("GET /api/v1/workers/"+c.target, ""), 200).Responds, c.want)
	}
}

func TestFailedProbePrecedesTheOtherReasons(t *testing.T) {
	r := api.Readiness{Waiting: map[string]string{"lb1": "is drained"}, Responds: new(true)}
	wantEqual(t, "after a response", r.Why(), "is drained (seen by lb1)")
	r.Responds = new(false)
	wantEqual(t, "without a response", r.Why(), "cannot be reached: it does not respond to a probe")
}
