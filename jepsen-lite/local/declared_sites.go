package local

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// visitDeclaredSites records which workers receive random visits, until the workload stops.
func (l *localRunner) visitDeclaredSites(ctx context.Context) {
	rng := rand.New(rand.NewPCG(l.Seed, 2100))
	for l.workload.Pause(feature.SiteVisitInterval) {
		v, r := feature.RandomSiteVisit(rng), l.replicas[rng.IntN(len(l.replicas))]
		o := v.Begin(r.Name)
		limited, cancel := context.WithTimeout(ctx, visitorPatience)
		response, _ := l.visit(limited, oneTimeClient, r, v.Host, v.Path, v.Cookie) // it records a failure
		cancel()
		if response != nil {
			o.Worker, o.Ended = response.Header.Get("X-Worker"), time.Now()
			l.record.Add(o)
		}
	}
}
