package raftnode

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/raftnode/internal/datadir"
	"github.com/quorate/quorate/raftnode/internal/logstore"
	"github.com/quorate/quorate/raftnode/internal/rafttransport"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// A Replica is one member of a Raft cluster.
type Replica struct {
	formedWith atomic.Uint32 // see noteFormation

	cfg        Config
	id         string
	standalone bool // the replica runs alone, without a cluster port
	log        *slog.Logger
	started    time.Time
	hadLog     bool                   // a log or snapshot existed at startup
	address    atomic.Pointer[string] // advertised address of the cluster port; nil when standalone

	expireAfter atomic.Int64 // see SetExpireAfter

	dataDir  *datadir.Dir    // the data directory and replica.json
	ballast  datadir.Ballast // reserves disk space for Raft
	store    *logstore.Store // Raft's log and snapshots
	fsm      *raftFSM        // the replicated state machine
	archiver *archiver       // records committed entries for replay
	port     *transport.Port // the cluster port; nil when standalone
	metrics  *metrics

	secrets atomic.Pointer[[]Secret] // the secrets in use; nil when standalone

	parsedZones atomic.Pointer[parsedZones] // see zoneMap

	peers        peerTable
	refusals     refusalLog
	problems     problemTracker
	bootstrapper bootstrapper
	leader       *leaderWatch               // tracks the current leader
	leading      atomic.Pointer[leadership] // nil unless this replica is the leader and its barrier has completed
	forwarder    forwarder                  // sends proposals to the leader
	pending      pendingRoutes              // workers with a locally proposed command in flight
	pauses       *pauseDetector

	confirmations rafttransport.Confirmations // see confirmingTransport

	stopping atomic.Bool                // the shutdown has been announced to the peers
	resigned atomic.Bool                // this replica declines leadership
	leaving  atomic.Bool                // this replica asks the leader to remove it
	removed  atomic.Bool                // a peer reported that this replica was removed
	behind   atomic.Pointer[time.Time]  // when this replica started to lag; nil if it is up to date
	diverged atomic.Pointer[Divergence] // set if the state differs from the majority's

	recentWrites recentWrites
	blockedSince atomic.Pointer[time.Time] // start time of a blocked write; nil if there is none
	probingDisk  atomic.Bool               // a probeWritable probe is running

	storedServers []raft.Server // the membership in a read-only data directory; see runReadOnly

	running atomic.Bool
	ready   chan struct{} // closed once the raft field is set
	raft    *raft.Raft    // set once by Run, before the ready channel is closed
	done    context.Context
	cancel  context.CancelCauseFunc // cancels the done context
	closing sync.Once
}

// Open locks the data directory, loads its contents and binds the cluster port. From then on State
// returns the boot state, so the replica can route traffic before it has contacted any peer. The
// replica does not take part in the cluster until Run is called. A caller that does not call Run
// must call Close.
func Open(c Config) (*Replica, error) {
	if err := c.validateAndSetDefaults(); err != nil {
		return nil, err
	}
	now := time.Now()
	r := &Replica{
		cfg:        c,
		standalone: c.Listen == "",
		log:        c.Log,
		started:    now,
		ballast:    datadir.Ballast{Dir: c.Dir, Log: c.Log},
		metrics:    newMetrics(),
		refusals:   refusalLog{log: c.Log},
		ready:      make(chan struct{}),
	}
	r.SetExpireAfter(c.ExpireAfter)
	r.bootstrapper = bootstrapper{r: r, done: make(chan struct{}), mu: syncutil.NewMutex()}
	r.forwarder = forwarder{leader: r.remoteLeader, call: r.callLeader, queue: make(chan *forwardedProposal, maxQueue)}
	r.pauses = newPauseDetector()
	r.done, r.cancel = context.WithCancelCause(context.Background())
	r.leader = newLeaderWatch(r.done, now)
	if err := r.open(now); err != nil {
		_ = r.Close()
		return nil, err
	}
	return r, nil
}

