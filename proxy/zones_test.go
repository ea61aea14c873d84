package proxy

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/zones"
)

func TestOnlySilentZonesAreSampled(t *testing.T) {
	for name, c := range map[string]struct {
		change     func(*Config)
		peers      []zones.Report
		load, want int
	}{
		"silent":           {probeOnDemand, nil, 100, zoneSampleSize},
		"responding":       {probeOnDemand, []zones.Report{{Zone: "dc2"}}, 100, 0},
		"unusable workers": {probeOnDemand, nil, -1, 0},
		"no probes":        {nil, nil, 100, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := startProxy(t, c.change)
			settings := *r.state.Settings()
			settings.Zones = []fsm.Zone{{Name: "dc1"}, {Name: "dc2", Networks: []string{"127.0.0.0/8"}}}
			r.raiseSchema()
			r.apply(fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
			r.Table().Locality().SetHome("dc1")
			var workers []*worker
			for i := range zoneSampleSize + 1 {
				workers = append(workers, startWorker(t, respondWithName("ok")))
				r.register(fmt.Sprint("w", i), workers[i])
				r.setLoad(fmt.Sprint("w", i), c.load)
			}
			r.PlanLocality(t.Context(), r.Table().Locality().Report(time.Now()), c.peers)
			r.workers.health.Wait()
			sampled := 0
			for _, w := range workers {
				dial(t, w.addr).get() // the worker has then accepted all earlier connections
				sampled += w.connections() - 1
			}
			if sampled != c.want {
				t.Errorf("%d workers were sampled, want %d", sampled, c.want)
			}
		})
	}
}
