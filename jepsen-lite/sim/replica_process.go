package sim

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/floatingip"
	"github.com/quorate/quorate/cmd/quorate/app/wiring"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/gossip"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/raftnode"
)

// process is one run of a replica, from start to exit. It has the same components as package
// cmd/quorate/app/server, except for the proxy and the admin listener.
type process struct {
	expiries wiring.ExpiryTracker

	net    *memnet.Process
	disk   *logFile
	node   *raftnode.Replica
	gossip *gossip.Gossip // nil until it has been opened
	mcmp   *mcmp.Server
	router *router

	host     *floatingip.SimulatedHost
	floating *floatingip.Agent

	endMCMP context.CancelFunc
	end     context.CancelCauseFunc // cancels all components
	ended   chan struct{}           // closed when all components have exited
	reason  sync.Once
	err     error // why the process failed, or nil if it was stopped; set before ended is closed
}

// startProcess opens all components and runs them.
func (r *Replica) startProcess() (*process, error) {
	p := &process{net: r.Network.Process(r.Host), host: r.segmentHost, ended: make(chan struct{})}
	p.disk = &logFile{disk: r.Disk, crash: func() { p.kill(errStuck) }, dead: make(chan struct{})}
	if err := p.openComponents(r); err != nil {
		p.net.Kill()
		if p.gossip != nil {
			p.gossip.Close()
		}
		if p.node != nil {
			p.node.Close()
		}
		return nil, err
	}
	p.run()
	return p, nil
}

func (p *process) openComponents(r *Replica) (err error) {
	if err := r.Disk.prepareDir(); err != nil {
		return err
	}
	var seeds []string
	for _, host := range r.Others {
		seeds = append(seeds, hostPort(host, GossipPort))
	}
	p.node, err = raftnode.Open(raftnode.Config{
		Dir:               r.Dir,
		Name:              r.Name,
		Version:           "sim",
		Listen:            hostPort(r.Host, ClusterPort),
		Secrets:           []raftnode.Secret{r.Secret},
		Join:              seeds,
		BootstrapExpect:   len(seeds) + 1,
		SnapshotThreshold: r.SnapshotThreshold,
		TrailingLogs:      r.TrailingLogs,
		ExpireAfter:       sites.ExpireAfter,
		Hints:             p.hints,
		Report:            p.report,
		Floating:          p.receiveFloatingStatus,
		OnApply:           p.onApply,
		OnReset:           p.onReset,
		Log:               r.Log,
		Network:           p.net,
		LogWrites:         p.disk.write,
		RaftRPCs:          r.sendRPC,
	})
	if err != nil {
		return err
	}
	p.openFloatingIPs(r)
	p.router = newRouter(p.net, p.node.State().State)
	p.gossip, err = gossip.Open(gossip.Config{
		ID:             p.node.ID(),
		Name:           r.Name,
		ClusterID:      p.node.ClusterID,
		Ready:          func() bool { return p.node.ClusterID() != "" },
		Version:        "sim",
		ClusterAddress: p.node.Address(),
		Bind:           hostPort(r.Host, GossipPort),
		Join:           seeds,
		Keys:           [][]byte{r.Secret.GossipKey()},
		Network:        p.net,
		Log:            r.Log,
	})
	if err != nil {
		return err
	}
	listener, err := p.net.Listen(hostPort(r.Host, MCMPPort))
	if err != nil {
		return err
	}
	cluster := wiring.Cluster{Replica: p.node}
	p.mcmp, err = mcmp.New(mcmp.Config{
		Listeners: []mcmp.Listener{{Listener: listener, Allowed: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}}},
		Name:      r.Name,
		Version:   "sim",
		DataDir:   r.Dir,
		StartTime: time.Now(),
		Log:       r.Log,
		Propose:   cluster.Propose,
		State:     cluster.State,
		Read:      cluster.Read,
		Check:     p.router.checkAfterStatus,
		CheckAddress: func(ctx context.Context, _, host string, port int) error {
			return p.router.connect(ctx, host, port)
		},
		InFlight: func(ctx context.Context, worker fsm.JVMRoute, path fsm.Path) int {
			return cluster.InFlight(ctx, worker, path, p.router.inFlight)
		},
		Counters: func(fsm.JVMRoute) mcmp.Counters { return mcmp.Counters{} },
		Gone: func(worker fsm.JVMRoute) bool {
			return cluster.Gone(p.router.table.Load(), worker, p.mcmp.Silent, p.router.isReachable)
		},
		Restarted: func(worker fsm.JVMRoute) bool {
			return cluster.Restarted(p.router.table.Load(), worker, p.router.isAwaited)
		},
		Override:  p.router.override,
		Local:     func() *fsm.State { return p.router.table.Load().LocalState() },
		PeerDoubt: cluster.PeerDoubt,
		Agreed:    p.router.agreed,
	})
	return err
}

