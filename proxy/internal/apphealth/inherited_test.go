package apphealth

import (
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

func TestEjectionCrossesARestart(t *testing.T) {
	var ejections []route.Ejection
	run(t, 3, fsm.Application{OutlierDetection: true}, func(r *rig) {
		r.traffic(9, "/shop", "w2")
		r.want("w2 /shop ejected")
		ejections = r.Table().Ejections()
	})
	run(t, 3, fsm.Application{OutlierDetection: true}, func(r *rig) {
		r.Table().InheritEjections(ejections)
		time.Sleep(3 * time.Second)
		r.want("w2 /shop ejected")
		if count := r.traffic(5, "/shop"); count["w2"] > 0 {
			t.Errorf("new sessions: %v", count)
		}
		r.traffic(60, "/shop")
		r.want("")
	})
}
