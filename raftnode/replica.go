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
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/raftnode/internal/logstore"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// Replica is this process's part in the cluster.
type Replica struct {
	c       Config
	id      string
	alone   bool // standalone
	log     *slog.Logger
	timing  timing
	started time.Time
	booted  bool                   // there was a log when it started
	address atomic.Pointer[string] // of the cluster port, as the others are told; nil when standalone

	home    *home           // the data directory and replica.json
	ballast ballast         // room kept for a full disk
	store   *logstore.Store // Raft's log and snapshots
	machine *machine        // the state
	history *history        // the archive for replay
	port    *transport.Port // the cluster port; nil when standalone
	metrics *metrics

	secrets atomic.Pointer[[]Secret] // that this replica uses; nil when standalone

	roster    roster   // what is known of the other replicas
	refusals  refusals // connections that were refused
	problems  problems
	formation formation                  // how this replica came into its cluster
	leader    *leaderWatch               // who leads
	leading   atomic.Pointer[leadership] // nil unless this replica leads and its Barrier has passed
	outbox    outbox                     // commands for the leader
	busy      busyRoutes                 // workers with a command of this replica's clients under way
	pauses    *pauses                    // times when this process was stopped

	stopping  atomic.Bool                // it tells the others that it will be gone
	resigned  atomic.Bool                // it does not want to lead any more
	removed   atomic.Bool                // another member says that this one was removed
	transfers atomic.Int32               // attempts to hand leadership over that are under way
	behind    atomic.Pointer[time.Time]  // since when this replica is behind the others; nil: it is not
	diverged  atomic.Pointer[Divergence] // its state is not the majority's; nil: as far as is known it is
	slowDisk  atomic.Pointer[time.Time]  // start of the write that hangs; nil: none does
	trying    atomic.Bool                // see writable

	storedServers []raft.Server // the membership in a read-only data directory; see runReadOnly

	running atomic.Bool
	ready   chan struct{} // closed when raft below is set
	raft    *raft.Raft    // set once by Run, before ready is closed
	done    context.Context
	end     context.CancelCauseFunc // of done
	closing sync.Once
}

// Open takes the data directory, reads what is in it and opens the cluster port. From then on
// State returns the boot state, by which this replica can route before any other one answers.
// Nothing is sent or answered before Run. If Run is never called, Close gives back what Open
// took.
func Open(c Config) (*Replica, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	now := time.Now()
	r := &Replica{
		c:        c,
		alone:    c.Listen == "",
		log:      c.Log,
		timing:   timingOf(c.Multiplier),
		started:  now,
		ballast:  ballast{dir: c.Dir, log: c.Log},
		metrics:  newMetrics(),
		refusals: refusals{log: c.Log},
		ready:    make(chan struct{}),
	}
	r.formation = formation{r: r, done: make(chan struct{}), mu: syncutil.NewMutex()}
	r.outbox = outbox{leader: r.otherLeader, ask: r.askLeader, queue: make(chan *forwarded, maxQueue)}
	r.pauses = newPauses(r.timing.lease)
	r.done, r.end = context.WithCancelCause(context.Background())
	r.leader = newLeaderWatch(r.done, now)
	if err := r.open(now); err != nil {
		_ = r.Close()
		return nil, err
	}
	return r, nil
}

