package local

import (
	"context"
	cryptorand "crypto/rand"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/test/standin"
)

const (
	connectionInterval = 50 * time.Millisecond // the pause between the connections of one client
	connectionPatience = 10 * time.Second
)

// tcpBalancers returns the balancers whose TCP listeners have clients throughout the run.
func (l *localRunner) tcpBalancers() []string {
	if !l.features.Has(feature.TCP) {
		return nil
	}
	return feature.TCPBalancers
}

// tcpListeners returns the balancers for which the replicas have TCP listeners.
func (l *localRunner) tcpListeners() []string {
	if l.features.Has(feature.Databases) {
		return append(slices.Clone(l.tcpBalancers()), feature.DatabaseBalancer)
	}
	return l.tcpBalancers()
}

// startTCPWorkers starts the TCP workers, which the operator's settings then register.
func (l *localRunner) startTCPWorkers() error {
	for _, balancer := range l.tcpBalancers() {
		for _, name := range feature.TCPWorkersOf(balancer) {
			w, err := standin.StartTCPWorker(name, func(received string) { l.recordStray(name, received) })
			if err != nil {
				return err
			}
			l.tcpWorkers = append(l.tcpWorkers, w)
		}
	}
	if l.features.Has(feature.Databases) {
		return l.databases.start(l.recordStray)
	}
	return nil
}

func (l *localRunner) recordStray(worker, received string) {
	now := time.Now()
	l.record.Add(history.Operation{Kind: history.Stray, Who: worker, Saw: received, Began: now, Ended: now})
}

// runTCPClient connects to a balancer through random replicas, until the workload stops.
func (l *localRunner) runTCPClient(number int, balancer string) {
	rng := rand.New(rand.NewPCG(l.Seed, 2200+uint64(number)))
	for l.workload.Pause(connectionInterval) {
		r := l.replicas[rng.IntN(len(l.replicas))]
		data := make([]byte, 1<<rng.IntN(18))
		cryptorand.Read(data)
		o := history.Operation{Kind: history.Connection, Who: "tcp-client", What: string(fsm.TCPPath(balancer)), Via: r.Name,
			Want: strings.Join(feature.TCPWorkersOf(balancer), " "), Began: time.Now()}
		client, err := standin.DialTCP(r.TCP[balancer], connectionPatience)
		if err == nil {
			err = client.Echo(data)
			client.Close()
		}
		l.recordConnection(o, client, err)
	}
}

// recordConnection completes and records an operation. The client is nil if it has not reached a worker.
func (l *localRunner) recordConnection(o history.Operation, client *standin.TCPClient, err error) {
	o.Ended, o.Outcome = time.Now(), history.OK
	if client != nil {
		o.Worker = client.Worker
	}
	if err != nil {
		o.Outcome = history.Unknown
		o.Note = err.Error()
	}
	if errors.As(err, new(standin.AlteredError)) {
		o.Saw = history.Altered
	}
	l.record.Add(o)
}

// suspendTCPWorker drains or holds a TCP worker, and releases it shortly afterwards.
func (l *localRunner) suspendTCPWorker(ctx context.Context, rng *rand.Rand) {
	intent := []string{"drain", "hold"}[rng.IntN(2)]
	l.suspendAndRelease(ctx, rng, intent, l.tcpWorkers[rng.IntN(len(l.tcpWorkers))].Name, "")
}
