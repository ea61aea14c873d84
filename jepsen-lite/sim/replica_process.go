package sim

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/gossip"
	"github.com/quorate/quorate/internal/app/wiring"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/raftnode"
)

// life is one process of a replica. It has the parts that package internal/app/server opens, but for the
// proxy and the admin port.
type life struct {
	net    *memnet.Process
	disk   *logFile
	node   *raftnode.Replica
	gossip *gossip.Gossip // nil until it is open
	mcmp   *mcmp.Server
	router *router

	endMCMP context.CancelFunc
	end     context.CancelCauseFunc // of all parts
	ended   chan struct{}           // closed when all parts have ended
	reason  sync.Once
	err     error // why it has ended by itself; nil: it was told to; set before ended is closed
}

// open opens all parts and runs them.
func (r *Replica) open() (*life, error) {
	l := &life{net: r.Network.Process(r.Host), ended: make(chan struct{})}
	l.disk = &logFile{disk: r.Disk, crash: func() { l.kill(errStuck) }, dead: make(chan struct{})}
	if err := l.openParts(r); err != nil {
		l.net.Kill()
		if l.gossip != nil {
			l.gossip.Close()
		}
		if l.node != nil {
			l.node.Close()
		}
		return nil, err
	}
	l.run()
	return l, nil
}

func (l *life) openParts(r *Replica) (err error) {
	if err := r.Disk.prepare(); err != nil {
		return err
	}
	var seeds []string
	for _, host := range r.Others {
		seeds = append(seeds, at(host, GossipPort))
	}
	l.node, err = raftnode.Open(raftnode.Config{
		Dir:               r.Dir,
		Name:              r.Name,
		Version:           "sim",
		Listen:            at(r.Host, ClusterPort),
		Secrets:           []raftnode.Secret{r.Secret},
		Join:              seeds,
		BootstrapExpect:   len(seeds) + 1,
		SnapshotThreshold: r.SnapshotThreshold,
		TrailingLogs:      r.TrailingLogs,
		Hints:             l.hints,
		Report:            l.report,
		OnApply:           func(a raftnode.Applied, e fsm.Entry, results []fsm.Result) { l.router.apply(a, e, results) },
		OnReset:           func(a raftnode.Applied) { l.router.reset(a) },
		Log:               r.Log,
		Network:           l.net,
		LogWrites:         l.disk.write,
		RaftRPCs:          r.sendRPC,
	})
	if err != nil {
		return err
	}
	l.router = newRouter(l.net, l.node.State().State)
	l.gossip, err = gossip.Open(gossip.Config{
		ID:             l.node.ID(),
		Name:           r.Name,
		ClusterID:      l.node.ClusterID,
		Ready:          func() bool { return l.node.ClusterID() != "" },
		Version:        "sim",
		ClusterAddress: l.node.Address(),
		Bind:           at(r.Host, GossipPort),
		Join:           seeds,
		Keys:           [][]byte{r.Secret.GossipKey()},
		Network:        l.net,
		Log:            r.Log,
	})
	if err != nil {
		return err
	}
	listener, err := l.net.Listen(at(r.Host, MCMPPort))
	if err != nil {
		return err
	}
	cluster := wiring.Cluster{Replica: l.node}
	l.mcmp, err = mcmp.New(mcmp.Config{
		Listeners: []mcmp.Listener{{Listener: listener, Allowed: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}}},
		Name:      r.Name,
		Version:   "sim",
		StartTime: time.Now(),
		Log:       r.Log,
		Propose:   cluster.Propose,
		State:     cluster.State,
		Read:      cluster.Read,
		Check:     func(ctx context.Context, worker fsm.JVMRoute) error { return l.router.check(ctx, string(worker)) },
		CheckAddress: func(ctx context.Context, _, host string, port int) error {
			return l.router.connect(ctx, host, port)
		},
		InFlight: func(ctx context.Context, worker fsm.JVMRoute, p fsm.Path) int {
			return cluster.InFlight(ctx, worker, p, l.router.inFlight)
		},
		Counters: func(fsm.JVMRoute) mcmp.Counters { return mcmp.Counters{} },
		Gone:     func(worker fsm.JVMRoute) bool { return cluster.Gone(worker, l.mcmp.Silent, l.router.reached) },
		Override: l.router.override,
		Agreed:   l.router.agreed,
	})
	return err
}

func (l *life) hints() []raftnode.Hint {
	if l.gossip == nil {
		return nil
	}
	return wiring.Hints(l.gossip.Members(), l.node.ID())
}

func (l *life) report() raftnode.Report {
	rep := l.router.report()
	rep.Heard = wiring.Heard(l.mcmp.Heard())
	return rep
}

// run runs the parts until one fails, or until stop or kill.
func (l *life) run() {
	var ctx, serving context.Context
	ctx, l.end = context.WithCancelCause(context.Background())
	serving, l.endMCMP = context.WithCancel(ctx)
	var parts sync.WaitGroup
	part := func(name string, ctx context.Context, run func(context.Context) error) {
		parts.Go(func() {
			if err := run(ctx); err != nil {
				l.kill(fmt.Errorf("%s: %w", name, err)) // a process ends with its first part that fails
			}
		})
	}
	part("replica", ctx, l.node.Run)
	part("gossip", ctx, l.gossip.Run)
	part("mcmp", serving, l.mcmp.Run)
	go func() {
		parts.Wait()
		l.net.Kill() // what a process has left open ends with it
		close(l.ended)
	}()
}

// stop ends the parts in the order of internal/app/server.
func (l *life) stop() {
	l.because(nil)
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_ = l.node.HandOver(ctx) // if nobody can take over, the others will elect
	l.endMCMP()
	_ = l.gossip.Leave(time.Second)
	l.end(nil)
	<-l.ended
}

// kill ends everything at once, and does not wait. First nobody hears of this process any more, then
// it writes nothing, then it ends. why is nil if somebody else wants it.
func (l *life) kill(why error) {
	l.because(why)
	l.net.Kill()
	l.disk.off()
	l.end(raftnode.ErrKilled)
}

// because keeps the first reason of the end.
func (l *life) because(why error) { l.reason.Do(func() { l.err = why }) }
