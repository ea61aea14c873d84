package sim

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/jepsen-lite/workload"
)

// watchLeader records who leads, until the lab stops.
func (l *lab) watchLeader() {
	w := workload.NewWatch(l.record)
	defer w.End()
	for l.pause(20 * time.Millisecond) {
		var named []string
		for _, r := range l.running() {
			named = append(named, r.Node().Status().LeaderName)
		}
		w.Leader(time.Now(), len(l.replicas), named)
	}
}

// watchReach records whenever a replica changes its mind about a worker, until the lab stops.
func (l *lab) watchReach() {
	w := workload.NewWatch(l.record)
	for l.pause(200 * time.Millisecond) {
		for _, r := range l.running() {
			for _, n := range r.life.Load().router.table.Load().Nodes() {
				w.Reach(time.Now(), r.Name, n.Route, !n.Suspect())
			}
		}
	}
}

// readInfo asks any replica for INFO again and again, until the lab stops.
func (l *lab) readInfo(ctx context.Context) {
	by := l.clientAt("10.0.3.1")
	defer by.CloseIdleConnections()
	dice, began := l.source("reader"), time.Now()
	var names []string
	for _, w := range l.workers {
		names = append(names, w.name)
	}
	for _, s := range l.sites {
		names = append(names, s.name)
	}
	for n := 0; l.next(began, n, lookRate); n++ {
		r := l.any(dice)
		workload.ReadInfo(ctx, sendBy(by), workload.Replica{Name: r.Name, MCMP: r.MCMP()}, l.record, names...)
	}
}

// sendBy returns localcluster.Send for a client on the simulated network.
func sendBy(by *http.Client) workload.Send {
	return func(ctx context.Context, address, command, target, body string) (localcluster.Answer, error) {
		return localcluster.SendBy(ctx, by, address, command, target, body)
	}
}

// clientAt speaks HTTP from a host.
func (l *lab) clientAt(host string) *http.Client { return clientOf(l.net.Process(host)) }

func clientOf(p *memnet.Process) *http.Client {
	return &http.Client{Timeout: 15 * time.Second, Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, to string) (net.Conn, error) { return p.Dial(ctx, to) },
	}}
}
