package local

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/workload"
)

// deployerServer is the web server of a deployer.
type deployerServer struct {
	*localcluster.Worker
	app atomic.Value // path of one of the deployer's applications, for clients to request
}

// runDeployer runs the ith deployer until the workload stops.
func (l *localRunner) runDeployer(ctx context.Context, i int, s *deployerServer) {
	d := &workload.Deployer{Name: s.Name, Rand: rand.New(rand.NewPCG(l.Seed, uint64(i+1))), Record: l.record, Send: l.mcmpSender(s.Name)}
	for _, r := range l.replicas {
		d.Replicas = append(d.Replicas, workload.Replica{Name: r.Name, MCMP: r.MCMP})
	}
	if !d.Register(ctx, "127.0.0.1", s.Address.Port) {
		return
	}
	due := time.Now().Add(time.Duration(i) * time.Second / messageRate)
	for l.workload.AwaitDue(due, 0, 1) && d.Deploy(ctx) {
		due = due.Add(l.throttle.stretch(deployers * time.Second / messageRate))
		s.app.Store(d.App())
	}
}