func (r *Replica) open(now time.Time) error {
	var err error
	r.ballast.CheckAtStartup()
	if r.dataDir, err = datadir.Open(r.cfg.Dir, now); err != nil {
		return r.cfg.withAdvice(err)
	}
	r.id = r.dataDir.Identity().ID
	r.peers = peerTable{name: r.cfg.Name, dataDir: r.dataDir, hints: r.cfg.Hints}
	if err := r.resetIfRemoved(); err != nil {
		return err
	}
	boot, err := r.loadStore()
	if oserr.Is(err, syscall.EIO) {
		r.log.Warn("disk fails", "error", err, "retry", readRetryPeriod)
	}
	for oserr.Is(err, syscall.EIO) && time.Since(now) < readRetryPeriod {
		time.Sleep(readRetryPeriod / 10)
		boot, err = r.loadStore()
	}
	if isDamage(err) && !r.dataDir.ReadOnly {
		if err := r.rejoinWithNewID(err); err != nil {
			return err
		}
		boot, err = r.loadStore()
	}
	if err != nil {
		return r.cfg.withAdvice(err)
	}
	r.noteFormation(boot.FormedWith)
	if err := r.checkFinalized(boot.State); err != nil {
		return err
	}
	if err := r.dataDir.RecordVersion(r.cfg.Version); err != nil {
		return err
	}
	if r.dataDir.ReadOnly {
		stored, err := r.store.Configuration()
		if err != nil {
			return r.cfg.withAdvice(err)
		}
		r.storedServers = stored.Servers
	}
	r.archiver = newArchiver(r)
	r.hadLog = boot.Last != 0
	r.fsm = newRaftFSM(fsmConfig{
		Boot: boot.Applied,
		OnApply: func(a Applied, e fsm.Entry, results []fsm.Result) {
			r.metrics.commands.Add(float64(len(e.Commands)))
			r.recordClusterID(a.State)
			if r.cfg.OnApply != nil {
				r.cfg.OnApply(a, e, results)
			}
		},
		OnReset: func(a Applied) {
			r.recordClusterID(a.State)
			if r.cfg.OnReset != nil {
				r.cfg.OnReset(a)
			}
		},
		BeforeCommit: func(e fsm.Entry) { r.noteFormation(formationVersion(e)) },
		OnCommit: func(was, now Applied, e fsm.Entry, results []fsm.Result) {
			r.disconnectBanned(e)
			r.archiver.onCommit(was, now, e, results)
		},
		OnRestore: r.archiver.onRestore,
		Fatal:     r.fail,
	})
	r.ballast.OnSpaceFreed = r.archiver.onSpaceFreed
	r.store.OnCut(r.fsm.onTruncate)
	r.store.OnReplaced(r.onEntriesReplaced)
	if boot.Index != 0 {
		r.recordClusterID(boot.State)
	}
	if r.standalone {
		return nil
	}
	return r.openPort()
}

// loadStore opens the log and the snapshots, and builds the boot state from them.
func (r *Replica) loadStore() (b bootState, err error) {
	r.store, err = logstore.Open(logstore.Config{
		Dir:      r.cfg.Dir,
		ReadOnly: r.dataDir.ReadOnly,
		Spare:    datadir.BallastSize,
		Log:      r.log,
		Raft:     newRaftLogger(r.log),
		Disk:     func(d logstore.Disk) logstore.Disk { return hookedLog{d, r.cfg.LogWrites} },
		Check:    r.cfg.CheckLog,
		Wrote:    r.recordWrite,
		Fatal:    r.fail,
	})
	if err != nil {
		return b, err
	}
	b, err = loadBootState(r.store)
	switch {
	case err != nil:
	case r.dataDir.Identity().ClusterID != "" && b.Last == 0:
		err = fmt.Errorf("%s: %w", r.cfg.Dir, ErrLostLog)
	case r.dataDir.IsNew && b.Last != 0:
		err = fmt.Errorf("%s: %w", r.cfg.Dir, ErrLostIdentity)
	}
	if err != nil {
		err = errors.Join(err, r.store.Close())
		r.store = nil
	}
	return b, err
}

// Close releases the resources acquired by Open. It is needed only if Run was never called.
func (r *Replica) Close() error {
	var err error
	r.closing.Do(func() {
		r.cancel(ErrStopped)
		if r.port != nil {
			err = r.port.Close()
		}
		if r.store != nil {
			err = errors.Join(err, r.store.Close())
		}
		if r.dataDir != nil {
			err = errors.Join(err, r.dataDir.Close())
		}
	})
	return err
}

// Run takes part in the cluster until ctx is done or a fatal error occurs, which it returns. When
// ctx is done, it transfers leadership before it stops.
//
// When Run returns, all its goroutines have exited and the data directory is unlocked. The
// exception is a hung or failing disk that blocks the shutdown; the process must then exit.
func (r *Replica) Run(ctx context.Context) error {
	if !r.running.CompareAndSwap(false, true) {
		return errors.New("run replica: it has already been run")
	}
	ended := make(chan error, 1)
	go func() { ended <- errors.Join(r.run(ctx), r.Close()) }()
	select {
	case err := <-ended:
		return err
	case <-r.done.Done():
		return r.awaitShutdown(ended)
	}
}

