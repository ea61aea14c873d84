package sim

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/jepsen-lite/workload"
)

// watchLeader records leader changes until the workload stops.
func (sr *simRunner) watchLeader() {
	w := workload.NewWatch(sr.record)
	defer w.End()
	for sr.workload.Pause(20 * time.Millisecond) {
		var named []string
		for _, r := range sr.runningReplicas() {
			named = append(named, r.Node().Status().LeaderName)
		}
		w.Leader(time.Now(), len(sr.replicas), named)
	}
}

// watchReach records changes in the reachability of workers until the workload stops.
func (sr *simRunner) watchReach() {
	w := workload.NewWatch(sr.record)
	for sr.workload.Pause(200 * time.Millisecond) {
		for _, r := range sr.runningReplicas() {
			for _, n := range r.process.Load().router.table.Load().Nodes() {
				w.Reach(time.Now(), r.Name, n.Route, !n.Suspect())
			}
		}
	}
}

// readInfo sends INFO to random replicas until the workload stops.
func (sr *simRunner) readInfo(ctx context.Context) {
	by := sr.clientAt("10.0.3.1")
	defer by.CloseIdleConnections()
	rng, began := sr.newRand("reader"), time.Now()
	var names []string
	for _, w := range sr.workers {
		names = append(names, w.name)
	}
	for _, s := range sr.deployerServers {
		names = append(names, s.name)
	}
	for n := 0; sr.workload.AwaitDue(began, n, infoRate); n++ {
		r := sr.randomReplica(rng)
		workload.ReadInfo(ctx, sendBy(by), workload.Replica{Name: r.Name, MCMP: r.MCMP()}, sr.record, names...)
	}
}

// sendBy returns a workload.Send that uses a client on the simulated network.
func sendBy(by *http.Client) workload.Send {
	return func(ctx context.Context, address, command, target, body string) (localcluster.Answer, error) {
		return localcluster.SendBy(ctx, by, address, command, target, body)
	}
}

// clientAt returns an HTTP client on the given simulated host.
func (sr *simRunner) clientAt(host string) *http.Client { return clientOf(sr.net.Process(host)) }

func clientOf(p *memnet.Process) *http.Client {
	return &http.Client{Timeout: 15 * time.Second, Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, to string) (net.Conn, error) { return p.Dial(ctx, to) },
	}}
}
