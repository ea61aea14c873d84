package raftnode

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/planted"
)

// Applied is a state and the log entry that made it.
type Applied struct {
	Index uint64 // of the last command; raft's own entries change no state and do not count
	Term  uint64
	At    time.Time // when this replica applied or restored it
	State *fsm.State
}

// machineConfig says who follows a machine. All callbacks are optional. They are called one at a
// time and in the order of the log. They must not call raft, nor methods of the machine that
// wait. Meanwhile State already returns the state that they get, or a newer one.
type machineConfig struct {
	Boot Applied // the boot state; zero: none

	// OnApply gets each entry that made a new published state out of the one before, and its
	// results. It is called before anyone who waits for the entry's index goes on.
	OnApply func(Applied, fsm.Entry, []fsm.Result)

	// OnReset gets a state that replaces the published one as a whole.
	OnReset func(Applied)

	// OnCommit gets each entry that changed raft's own state, from the first one on, with the
	// states before and after it. OnRestore gets a state that came in a snapshot.
	OnCommit  func(was, now Applied, e fsm.Entry, results []fsm.Result)
	OnRestore func(Applied)

	// Fatal is called once, for an entry or a snapshot that this program cannot apply. Nothing
	// is applied after it, and the replica must stop.
	Fatal func(error)
}

// hashesKept is for how many indexes back replicas can compare the hashes of their states.
const hashesKept = 4096

// machine is the raft.FSM. It has two states: raft's own, made of committed entries, and the
// published one, by which the replica routes. The published state is the boot state until raft's
// own has caught up with it.
//
//	boot state  ─────────────●  index of its last command
//	raft's      ──────────────●──►  published from here on
//
// If the log is cut below the boot state's index, some of the boot state's commands have never
// committed. Raft's state then takes over as soon as it has all the others. So the published
// state never loses a command that both states have.
type machine struct {
	c         machineConfig
	published atomic.Pointer[Applied]
	committed atomic.Pointer[Applied] // raft's own
	restores  atomic.Uint64
	saved     atomic.Uint64 // index of the last command in the newest snapshot

	order  sync.Mutex // held from the first to the last step of a change, callbacks included
	boot   bool       // the boot state is published
	until  uint64     // index of the command that raft's state must reach to replace the boot state
	broken error      // why nothing is applied any more

	mu     sync.Mutex // guards what follows, briefly
	hashes [hashesKept]struct {
		index uint64
		hash  fsm.Hash
	}
	done    uint64 // the last index whose callbacks have been called
	waiters []waiter
	failure error // broken, for those who wait
}

type waiter struct {
	index uint64
	done  chan struct{}
}

func newMachine(c machineConfig) *machine {
	m := &machine{c: c}
	nothing := &Applied{At: time.Now(), State: fsm.New()}
	m.committed.Store(nothing)
	m.published.Store(nothing)
	if c.Boot.Index != 0 {
		m.published.Store(&c.Boot)
		m.boot, m.until = true, c.Boot.Index
	}
	return m
}

// State returns the published state, by which the replica routes.
func (m *machine) State() Applied { return *m.published.Load() }

// Committed returns raft's own state. It is older than State's until it has caught up with the
// boot state.
func (m *machine) Committed() Applied { return *m.committed.Load() }

// Restores counts the snapshots that were restored, including the one at the start.
func (m *machine) Restores() uint64 { return m.restores.Load() }

// HashAt returns the hash of the state after the command at index, if that is one of the last
// 4,096 indexes and was applied here.
func (m *machine) HashAt(index uint64) (fsm.Hash, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.hashes[index%hashesKept]
	return h.hash, index != 0 && h.index == index
}

// Hashes returns every hash that HashAt knows, by index.
func (m *machine) Hashes() map[uint64]fsm.Hash {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := make(map[uint64]fsm.Hash)
	for _, h := range m.hashes {
		if h.index != 0 {
			all[h.index] = h.hash
		}
	}
	return all
}

// WaitIndex returns when raft's own state has reached index, which is that of a command, by the
// entry itself or by a snapshot, and the callbacks have been called. Otherwise it returns ctx's
// error, or why this machine has stopped.
func (m *machine) WaitIndex(ctx context.Context, index uint64) error {
	m.mu.Lock()
	if m.failure != nil || m.done >= index {
		defer m.mu.Unlock()
		return m.failure
	}
	w := waiter{index, make(chan struct{})}
	m.waiters = append(m.waiters, w)
	m.mu.Unlock()

	select {
	case <-w.done:
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.done >= index {
			return nil
		}
		return m.failure
	case <-ctx.Done():
		m.forget(w)
		return fmt.Errorf("wait for index %d: %w", index, ctx.Err())
	}
}

func (m *machine) forget(w waiter) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.waiters = slices.DeleteFunc(m.waiters, func(o waiter) bool { return o == w })
}