// run returns once all goroutines have exited, which may never happen on a failing disk.
func (r *Replica) run(ctx context.Context) (err error) {
	if r.dataDir.ReadOnly {
		return r.runReadOnly(ctx)
	}
	archiving, endArchive := context.WithCancel(context.Background())
	var archive sync.WaitGroup
	archive.Go(func() {
		if err := r.archiver.Run(archiving); err != nil {
			r.log.Warn("archive is incomplete", "error", err)
		}
	})
	defer func() { // stop the archiver after Raft, which feeds it
		endArchive()
		archive.Wait()
	}()

	var port, duties, compaction sync.WaitGroup
	duties.Go(func() { r.pauses.run(r.done) })
	duties.Go(func() { r.watchDisk(r.done) })

	started := context.AfterFunc(ctx, func() { r.cancel(stopCause(ctx)) }) // honor ctx during startup, because NewRaft writes to disk and can block
	trans := r.raftTransport()
	if r.raft, err = raft.NewRaft(r.raftConfig(), r.fsm, r.store, r.store, r.store.Snapshots, trans); err != nil {
		_ = trans.Close()
		err = fmt.Errorf("start raft: %w", err)
		r.fail(err)
		duties.Wait()
		return err
	}
	started()
	close(r.ready)

	open, shut := context.WithCancel(context.Background())
	if r.port != nil {
		port.Go(func() { r.runPort(open) })
	}
	for _, duty := range []func(context.Context){
		r.watchLeadership,
		r.exchangeReports,
		r.bootstrapper.run,
		r.forwarder.run,
		r.checkClusterFinalized,
		func(ctx context.Context) { r.ballast.MonitorFreeSpace(ctx, r.store.Unwritten) },
	} {
		duties.Go(func() { duty(r.done) })
	}
	compaction.Go(func() { r.limitLogSize(r.done) })
	if err := r.checkStandalone(); err != nil {
		r.fail(err)
	}

	// Shut down in dependency order: transfer leadership while everything still works, stop the
	// goroutines that call Raft, stop Raft, and finally close the port and the store that Raft
	// uses.
	select {
	case <-ctx.Done():
		why := stopCause(ctx)
		if why == ErrStopped {
			if err := r.HandOver(context.WithoutCancel(ctx)); err != nil {
				r.log.Warn("leadership transfer failed", "error", err)
			}
			if err := r.leave(context.WithoutCancel(ctx)); err != nil {
				r.log.Warn("failed to leave the cluster", "error", err)
			}
		}
		r.cancel(why)
	case <-r.done.Done():
	}
	duties.Wait()
	stopped := r.raft.Shutdown()
	if errors.Is(context.Cause(r.done), ErrKilled) {
		shut() // close the port first, so that no further message is sent
	}
	_ = trans.Close() // unblocks Raft if it is waiting for an unresponsive peer
	err = stopped.Error()
	shut()
	port.Wait()
	compaction.Wait()
	if cause := context.Cause(r.done); !errors.Is(cause, ErrStopped) {
		err = errors.Join(cause, err)
	}
	return err
}

// fail makes Run return err.
func (r *Replica) fail(err error) { r.cancel(err) }

// ErrKilled, as the cancellation cause of Run's context, stops the replica as SIGKILL would,
// without notifying its peers. Simulations use it.
var ErrKilled = errors.New("killed")

// stopCause returns ErrKilled if that is the cancellation cause of ctx, and otherwise ErrStopped.
func stopCause(ctx context.Context) error {
	if errors.Is(context.Cause(ctx), ErrKilled) {
		return ErrKilled
	}
	return ErrStopped
}

// checkStandalone returns an error if a standalone replica has the log of a multi-replica cluster.
func (r *Replica) checkStandalone() error {
	servers := r.servers()
	isAlone := len(servers) == 0 || (len(servers) == 1 && string(servers[0].ID) == r.id)
	if !r.standalone || isAlone {
		return nil
	}
	return fmt.Errorf("%s: %w (%d): set cluster.secret_file", r.cfg.Dir, ErrNotAlone, len(servers))
}

// ID returns the replica's ID, which is stored in its data directory.
func (r *Replica) ID() string { return r.id }

// ClusterID returns the cluster ID, or "" if this replica does not belong to a cluster yet.
func (r *Replica) ClusterID() string { return r.dataDir.Identity().ClusterID }

// State returns the routing state and its index. Applied.State is never nil.
func (r *Replica) State() Applied { return r.fsm.State() }

// servers returns the servers in the Raft configuration, or nil if there is none yet.
func (r *Replica) servers() []raft.Server {
	select {
	case <-r.ready:
		return r.raft.GetConfiguration().Configuration().Servers
	default:
		return r.storedServers
	}
}

// recordClusterID writes the cluster ID to replica.json when it first appears in the state.
func (r *Replica) recordClusterID(s *fsm.State) {
	id := s.ClusterID()
	was := r.dataDir.Identity()
	if id == "" || id == was.ClusterID {
		return
	}
	if was.ClusterID != "" {
		r.fail(fmt.Errorf("%s belongs to cluster %s, but its Raft log belongs to %s", r.cfg.Dir, was.ClusterID, id))
		return
	}
	err := r.dataDir.UpdateIdentity(func(is *datadir.Identity) error {
		is.ClusterID, is.Promise = id, nil
		return nil
	})
	if err != nil {
		r.fail(err)
		return
	}
	if was.Promise != nil {
		r.log.Info("cluster formed", "cluster", id, "voters", len(was.Promise.Replicas))
	}
}

// systemCommand returns a command that originates from the cluster itself. It needs no ID for
// deduplication, because it is not retried.
func (r *Replica) systemCommand(op fsm.Op) fsm.Command { return r.FromSystem(fsm.Command{Op: op}) }

// FromSystem returns c as a command that this replica issues on its own.
func (r *Replica) FromSystem(c fsm.Command) fsm.Command {
	c.Origin = fsm.FromSystem
	c.Replica = r.cfg.Name
	c.Source = "system"
	return c
}
