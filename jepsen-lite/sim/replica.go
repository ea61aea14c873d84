// Package sim runs replicas in one process and in virtual time, on a network and on disks that fail
// when it wants. The code of raftnode, gossip, mcmp, fsm and proxy/route is the real one.
//
//	workers ──► mcmp ──► raftnode ──► Disk
//	users ────► router ◄─────┘
//
// All that they say to each other passes package memnet.
//
// Everything here must run in a testing/synctest bubble. Before the bubble ends, let a minute pass after the
// last replica has ended: some goroutines of memberlist end only when their time is up. It is fastest in a
// process with GOMAXPROCS=1 and GOGC=400.
package sim

import (
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/raftnode"
)

// The ports of each replica, on an address of its own.
const (
	ClusterPort = 7300
	GossipPort  = 7400
	MCMPPort    = 6666
)

// ReplicaConfig says what a Replica needs.
type ReplicaConfig struct {
	Name    string   // as lb1
	Host    string   // its IP address, in 10.0.0.0/8
	Dir     string   // the data directory; see MemoryDir
	Others  []string // hosts of the other replicas
	Secret  raftnode.Secret
	Network *memnet.Network
	Log     *slog.Logger // default: discard

	SnapshotThreshold uint64 // entries between snapshots; default 8192
	TrailingLogs      uint64 // entries kept behind a snapshot; default 100000
}

// Replica is one replica of the simulated cluster. It can be started again after it has ended.
//
// Start, Stop, Kill and PowerLoss must be called one at a time. All else may be called at any time.
type Replica struct {
	ReplicaConfig
	Disk *Disk

	life atomic.Pointer[life]      // the last one; nil before the first Start
	loss atomic.Pointer[rpcFilter] // decides which of its Raft RPCs are lost; nil: none
}

// NewReplica makes a replica that does not run yet.
func NewReplica(c ReplicaConfig) *Replica {
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	return &Replica{ReplicaConfig: c, Disk: &Disk{dir: c.Dir, latency: usualLatency}}
}

// Start starts a process of this replica. It returns once that process listens.
func (r *Replica) Start() error {
	if r.Runs() {
		return fmt.Errorf("start %s: already running", r.Name)
	}
	if last := r.life.Load(); last != nil {
		<-last.ended
	}
	l, err := r.open()
	if err != nil {
		return fmt.Errorf("start %s: %w", r.Name, err)
	}
	r.life.Store(l)
	return nil
}

// Stop ends the replica in order, as SIGTERM does.
func (r *Replica) Stop() error {
	if !r.Runs() {
		return fmt.Errorf("stop %s: not running", r.Name)
	}
	l := r.life.Load()
	l.stop()
	return nil
}

// Kill ends the replica as SIGKILL does. A write to the log that is under way may be lost. When Kill
// returns, nothing of the replica runs any more.
func (r *Replica) Kill() {
	if l := r.life.Load(); l != nil {
		l.kill(nil)
		<-l.ended
	}
}

// PowerLoss is Kill, and what was not synced is lost from the disk.
func (r *Replica) PowerLoss() error {
	r.Kill()
	return r.Disk.loseUnsynced()
}

// Runs says whether there is a process of this replica. One that was killed, or that has failed, does not
// count, though parts of it may need some time to end.
func (r *Replica) Runs() bool {
	l := r.life.Load()
	if l == nil {
		return false
	}
	select {
	case <-l.ended:
		return false
	case <-l.disk.dead:
		return false
	default:
		return true
	}
}

// Err says why the last process has ended by itself; nil if it runs, or if Stop or Kill ended it.
func (r *Replica) Err() error {
	l := r.life.Load()
	if l == nil || r.Runs() {
		return nil
	}
	return l.err
}

// Node is the member of the Raft cluster of the last process. It must have been started once.
func (r *Replica) Node() *raftnode.Replica { return r.life.Load().node }

// MCMP is where the replica listens for workers.
func (r *Replica) MCMP() string { return at(r.Host, MCMPPort) }

func at(host string, port int) string { return fmt.Sprintf("%s:%d", host, port) }
