package local

import (
	"context"
	"crypto/tls"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/agent"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// agentFaults affect the workers that `quorate agent` registers.
var agentFaults = []Fault{
	{Name: "restart-agent", Text: "an agent drains its worker or crashes with it, and restarts, sometimes with another port or other aliases",
		inject: (*localRunner).restartAgent, unsupported: requireFeature(feature.Agents)},
}

// register registers a worker through the Java client's messages, or through an agent in this process.
func (l *localRunner) register(w *worker) {
	if !w.spec.Agent {
		w.Register()
		return
	}
	var mu sync.Mutex
	conns, killed := []net.Conn{}, false
	stops := make(chan os.Signal, 2)
	c := agent.Config{
		Name: w.Name, Scheme: "http", Host: w.Address.IP.String(), Port: w.Address.Port, Contexts: []string{w.spec.App}, Aliases: append(w.aliases(), "localhost"),
		Load: "100", CheckInterval: time.Second, StatusInterval: l.statusPeriod(), StopTimeout: stepTimeout, Stops: stops, Log: w.Log,
		Credentials: func() (string, *tls.Config, error) { return "", nil, nil },
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := w.Dial(ctx, network, address)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				if conns = append(conns, conn); killed {
					conn.Close()
				}
			}
			return conn, err
		},
	}
	for _, address := range w.Balancers {
		c.Replicas = append(c.Replicas, "http://"+address)
	}
	var running sync.WaitGroup
	running.Go(func() { agent.Run(context.Background(), c) })
	w.stopAgent = func(drain bool) {
		if w.stopAgent = nil; !drain { // cut the agent off, so that it ends without a message
			mu.Lock()
			killed = true
			for _, conn := range conns {
				conn.Close()
			}
			mu.Unlock()
			stops <- os.Interrupt
		}
		stops <- os.Interrupt
		running.Wait()
	}
}

// crash kills a worker and its agent, if it has one.
func (w *worker) crash() {
	if w.Kill(); w.stopAgent != nil {
		w.stopAgent(false)
	}
}

func (l *localRunner) restartAgent(ctx context.Context) (string, error) {
	agents := slices.DeleteFunc(slices.Clone(l.others), func(w *worker) bool { return !w.spec.Agent })
	old := agents[l.rng.IntN(len(agents))]
	if l.rng.IntN(3) > 0 {
		old.stopAgent(true)
	}
	stopped := time.Now() // no request may fail before this
	old.crash()
	w, err := l.replaceWorker(old, l.randomStart(old))
	if err == nil {
		l.awaitReturn(ctx, stopped, w)
	}
	return old.Name, err
}