func (r *Replica) open(now time.Time) error {
	var err error
	r.ballast.start()
	if r.home, err = openHome(r.c.Dir, now); err != nil {
		return r.c.unusable(err)
	}
	r.id = r.home.get().ID
	r.roster = roster{name: r.c.Name, home: r.home, hints: r.c.Hints}
	boot, err := r.load()
	if errors.Is(err, syscall.EIO) {
		r.log.Warn("disk fails", "error", err, "retry", unreadableFor)
	}
	for errors.Is(err, syscall.EIO) && time.Since(now) < unreadableFor {
		time.Sleep(unreadableFor / 10)
		boot, err = r.load()
	}
	if isDamage(err) && !r.home.readOnly {
		if err := r.rejoin(err); err != nil {
			return err
		}
		boot, err = r.load()
	}
	if err != nil {
		return r.c.unusable(err)
	}
	if err := r.home.claim(r.c.Version); err != nil {
		return err
	}
	if r.home.readOnly {
		stored, err := r.store.Configuration()
		if err != nil {
			return r.c.unusable(err)
		}
		r.storedServers = stored.Servers
	}
	r.history = newHistory(r)
	r.booted = boot.Last != 0
	r.machine = newMachine(machineConfig{
		Boot: boot.Applied,
		OnApply: func(a Applied, e fsm.Entry, results []fsm.Result) {
			r.metrics.commands.Add(float64(len(e.Commands)))
			r.noteCluster(a.State)
			if r.c.OnApply != nil {
				r.c.OnApply(a, e, results)
			}
		},
		OnReset: func(a Applied) {
			r.noteCluster(a.State)
			if r.c.OnReset != nil {
				r.c.OnReset(a)
			}
		},
		OnCommit: func(was, now Applied, e fsm.Entry, results []fsm.Result) {
			r.cutOff(e)
			r.history.committed(was, now, e, results)
		},
		OnRestore: r.history.restored,
		Fatal:     r.fail,
	})
	r.ballast.room = r.history.afterFull
	r.store.OnCut(r.machine.cut)
	r.store.OnReplaced(r.replaced)
	if boot.Index != 0 {
		r.noteCluster(boot.State)
	}
	if r.alone {
		return nil
	}
	return r.openPort()
}

// load opens log and snapshots, and makes the boot state of them.
func (r *Replica) load() (b boot, err error) {
	r.store, err = logstore.Open(logstore.Config{
		Dir:      r.c.Dir,
		ReadOnly: r.home.readOnly,
		Spare:    ballastSize,
		Log:      r.log,
		Raft:     newRaftLogger(r.log),
		Disk:     func(d logstore.Disk) logstore.Disk { return guardedLog{d, r.c.LogWrites} },
		Check:    r.c.CheckLog,
		Wrote:    func(d time.Duration) { r.metrics.fsync.Observe(d.Seconds()) },
		Fatal:    r.fail,
	})
	if err != nil {
		return b, err
	}
	b, err = bootState(r.store)
	switch {
	case err != nil:
	case r.home.get().ClusterID != "" && b.Last == 0:
		err = fmt.Errorf("%s: %w", r.c.Dir, ErrLostLog)
	case r.home.made && b.Last != 0:
		err = fmt.Errorf("%s: %w", r.c.Dir, ErrLostIdentity)
	}
	if err != nil {
		err = errors.Join(err, r.store.Close())
		r.store = nil
	}
	return b, err
}

// Close gives back what Open took. It is for a replica that never ran: Run does it itself.
func (r *Replica) Close() error {
	var err error
	r.closing.Do(func() {
		r.end(ErrStopped)
		if r.port != nil {
			err = r.port.Close()
		}
		if r.store != nil {
			err = errors.Join(err, r.store.Close())
		}
		if r.home != nil {
			err = errors.Join(err, r.home.close())
		}
	})
	return err
}

// Run takes part in the cluster until ctx ends, or until something makes that impossible: it
// then returns the error. Before it ends it hands leadership over. When it returns, nothing
// that it started is running and the data directory is free, unless a disk that hangs or fails
// keeps parts from ending: the process must end then.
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
		return r.untilEnded(ended)
	}
}

