package local

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/workload"
)

// site is the web server of a deployer.
type site struct {
	*localcluster.Worker
	app atomic.Value // path of one of its applications, for users
}

// deploy is one deployer at work, until the lab stops.
func (l *lab) deploy(ctx context.Context, i int, s *site) {
	d := &workload.Deployer{Name: s.Name, Rand: rand.New(rand.NewPCG(l.Seed, uint64(i+1))), Record: l.record, Send: l.sender(s.Name)}
	for _, r := range l.replicas {
		d.Replicas = append(d.Replicas, workload.Replica{Name: r.Name, MCMP: r.MCMP})
	}
	if !d.Register(ctx, "127.0.0.1", s.Address.Port) {
		return
	}
	began := time.Now()
	for n := 0; l.next(began, n*deployers+i, messageRate) && d.Deploy(ctx); n++ {
		s.app.Store(d.App())
	}
}

// next waits until the nth thing is due at a rate. It returns false when the lab stops.
func (l *lab) next(began time.Time, n, rate int) bool {
	return workload.Due(l.stop, began, n, rate)
}