func (p *process) onApply(a raftnode.Applied, e fsm.Entry, results []fsm.Result) {
	p.keepExpiredWorkers(a, results)
	p.router.apply(a, e, results)
}

func (p *process) onReset(a raftnode.Applied) {
	p.keepExpiredWorkers(a, nil)
	p.router.reset(a)
}

func (p *process) keepExpiredWorkers(a raftnode.Applied, results []fsm.Result) {
	for _, r := range p.expiries.ExpiredButReachable(p.router.table.Load(), a.State, results, sites.ExpireAfter) {
		p.mcmp.KeepExpired(r)
	}
}

func (p *process) hints() []raftnode.Hint {
	if p.gossip == nil {
		return nil
	}
	return wiring.Hints(p.gossip.Members(), p.node.ID())
}

func (p *process) report() raftnode.Report {
	rep := p.router.report()
	rep.Heard = wiring.Heard(p.mcmp.Heard())
	rep.Provisional, rep.Doubts = wiring.ProvisionalWorkers(p.router.table.Load()), p.mcmp.Doubts()
	return rep
}

// run runs the components until one fails, or until stop or kill is called.
func (p *process) run() {
	var ctx, serving context.Context
	ctx, p.end = context.WithCancelCause(context.Background())
	serving, p.endMCMP = context.WithCancel(ctx)
	var parts sync.WaitGroup
	part := func(name string, ctx context.Context, run func(context.Context) error) {
		parts.Go(func() {
			if err := run(ctx); err != nil {
				p.kill(fmt.Errorf("%s: %w", name, err)) // the first failing component ends the process
			}
		})
	}
	part("replica", ctx, p.node.Run)
	part("gossip", ctx, p.gossip.Run)
	part("floating IPs", ctx, p.floating.Run)
	part("health checks", ctx, p.router.runHealthChecks)
	part("mcmp", serving, p.mcmp.Run)
	go func() {
		parts.Wait()
		p.net.Kill() // close any sockets that are still open
		close(p.ended)
	}()
}

// stop shuts the components down in the same order as cmd/quorate/app/server.
func (p *process) stop() {
	p.setExitReason(nil)
	p.floating.HandOver(context.Background())
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_ = p.node.HandOver(ctx) // if the transfer fails, the others hold an election
	p.endMCMP()
	_ = p.gossip.Leave(time.Second)
	p.end(nil)
	<-p.ended
}

// kill terminates the process without waiting. It first cuts off the network, then the disk, and
// then cancels the components. The argument is the failure that caused the kill, or nil if the
// process did not fail.
func (p *process) kill(why error) {
	p.setExitReason(why)
	p.net.Kill()
	p.host.Kill()
	p.disk.detach()
	p.end(raftnode.ErrKilled)
}

// setExitReason records why the process ends. Only the first call has an effect.
func (p *process) setExitReason(why error) { p.reason.Do(func() { p.err = why }) }
