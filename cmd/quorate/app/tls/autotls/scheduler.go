package autotls

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/tls/dns01"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
)

const (
	pauseAfterLogError = 5 * time.Second // replaces the backoff if that cannot be stored
	maxConcurrentTasks = 4               // not counting the slow ones and that of the account
)

// A scheduler runs the tasks of one term as leader, at most one per record. No task waits for
// another, except that orders need a registered account, and that a wildcard and its apex publish their TXT
// values together.
type scheduler struct {
	*Manager
	running  map[string]*runningTask // by host
	wake     chan struct{}           // signals that a task has succeeded
	finished sync.WaitGroup

	lastStarted map[string]time.Time    // by host, when its last task started
	published   map[string]dns01.Record // by host, its TXT record, which the state forgets when the host is removed
}

type runningTask struct {
	*task
	started time.Time
	cancel  context.CancelFunc
	done    chan struct{}
}

// lead starts the tasks as they become due, until ctx is canceled. It then waits for them.
func (m *Manager) lead(ctx context.Context) error {
	s := &scheduler{
		Manager:     m,
		running:     map[string]*runningTask{},
		wake:        make(chan struct{}, 1),
		lastStarted: map[string]time.Time{},
		published:   map[string]dns01.Record{},
	}
	defer s.finished.Wait()
	for ctx.Err() == nil {
		m.cfg.Store.forgetRemovedHosts()
		m.pauseAfter(ctx, s.startDueTasks(ctx))
		select {
		case <-ctx.Done():
		case <-s.wake:
		case <-time.After(m.timing.check):
		}
	}
	return nil
}

// pauseAfter reports a failure to read or write the Raft log. The CA's failures are in the records.
func (m *Manager) pauseAfter(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil && !errors.Is(err, errOutdated) {
		m.cfg.Log.Warn("ACME progress not stored", "error", err)
		syncutil.Sleep(ctx, pauseAfterLogError)
	}
}

func (s *scheduler) startDueTasks(ctx context.Context) error {
	state := s.cfg.Store.state()
	s.pruneTasks(state)
	s.deleteTXTOfRemovedHosts(ctx, state)
	if len(state.Settings().ACME.Hosts) == 0 && len(state.ACMERecords()) == 0 {
		return nil
	}
	if r := s.newRound(state, s.cfg.Peers(ctx, false)); !r.hasKeysToReencrypt() && len(s.startableTasks(r)) == 0 {
		return nil
	}
	peers := s.cfg.Peers(ctx, true)
	state, err := s.cfg.Read(ctx)
	if err != nil {
		return err
	}
	r := s.newRound(state, peers)
	if r.hasKeysToReencrypt() {
		for _, t := range s.running { // they would still encrypt with the old secret
			t.cancel()
		}
		s.finished.Wait()
		return r.reencrypt(ctx) // the next round resumes the tasks with the rewritten records
	}
	for _, t := range s.startableTasks(r) {
		s.start(ctx, t)
	}
	return nil
}

// pruneTasks forgets the finished tasks, and cancels those that can no longer store their result.
func (s *scheduler) pruneTasks(state *fsm.State) {
	for host, t := range s.running {
		select {
		case <-t.done:
			delete(s.running, host)
			s.rememberTXT(t.record)
		default:
			if t.isOutdated(host, state) {
				t.cancel()
			}
		}
	}
}

// isOutdated reports whether an operator or another task has changed what the task is based on.
func (t *runningTask) isOutdated(host string, state *fsm.State) bool {
	then, now := t.settings, state.Settings().ACME
	removed := host != "" && !slices.Contains(now.Hosts, host)
	then.Hosts, now.Hosts = nil, nil
	return removed || !reflect.DeepEqual(then, now) || int64(state.ACMERecord(host).Revision) > t.lastRevision.Load()
}

// startableTasks returns the due tasks for which there is room. The limit spreads the load on the CA.
// A slow task no longer counts against it, because it only waits for the CA.
func (s *scheduler) startableTasks(r *round) (tasks []*task) {
	room := maxConcurrentTasks
	for host, t := range s.running {
		if host != "" && time.Since(t.started) < s.timing.slowTask {
			room--
		}
	}
	if account := r.state.ACMERecord(""); s.running[""] == nil && isDue(account.RetryAt) && r.needsAccountUpdate() {
		tasks = append(tasks, r.newTask(account, (*task).updateAccount))
	}
	for _, record := range r.dueHosts() {
		sibling := slices.IndexFunc(tasks, func(t *task) bool { return t.record.Host == siblingOf(record.Host) })
		if (room <= 0 && sibling < 0) || s.running[record.Host] != nil {
			continue
		}
		step := (*task).checkRenewalInfo
		if r.needsOrder(record) {
			step = (*task).obtain
		}
		t := r.newTask(record, step)
		if sibling >= 0 {
			t.sibling = tasks[sibling]
			t.sibling.sibling = t
		}
		tasks = append(tasks, t)
		room--
	}
	return append(tasks, s.cleanUpTasks(r, tasks)...)
}

func (s *scheduler) start(ctx context.Context, t *task) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	s.running[t.record.Host] = &runningTask{t, time.Now(), cancel, done}
	s.lastStarted[t.record.Host] = time.Now()
	s.finished.Go(func() {
		defer cancel()
		err := t.run(ctx)
		s.pauseAfter(ctx, err)
		if close(done); err == nil {
			select {
			case s.wake <- struct{}{}:
			default:
			}
		}
	})
}
