package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/internal/syncutil"
)

// Limits for batching commands into one entry. Batching improves throughput more than any option of
// hashicorp/raft, which suggests at most 512 KiB per entry.
const (
	maxCommands = 256
	maxBytes    = 256 << 10
	maxQueue    = 4096 // maximum number of queued proposals
)

// A leadership performs the leader's duties for one term.
//
//	propose ─► queue ─► batch ─┬─► changes the state ─► entry ─► Raft ─► applied ─► result
//	                           └─► no-op ─► verify leadership ─► result
type leadership struct {
	r      *Replica
	term   uint64
	ctx    context.Context // canceled when the term ends
	cancel context.CancelFunc
	wg     sync.WaitGroup

	queue    chan *proposal
	verifier *verifier

	clock leaderClock // initialized before the other goroutines start

	membershipMu  syncutil.Mutex       // held while the membership is changed
	upToDateSince map[string]time.Time // when each member caught up, by ID; guarded by membershipMu

	// Accessed only by manageMembers.
	unreachableSince map[fsm.JVMRoute]time.Time // when each worker became unreachable from all replicas
	expiryChecked    time.Time                  // when expireWorkers last ran
	better           betterLeader

	// Accessed only by runBatcher.
	overflow *proposal // a dequeued proposal that did not fit into the previous entry; it starts the next
}

// A proposal is a group of commands that is waiting to be committed.
type proposal struct {
	ctx      context.Context
	cmds     []fsm.Command // a single command, except for ProposeAll
	routes   []string
	isRetry  bool                // an earlier attempt may be in the log
	isChange bool                // its sender has previewed it on the current settings, and it changes them
	size     int                 // estimated size in bytes
	done     chan proposalResult // buffered, so that the one send never blocks
}

type proposalResult struct {
	res   fsm.Result // result of the first command
	index uint64
	err   error
}

// startLeadership starts the leader's duties for term in the background.
func (r *Replica) startLeadership(ctx context.Context, term uint64) *leadership {
	l := &leadership{
		r:             r,
		term:          term,
		queue:         make(chan *proposal, maxQueue),
		membershipMu:  syncutil.NewMutex(),
		upToDateSince: make(map[string]time.Time),
	}
	l.ctx, l.cancel = context.WithCancel(ctx)
	l.verifier = newVerifier(l.verifyLeader)
	l.wg.Go(l.run)
	return l
}

// stop cancels the leader's duties and waits for their goroutines to exit.
func (l *leadership) stop() {
	l.cancel()
	l.wg.Wait()
}

func (l *leadership) run() {
	// A new leader has all committed entries in its log, but may not have applied them yet. The
	// barrier commits an entry in this term and waits until all earlier entries are applied. Only
	// then may the leader use its state to serve reads or detect no-ops (Raft paper, section 8).
	for l.waitFuture(l.r.raft.Barrier(time.Second)) != nil {
		if syncutil.Sleep(l.ctx, 20*time.Millisecond) != nil {
			return
		}
	}
	now := time.Now()
	l.clock.time, l.clock.read = l.committedState().Time(), now
	l.clock.skipIdleTime(l.clockOffsets(now))
	l.wg.Go(func() { l.verifier.run(l.ctx) })
	l.wg.Go(l.runBatcher)
	if err := l.recordCluster(); err != nil && l.ctx.Err() == nil {
		l.r.log.Error("failed to record the cluster in the Raft log", "error", err)
	}
	l.r.leading.Store(l)
	defer l.r.leading.CompareAndSwap(l, nil)
	l.wg.Go(l.runTicker)
	if l.r.resigned.Load() {
		l.wg.Go(l.passOnLeadership)
	}
	l.manageMembers()
}

