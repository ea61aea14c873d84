package raftnode

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/planted"
	"github.com/quorate/quorate/internal/base/syncutil"
)

// Bounds of one entry. Fewer and larger entries gain more speed than any option of raft. Raft
// suggests 512 KiB at most.
const (
	maxCommands = 256
	maxBytes    = 256 << 10
	maxQueue    = 4096 // commands that wait
)

// leadership is this replica's duties as the leader, for one term.
//
//	propose ─► queue ─► batch ─► changes something ─► entry ─► raft ─► applied ─► answer
//	                       └───► changes nothing ───► verified that it leads ───► answer
type leadership struct {
	r    *Replica
	term uint64
	ctx  context.Context // ends with the term
	end  context.CancelFunc
	wg   sync.WaitGroup

	queue    chan *proposal
	verifier *verifier

	clock leaderClock // begins before anything else

	changing      syncutil.Mutex       // held where the membership is changed
	upToDateSince map[string]time.Time // since when a member has been up to date; guarded by changing

	// Only manageMembers:
	unreachableSince map[fsm.JVMRoute]time.Time // since when no replica reaches a worker
	expiryChecked    time.Time                  // when expire last looked

	// Only the batching goroutine:
	held *proposal // taken from the queue, but did not fit into the last entry
}

// proposal is one or more commands that wait for their answer.
type proposal struct {
	ctx    context.Context
	cmds   []fsm.Command // one, or several of ProposeAll
	routes []string
	again  bool        // an earlier attempt may be in the log
	size   int         // bytes, about
	done   chan answer // takes one without blocking
}

// answer is what became of a proposal.
type answer struct {
	res   fsm.Result // of the first command
	index uint64
	err   error
}

// lead begins the leader's duties for a term. It returns at once.
func (r *Replica) lead(ctx context.Context, term uint64) *leadership {
	l := &leadership{
		r:             r,
		term:          term,
		queue:         make(chan *proposal, maxQueue),
		changing:      syncutil.NewMutex(),
		upToDateSince: make(map[string]time.Time),
	}
	l.ctx, l.end = context.WithCancel(ctx)
	l.verifier = newVerifier(l.verifyLeader, r.pauses, r.timing.lease)
	l.wg.Go(l.run)
	return l
}

// stop ends the duties and waits for everything that they started.
func (l *leadership) stop() {
	l.end()
	l.wg.Wait()
}

func (l *leadership) run() {
	// Everything from earlier terms must be applied before this replica decides by its own
	// state whether a command changes anything.
	for l.wait(l.r.raft.Barrier(time.Second)) != nil {
		if syncutil.Sleep(l.ctx, 20*time.Millisecond) != nil {
			return
		}
	}
	now := time.Now()
	l.clock.time, l.clock.read = l.state().Time(), now
	l.clock.begin(l.clocks(now))
	l.wg.Go(func() { l.verifier.run(l.ctx) })
	l.wg.Go(l.batch)
	if err := l.form(); err != nil && l.ctx.Err() == nil {
		l.r.log.Error("failed to record the cluster in the Raft log", "error", err)
	}
	l.r.leading.Store(l)
	defer l.r.leading.CompareAndSwap(l, nil)
	l.wg.Go(l.ticks)
	if l.r.resigned.Load() {
		l.wg.Go(func() { _ = l.r.transfer(l.ctx, "") }) // elected while it stops
	}
	l.manageMembers()
}