// run returns when everything has ended, and so may never return if the disk fails.
func (r *Replica) run(ctx context.Context) (err error) {
	if r.home.readOnly {
		return r.runReadOnly(ctx)
	}
	archiving, endArchive := context.WithCancel(context.Background())
	var archive sync.WaitGroup
	archive.Go(func() {
		if err := r.history.Run(archiving); err != nil {
			r.log.Warn("archive is incomplete", "error", err)
		}
	})
	defer func() { // after raft, which feeds it
		endArchive()
		archive.Wait()
	}()

	var port, duties sync.WaitGroup
	duties.Go(func() { r.pauses.run(r.done) })
	duties.Go(func() { r.watchDisk(r.done) })

	started := context.AfterFunc(ctx, func() { r.end(whyStopped(ctx)) }) // raft writes before it is there
	trans := r.raftTransport()
	if r.raft, err = raft.NewRaft(r.raftConfig(), r.machine, r.store, r.store, r.store.Snapshots, trans); err != nil {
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
		r.follow,
		r.exchangeReports,
		r.formation.run,
		r.outbox.run,
		func(ctx context.Context) { r.ballast.watch(ctx, r.store.Unwritten) },
	} {
		duties.Go(func() { duty(r.done) })
	}
	if err := r.checkStandalone(); err != nil {
		r.fail(err)
	}

	// The order of stopping: leadership first, while everything still works. Then what calls
	// raft, then raft, which calls the port and the store, and these last.
	select {
	case <-ctx.Done():
		why := whyStopped(ctx)
		if why == ErrStopped {
			if err := r.HandOver(context.WithoutCancel(ctx)); err != nil {
				r.log.Warn("leadership transfer failed", "error", err)
			}
		}
		r.end(why)
	case <-r.done.Done():
	}
	duties.Wait()
	stopped := r.raft.Shutdown()
	if errors.Is(context.Cause(r.done), ErrKilled) {
		shut() // the port before raft, so that no message goes out any more
	}
	_ = trans.Close() // raft may be waiting for a frozen peer, which answers late or never
	err = stopped.Error()
	shut()
	port.Wait()
	if cause := context.Cause(r.done); !errors.Is(cause, ErrStopped) {
		err = errors.Join(cause, err)
	}
	return err
}

// fail makes Run return err.
func (r *Replica) fail(err error) { r.end(err) }

// ErrKilled as the cause of the end of Run's context ends a replica as SIGKILL would: it tells nobody.
// Simulations use it.
var ErrKilled = errors.New("killed")

// whyStopped tells the two ends of Run's context apart.
func whyStopped(ctx context.Context) error {
	if errors.Is(context.Cause(ctx), ErrKilled) {
		return ErrKilled
	}
	return ErrStopped
}

// checkStandalone refuses to run a standalone replica on the log of a cluster of several.
func (r *Replica) checkStandalone() error {
	servers := r.servers()
	if !r.alone || len(servers) == 0 || len(servers) == 1 && string(servers[0].ID) == r.id {
		return nil
	}
	return fmt.Errorf("%s: %w (%d): set cluster.secret_file", r.c.Dir, ErrNotAlone, len(servers))
}

// ID is this replica's id. It does not change as long as the data directory lives.
func (r *Replica) ID() string { return r.id }

// ClusterID is "" until this replica belongs to a cluster.
func (r *Replica) ClusterID() string { return r.home.get().ClusterID }

// State returns the state to route by, with its index. Applied.State is never nil.
func (r *Replica) State() Applied { return r.machine.State() }

// servers returns Raft's configuration, empty while there is none.
func (r *Replica) servers() []raft.Server {
	select {
	case <-r.ready:
		return r.raft.GetConfiguration().Configuration().Servers
	default:
		return r.storedServers
	}
}

// noteCluster records the cluster's id the first time that the state names one.
func (r *Replica) noteCluster(s *fsm.State) {
	id := s.ClusterID()
	was := r.home.get()
	if id == "" || id == was.ClusterID {
		return
	}
	if was.ClusterID != "" {
		r.fail(fmt.Errorf("%s belongs to cluster %s, but its Raft log belongs to %s", r.c.Dir, was.ClusterID, id))
		return
	}
	err := r.home.change(func(is *identity) error {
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

// systemCommand returns a command of the cluster's own. It has no id, because it is not
// repeated.
func (r *Replica) systemCommand(op fsm.Op) fsm.Command {
	return fsm.Command{Op: op, Origin: fsm.FromSystem, Replica: r.c.Name, Source: "system"}
}