// recordCluster commits the first entry of a new cluster. The ID, the settings and the static
// workers share one entry, so that no request observes only some of them.
func (l *leadership) recordCluster() error {
	for told := false; l.committedState().ClusterID() == ""; {
		first := l.r.bootstrapper.formCommand()
		if first.ClusterID == "" {
			return errors.New("this replica never received the cluster ID")
		}
		cmds := append([]fsm.Command{first}, l.r.cfg.Workers...)
		if s := l.committedState(); s.Schema() < fsm.SchemaVersion {
			// A new log starts at the oldest schema version. Newer commands must wait until all
			// replicas support a newer schema.
			if why := whyUnsupported(s, cmds); why != "" {
				if l.raiseSchema(time.Now()); l.committedState().Schema() > s.Schema() {
					continue
				}
				if !told {
					told = true
					l.r.log.Warn("cluster initialization delayed until all replicas support its initial settings", "why", why)
				}
				if err := syncutil.Sleep(l.ctx, 100*time.Millisecond); err != nil {
					return err
				}
				continue
			}
		}
		a := l.awaitResult(l.enqueueProposal(l.ctx, cmds, false))
		if a.err == nil && a.res.Code != fsm.OK {
			return fmt.Errorf("form cluster %s: %s", first.ClusterID, a.res.Mess)
		}
		if a.err == nil || l.ctx.Err() != nil {
			return a.err
		}
		if err := syncutil.Sleep(l.ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// whyUnsupported returns why the first commands of a cluster must wait for a newer schema version,
// or "" if they can be committed now.
func whyUnsupported(s *fsm.State, cmds []fsm.Command) string {
	for i := range cmds {
		if why := s.NotYet(&cmds[i]); why != "" {
			return why
		}
	}
	_, would := fsm.Preview(s, cmds[0])
	return would.Mess
}

// propose enqueues cmd and waits for its result.
func (l *leadership) propose(cmd fsm.Command) error {
	return l.awaitResult(l.enqueueProposal(l.ctx, []fsm.Command{cmd}, false)).err
}

// enqueueProposal queues cmds to be committed in a single entry. The caller must then call
// awaitResult.
func (l *leadership) enqueueProposal(ctx context.Context, cmds []fsm.Command, again bool) *proposal {
	p := &proposal{ctx: ctx, cmds: cmds, routes: routesOf(cmds...), isRetry: again, done: make(chan proposalResult, 1)}
	for i := range cmds {
		p.size += estimateSize(&cmds[i])
	}
	select {
	case l.queue <- p:
	default:
		p.done <- proposalResult{err: errBusy}
	}
	return p
}

// awaitResult waits for the result of p. If the term ends or the context of p is done first, it
// returns ErrLeadershipLost, because the command may still commit.
func (l *leadership) awaitResult(p *proposal) proposalResult {
	select {
	case a := <-p.done:
		return a
	case <-p.ctx.Done():
	case <-l.ctx.Done():
	}
	select {
	case a := <-p.done:
		return a
	default:
		return proposalResult{err: fmt.Errorf("%w while the command was queued", raft.ErrLeadershipLost)}
	}
}

// readIndex returns an index that covers every write acknowledged before the call (ReadIndex;
// section 6.4 of Ongaro's dissertation). Each such write was applied either by this leader or by an
// earlier one, in which case the barrier at the start of this term applied it here. Verifying
// leadership afterwards rules out writes acknowledged by a newer leader.
func (l *leadership) readIndex(ctx context.Context) (uint64, error) {
	index := l.r.fsm.Committed().Index
	done := make(chan error, 1)
	if !l.verifier.enqueue(func(err error) { done <- err }) {
		return 0, errBusy
	}
	select {
	case err := <-done:
		return index, err
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-l.ctx.Done():
		return 0, errNotLeader
	}
}

// waitFuture returns the error of f, or ErrLeadershipLost if the term ends first. hashicorp/raft
// never completes some of the futures that are pending when a term ends.
func (l *leadership) waitFuture(f raft.Future) error {
	done := make(chan error, 1)
	go func() { done <- f.Error() }()
	select {
	case err := <-done:
		return err
	case <-l.ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(10 * time.Millisecond):
		return fmt.Errorf("%w: term %d ended", raft.ErrLeadershipLost, l.term)
	}
}

// runBatcher commits queued proposals until the term ends. There is no batching timer: proposals
// that queue up while one entry is being committed form the next entry.
func (l *leadership) runBatcher() {
	defer l.rejectQueued()
	for {
		first := l.overflow
		l.overflow = nil
		if first == nil {
			select {
			case first = <-l.queue:
			case <-l.ctx.Done():
				return
			}
		}
		if l.ctx.Err() != nil {
			first.done <- proposalResult{err: errNotLeader}
			return
		}
		l.commitBatch(l.filterNoOps(l.checkGuards(l.collectBatch(first))))
	}
}

// rejectQueued fails all queued proposals with errNotLeader. Callers that enqueue later are
// released by the cancellation of l.ctx.
func (l *leadership) rejectQueued() {
	if l.overflow != nil {
		l.overflow.done <- proposalResult{err: errNotLeader}
	}
	for {
		select {
		case p := <-l.queue:
			p.done <- proposalResult{err: errNotLeader}
		default:
			return
		}
	}
}

// collectBatch returns the given proposal and as many queued ones as fit into one entry. It fails
// proposals whose context is done, so that nothing is proposed after its deadline.
func (l *leadership) collectBatch(first *proposal) []*proposal {
	var taken []*proposal
	size := 0
	for p := first; ; {
		switch {
		case errors.Is(p.ctx.Err(), context.Canceled): // the term has ended, or the caller stopped waiting
			p.done <- proposalResult{err: errNotLeader}
		case p.ctx.Err() != nil:
			p.done <- proposalResult{err: ErrExpired}
		case len(taken) > 0 && size+p.size > maxBytes:
			l.overflow = p
			return taken
		default:
			taken = append(taken, p)
			size += p.size
		}
		if len(taken) == maxCommands {
			return taken
		}
		select {
		case p = <-l.queue:
		default:
			return taken
		}
	}
}

// checkGuards rejects the proposals whose guard does not hold (see fsm.State.Guard), and returns the others.
func (l *leadership) checkGuards(taken []*proposal) []*proposal {
	afterChange := false // an earlier proposal of this batch may change the settings
	return slices.DeleteFunc(taken, func(p *proposal) bool {
		if len(p.cmds) == 0 {
			return false
		}
		if c := &p.cmds[0]; c.IsGuarded() {
			now := l.r.fsm.Committed()
			if _, applied := now.State.Rejection(c.ID); !applied && (afterChange || !now.State.Satisfies(c)) {
				p.done <- proposalResult{res: fsm.Result{Code: fsm.Mem, Mess: fsm.GuardFailed}, index: now.Index}
				return true
			}
			p.cmds = slices.Clone(p.cmds) // a retry needs the guard again
			p.cmds[0].Unguard()
			next := p.cmds[0].Settings
			p.isChange = next != nil && len(now.State.Settings().ChangedKeys(next)) > 0
		}
		afterChange = afterChange || slices.ContainsFunc(p.cmds, func(c fsm.Command) bool {
			addsOrDropsWorker := c.Op == fsm.OpConfig || c.Op == fsm.OpDrop
			return c.Settings != nil || (c.Origin == fsm.FromOperator && addsOrDropsWorker)
		})
		return false
	})
}

// filterNoOps returns the proposals that need a log entry. The others are no-ops, which succeed as
// soon as leadership is verified; see docs/decisions/0005-no-op-filter.md.
//
// A command is a no-op only if it does not change the committed state and no earlier command in the
// batch concerns the same worker. A retry is never a no-op, because its first attempt may already
// be in the log.
func (l *leadership) filterNoOps(taken []*proposal) []*proposal {
	var write []*proposal
	var busy pendingRoutes // workers that have a command in this entry
	for _, p := range taken {
		mayBeNoOp := !p.isRetry && !p.isChange && len(p.cmds) == 1 && p.cmds[0].Op != fsm.OpTick
		if mayBeNoOp && !busy.containsAny(p.routes) {
			now := l.r.fsm.Committed()
			if res, idle := fsm.Idle(now.State, p.cmds[0]); idle {
				if !l.verifier.enqueue(func(err error) { p.done <- proposalResult{res: res, index: now.Index, err: err} }) {
					p.done <- proposalResult{err: errBusy}
				}
				continue
			}
		}
		busy.add(p.routes)
		write = append(write, p)
	}
	return write
}

// commitBatch commits ps as one entry and delivers the results once the entry is applied.
func (l *leadership) commitBatch(ps []*proposal) {
	if len(ps) == 0 {
		return
	}
	e := fsm.Entry{Schema: l.committedState().Schema(), Time: l.clock.timeAt(time.Now())}
	for _, p := range ps {
		e.Commands = append(e.Commands, p.cmds...)
	}
	data, err := fsm.EncodeEntry(e)
	if err != nil {
		l.deliverResults(ps, nil, 0, fmt.Errorf("%w: %w", errRefused, err))
		return
	}
	start := time.Now()
	future := l.r.raft.Apply(data, time.Second) // the timeout limits only the enqueueing in Raft
	if planted.UncommittedAck.On() {
		l.deliverResults(ps, make([]fsm.Result, len(e.Commands)), 0, nil)
		return
	}
	if err := l.waitFuture(future); err != nil {
		l.deliverResults(ps, nil, 0, err)
		return
	}
	l.r.metrics.commit.Observe(time.Since(start).Seconds())
	switch res := future.Response().(type) {
	case []fsm.Result:
		l.deliverResults(ps, res, future.Index(), nil)
	case error:
		l.deliverResults(ps, nil, 0, res)
	}
}

func (l *leadership) deliverResults(ps []*proposal, res []fsm.Result, index uint64, err error) {
	at := 0 // position of p's first result in res
	for _, p := range ps {
		a := proposalResult{index: index, err: err}
		if err == nil {
			a.res = res[at]
			at += len(p.cmds)
		}
		p.done <- a
	}
}

// runTicker proposes an entry that carries only the time whenever a deadline in the state has
// passed and no other entry has advanced the clock.
func (l *leadership) runTicker() {
	const minWait, maxWait = 20 * time.Millisecond, 500 * time.Millisecond
	for {
		l.followClocks(time.Now())
		wait := maxWait
		if due := l.committedState().Due(); due > 0 {
			wait = time.Duration(due-l.clock.timeAt(time.Now())) * time.Millisecond
			if wait <= 0 {
				_ = l.propose(l.r.systemCommand(fsm.OpTick))
				wait = 5 * minWait
			}
		}
		if syncutil.Sleep(l.ctx, min(max(wait, minWait), maxWait)) != nil {
			return
		}
	}
}

// committedState returns the committed state. After the barrier it equals the published state.
func (l *leadership) committedState() *fsm.State { return l.r.fsm.Committed().State }

// estimateSize returns the approximate encoded size of c in bytes. It overestimates typical
// commands.
func estimateSize(c *fsm.Command) int {
	n := 256 + len(c.Source) + len(c.Replica) + len(c.Route) + len(c.Reason) + len(c.By) + len(c.Page) + c.PayloadSize()
	for _, a := range c.Aliases {
		n += len(a) + 5
	}
	for _, p := range c.Contexts {
		n += len(p) + 5
	}
	for _, g := range c.Gone {
		n += len(g) + 5
	}
	if c.Config != nil {
		n += 512
	}
	if c.Settings != nil {
		n += 1024 + 128*len(c.Settings.Rules) + c.Settings.Size()
	}
	return n
}
