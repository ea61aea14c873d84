// Package sim runs replicas in one process and in virtual time, on a simulated network and
// simulated disks into which it injects faults. It uses the production code of raftnode, gossip,
// mcmp, fsm, floatingip and proxy/route.
//
//	workers ──► mcmp ──► raftnode ──► Disk
//	clients ──► router ◄─────┘
//
// All network traffic goes through package memnet.
//
// The simulation must run in a testing/synctest bubble. After the last replica has stopped, let a
// minute pass before leaving the bubble, because some memberlist goroutines exit only on a timer.
// The simulation is fastest with GOMAXPROCS=1 and GOGC=400.
package sim

import (
	"cmp"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/quorate/quorate/cmd/quorate/app/floatingip"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/raftnode"
)

// The ports on which every replica listens. Each replica has its own IP address.
const (
	ClusterPort = 7300
	GossipPort  = 7400
	MCMPPort    = 6666
)

// ReplicaConfig configures a Replica.
type ReplicaConfig struct {
	Name    string   // for example lb1
	Host    string   // IP address in 10.0.0.0/8
	Dir     string   // the data directory; see MemoryDir
	Others  []string // hosts of the other replicas
	Secret  raftnode.Secret
	Network *memnet.Network
	Segment *floatingip.SimulatedSegment // carries ARP and NDP; by default, the replica has its own
	Log     *slog.Logger                 // by default, log output is discarded

	SnapshotThreshold uint64 // entries between snapshots; default 8192
	TrailingLogs      uint64 // entries retained after a snapshot; default 100000
}

// Replica is one replica of the simulated cluster. It can be restarted after it has stopped.
//
// Calls to Start, Stop, Kill and PowerLoss must not overlap. The other methods are safe for
// concurrent use.
type Replica struct {
	ReplicaConfig
	Disk *Disk

	segmentHost *floatingip.SimulatedHost

	process atomic.Pointer[process]   // the most recent process; nil before the first Start
	loss    atomic.Pointer[rpcFilter] // decides which outgoing Raft RPCs are lost; nil if none are
}

// NewReplica returns a replica that has not been started.
func NewReplica(c ReplicaConfig) *Replica {
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	if c.Segment == nil {
		c.Segment = new(floatingip.SimulatedSegment)
	}
	return &Replica{ReplicaConfig: c, segmentHost: c.Segment.AddHost(), Disk: &Disk{dir: c.Dir, latency: defaultLatency}}
}

// Start starts a new process for the replica and returns once it is listening.
func (r *Replica) Start() error {
	if r.Runs() {
		return fmt.Errorf("start %s: already running", r.Name)
	}
	if last := r.process.Load(); last != nil {
		<-last.ended
	}
	p, err := r.startProcess()
	if err != nil {
		return fmt.Errorf("start %s: %w", r.Name, err)
	}
	r.process.Store(p)
	return nil
}

// Stop shuts the replica down gracefully, as SIGTERM does.
func (r *Replica) Stop() error {
	if !r.Runs() {
		return fmt.Errorf("stop %s: not running", r.Name)
	}
	p := r.process.Load()
	p.stop()
	return nil
}

// Kill terminates the replica as SIGKILL does, and waits for its goroutines to exit. A log write in
// progress may be lost.
func (r *Replica) Kill() {
	if p := r.process.Load(); p != nil {
		p.kill(nil)
		<-p.ended
	}
}

// PowerLoss kills the replica and discards its unsynced data.
func (r *Replica) PowerLoss() error {
	r.Kill()
	return r.Disk.loseUnsynced()
}

// Runs reports whether the replica has a live process. It returns false as soon as the process is
// killed or fails, even if some of its goroutines are still running.
func (r *Replica) Runs() bool {
	p := r.process.Load()
	if p == nil {
		return false
	}
	select {
	case <-p.ended:
		return false
	case <-p.disk.dead:
		return false
	default:
		return true
	}
}

// Err returns the error with which the last process failed. It returns nil if the process is
// running or was ended by Stop or Kill.
func (r *Replica) Err() error {
	p := r.process.Load()
	if p == nil || r.Runs() {
		return nil
	}
	return p.err
}

// Node returns the Raft node of the most recent process. The replica must have been started at
// least once.
func (r *Replica) Node() *raftnode.Replica { return r.process.Load().node }

// MCMP returns the address of the replica's MCMP listener.
func (r *Replica) MCMP() string { return hostPort(r.Host, MCMPPort) }

func hostPort(host string, port int) string { return fmt.Sprintf("%s:%d", host, port) }