// form has the first entry of a new cluster committed, with its id, settings and fixed workers. So no request finds a
// part of them.
func (l *leadership) form() error {
	for told := false; l.state().ClusterID() == ""; {
		first := l.r.formation.command()
		if first.ClusterID == "" {
			return errors.New("this replica never received the cluster ID")
		}
		cmds := append([]fsm.Command{first}, l.r.c.Workers...)
		if s := l.state(); s.Schema() < fsm.SchemaVersion {
			// A log begins with its first version. It takes newer commands when all replicas know a newer one.
			if why := notYet(s, cmds); why != "" {
				if l.raiseSchema(time.Now()); l.state().Schema() > s.Schema() {
					continue
				}
				if !told {
					told = true
					l.r.log.Warn("cluster not recorded yet: waiting for the other replicas before applying its settings", "why", why)
				}
				if err := syncutil.Sleep(l.ctx, 100*time.Millisecond); err != nil {
					return err
				}
				continue
			}
		}
		a := l.await(l.submit(l.ctx, cmds, false))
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

// notYet says why the first commands of a cluster must wait for a newer schema version, "" if they need not.
func notYet(s *fsm.State, cmds []fsm.Command) string {
	for i := range cmds {
		if why := s.NotYet(&cmds[i]); why != "" {
			return why
		}
	}
	_, would := fsm.Preview(s, cmds[0])
	return would.Mess
}

// propose queues cmd and waits for its answer.
func (l *leadership) propose(ctx context.Context, cmd fsm.Command, again bool) (fsm.Result, uint64, error) {
	a := l.await(l.submit(ctx, []fsm.Command{cmd}, again))
	return a.res, a.index, a.err
}

// submit queues cmds, which go into one entry. The caller must then call await.
func (l *leadership) submit(ctx context.Context, cmds []fsm.Command, again bool) *proposal {
	p := &proposal{ctx: ctx, cmds: cmds, routes: routesOf(cmds...), again: again, done: make(chan answer, 1)}
	for i := range cmds {
		p.size += sizeOf(&cmds[i])
	}
	select {
	case l.queue <- p:
	default:
		p.done <- answer{err: errBusy}
	}
	return p
}

// await returns p's answer.
func (l *leadership) await(p *proposal) answer {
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
		return answer{err: fmt.Errorf("%w while the command waited", raft.ErrLeadershipLost)}
	}
}

// readIndex returns an index that holds everything that was acknowledged before the call. Either
// this replica applied it as the leader, or an earlier leader did, and the Barrier at the start of
// this term has brought it here.
func (l *leadership) readIndex(ctx context.Context) (uint64, error) {
	index := l.r.machine.Committed().Index
	done := make(chan error, 1)
	if !l.verifier.add(func(err error) { done <- err }) {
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

// verifyLeader asks raft whether this replica still leads. While leadership is being handed over
// the answer proves nothing, because the next leader does not wait for the end of this one's
// lease.
func (l *leadership) verifyLeader(context.Context) error {
	err := l.wait(l.r.raft.VerifyLeader())
	if err == nil && l.r.transfers.Load() > 0 {
		return errTransfer
	}
	return err
}

// wait returns f's error, or ErrLeadershipLost if the term ends first: at the end of a term
// raft leaves some futures without an answer.
func (l *leadership) wait(f raft.Future) error {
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

// batch makes entries of what has queued, until the term ends. There is no timer: what queues until an
// entry is applied makes the next one.
func (l *leadership) batch() {
	defer l.refuse()
	for {
		first := l.held
		l.held = nil
		if first == nil {
			select {
			case first = <-l.queue:
			case <-l.ctx.Done():
				return
			}
		}
		if l.ctx.Err() != nil {
			first.done <- answer{err: errNotLeader}
			return
		}
		l.commit(l.judge(l.take(first)))
	}
}

// refuse answers what is left in the queue. The end of l.ctx answers what is put there later.
func (l *leadership) refuse() {
	if l.held != nil {
		l.held.done <- answer{err: errNotLeader}
	}
	for {
		select {
		case p := <-l.queue:
			p.done <- answer{err: errNotLeader}
		default:
			return
		}
	}
}

// take returns first and what has queued behind it, as much as one entry may hold. It drops
// commands that have passed their deadline: nothing is proposed late.
func (l *leadership) take(first *proposal) []*proposal {
	var taken []*proposal
	size := 0
	for p := first; ; {
		switch {
		case errors.Is(p.ctx.Err(), context.Canceled): // the term is over, or nobody waits any more
			p.done <- answer{err: errNotLeader}
		case p.ctx.Err() != nil:
			p.done <- answer{err: ErrExpired}
		case len(taken) > 0 && size+p.size > maxBytes:
			l.held = p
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

// judge returns the proposals that need an entry. The others change nothing, and the entry has no
// earlier command for the same worker: they are answered as soon as it is verified that this
// replica leads.
func (l *leadership) judge(taken []*proposal) []*proposal {
	var write []*proposal
	var busy busyRoutes // workers with a command in the entry
	for _, p := range taken {
		if !p.again && len(p.cmds) == 1 && p.cmds[0].Op != fsm.OpTick && !busy.any(p.routes) {
			now := l.r.machine.Committed()
			if res, idle := fsm.Idle(now.State, p.cmds[0]); idle {
				if !l.verifier.add(func(err error) { p.done <- answer{res: res, index: now.Index, err: err} }) {
					p.done <- answer{err: errBusy}
				}
				continue
			}
		}
		busy.add(p.routes)
		write = append(write, p)
	}
	return write
}

// commit makes one entry of ps, and answers them when it has been applied.
func (l *leadership) commit(ps []*proposal) {
	if len(ps) == 0 {
		return
	}
	e := fsm.Entry{Schema: l.state().Schema(), Time: l.clock.at(time.Now())}
	for _, p := range ps {
		e.Commands = append(e.Commands, p.cmds...)
	}
	data, err := fsm.EncodeEntry(e)
	if err != nil {
		l.answer(ps, nil, 0, fmt.Errorf("%w: %w", errRefused, err))
		return
	}
	start := time.Now()
	future := l.r.raft.Apply(data, time.Second) // bounds only the hand-over to raft
	if planted.UncommittedAck.On() {
		l.answer(ps, make([]fsm.Result, len(e.Commands)), 0, nil)
		return
	}
	if err := l.wait(future); err != nil {
		l.answer(ps, nil, 0, err)
		return
	}
	l.r.metrics.commit.Observe(time.Since(start).Seconds())
	switch res := future.Response().(type) {
	case []fsm.Result:
		l.answer(ps, res, future.Index(), nil)
	case error:
		l.answer(ps, nil, 0, res)
	}
}

func (l *leadership) answer(ps []*proposal, res []fsm.Result, index uint64, err error) {
	at := 0 // of p's result
	for _, p := range ps {
		a := answer{index: index, err: err}
		if err == nil {
			a.res = res[at]
			at += len(p.cmds)
		}
		p.done <- a
	}
}

// ticks proposes an entry that only says the time, when something is due and no other entry
// comes.
func (l *leadership) ticks() {
	const least, most = 20 * time.Millisecond, 500 * time.Millisecond
	for {
		l.followClocks(time.Now())
		wait := most
		if due := l.state().Due(); due > 0 {
			wait = time.Duration(due-l.clock.at(time.Now())) * time.Millisecond
			if wait <= 0 {
				_, _, _ = l.propose(l.ctx, l.r.systemCommand(fsm.OpTick), false)
				wait = 5 * least
			}
		}
		if syncutil.Sleep(l.ctx, min(max(wait, least), most)) != nil {
			return
		}
	}
}

// state returns the state that all committed entries have made. It is raft's own and not the
// one that routes, but after the Barrier they are the same.
func (l *leadership) state() *fsm.State { return l.r.machine.Committed().State }

// sizeOf estimates a command's bytes in an entry. For ordinary commands it is more than enough.
func sizeOf(c *fsm.Command) int {
	n := 256 + len(c.Source) + len(c.Replica) + len(c.Route) + len(c.Reason) + len(c.By) + len(c.Page)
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