// Apply implements raft.FSM. It returns []fsm.Result, or an error if this program cannot apply the
// entry.
func (m *machine) Apply(l *raft.Log) any {
	m.order.Lock()
	defer m.order.Unlock()
	if m.broken != nil {
		return m.broken
	}
	e, err := decodeLog(l)
	if err != nil {
		m.stop(err)
		return err
	}
	was := m.Committed()
	now, results, err := was.after(l.Index, l.Term, e)
	if err != nil {
		m.stop(err)
		return err
	}
	m.committed.Store(&now)
	if m.c.OnCommit != nil {
		m.c.OnCommit(was, now, e, results)
	}
	if m.boot {
		m.takeOver()
	} else {
		m.published.Store(&now)
		if m.c.OnApply != nil {
			m.c.OnApply(now, e, results)
		}
	}
	m.reached(now)
	return results
}

func decodeLog(l *raft.Log) (fsm.Entry, error) {
	e, err := fsm.DecodeEntry(l.Data)
	if err != nil {
		return e, fmt.Errorf("read entry %d of term %d: %w", l.Index, l.Term, err)
	}
	return e, nil
}

// after returns the state after the command at index.
func (a Applied) after(index, term uint64, e fsm.Entry) (Applied, []fsm.Result, error) {
	state, results, err := fsm.Apply(a.State, planted.Entry(e))
	if err != nil {
		return a, nil, fmt.Errorf("apply entry %d of term %d: %w", index, term, err)
	}
	return Applied{Index: index, Term: term, At: time.Now(), State: state}, results, nil
}

// Restore implements raft.FSM. The state does not change before the whole snapshot was read.
func (m *machine) Restore(r io.ReadCloser) error {
	defer r.Close()
	m.order.Lock()
	defer m.order.Unlock()
	if m.broken != nil {
		return m.broken
	}
	now, err := readSnapshot(r)
	if err != nil {
		if errors.Is(err, fsm.ErrSchema) {
			m.stop(err)
		}
		return err
	}
	m.restores.Add(1)
	m.saved.Store(now.Index)
	m.committed.Store(&now)
	if m.c.OnRestore != nil {
		m.c.OnRestore(now)
	}
	if m.boot {
		m.takeOver()
	} else {
		m.publish(now)
	}
	m.reached(now)
	return nil
}

// cut is called when the log has lost its entries from index from on. command is the index of the
// last command that is left in the log.
func (m *machine) cut(from, command uint64) {
	m.order.Lock()
	defer m.order.Unlock()
	if m.boot && from <= m.until {
		m.until = command
		m.takeOver()
	}
}

// takeOver publishes raft's state in place of the boot state, if it has reached the index until.
func (m *machine) takeOver() {
	now := *m.committed.Load()
	if now.Index < m.until {
		return
	}
	m.boot = false
	if boot := m.published.Load(); boot.Index == now.Index && boot.State.Hash() == now.State.Hash() {
		m.published.Store(&now)
		return
	}
	m.publish(now)
}

func (m *machine) publish(a Applied) {
	m.published.Store(&a)
	if m.c.OnReset != nil {
		m.c.OnReset(a)
	}
}

// reached notes a's hash and ends the waits for its index.
func (m *machine) reached(a Applied) {
	hash := a.State.Hash()
	m.mu.Lock()
	defer m.mu.Unlock()
	slot := &m.hashes[a.Index%hashesKept]
	slot.index, slot.hash = a.Index, hash
	m.done = a.Index
	m.waiters = slices.DeleteFunc(m.waiters, func(w waiter) bool {
		if w.index > a.Index {
			return false
		}
		close(w.done)
		return true
	})
}

// stop is for an entry that this program cannot apply. Without that entry this replica's state
// would differ from that of the others.
func (m *machine) stop(err error) {
	m.broken = err
	m.mu.Lock()
	m.failure = err
	for _, w := range m.waiters {
		close(w.done)
	}
	m.waiters = nil
	m.mu.Unlock()
	if m.c.Fatal != nil {
		m.c.Fatal(err)
	}
}

// Snapshot implements raft.FSM. The state is immutable, so this takes no time. After a snapshot
// from the leader the log is empty, and raft asks again and again for one of its own: it is then
// told that there is nothing new to save.
func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	m.order.Lock()
	defer m.order.Unlock()
	if m.broken != nil {
		return nil, m.broken
	}
	now := *m.committed.Load()
	if now.Index == m.saved.Load() {
		return nil, raft.ErrNothingNewToSnapshot
	}
	return savedSnapshot{machineSnapshot{now}, m}, nil
}

// StoreConfiguration implements raft.ConfigurationStore. Without this method raft takes no snapshot
// while the newest entry is a change of the membership.
func (*machine) StoreConfiguration(uint64, raft.Configuration) {}
