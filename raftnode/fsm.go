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
	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/raftnode/internal/logstore"
)

// Applied is a state together with the position of the log entry that produced it.
type Applied struct {
	Index uint64 // index of the last command; Raft's internal entries are not counted
	Term  uint64
	At    time.Time // when this replica applied or restored it
	State *fsm.State
}

// fsmConfig holds the initial state and the callbacks of a raftFSM. All callbacks are optional.
// They are serialized and follow log order, and must not call Raft or a blocking method of the
// raftFSM. During OnApply and OnReset, State already returns the new state or a later one.
type fsmConfig struct {
	Boot Applied // the boot state, or the zero value if there is none

	// OnApply is called with each entry that advances the published state, and with its results. It
	// runs before WaitIndex returns for that entry.
	OnApply func(Applied, fsm.Entry, []fsm.Result)

	// OnReset is called when the published state is replaced as a whole.
	OnReset func(Applied)

	// OnCommit is called for every entry that Raft applies, even while the boot state is published,
	// with the states before and after it. OnRestore is called with the state from a snapshot.
	OnCommit  func(was, now Applied, e fsm.Entry, results []fsm.Result)
	OnRestore func(Applied)

	// Fatal is called once if this binary cannot apply an entry or a snapshot. Nothing is applied
	// afterwards, and the replica must stop.
	Fatal func(error)

	// BeforeCommit is called for each entry before Committed can return its result.
	BeforeCommit func(fsm.Entry)
}

// hashHistorySize is the number of recent indexes for which replicas can compare state hashes.
const hashHistorySize = 4096

// raftFSM implements raft.FSM. It maintains two states. The committed state is built from the
// entries that Raft applies. The published state is the one used for routing: after a restart it is
// the boot state, until the committed state catches up with it.
//
//	boot state  ─────────────●  index of its last command
//	committed   ──────────────●──►  published from here on
//
// Invariant: the published state never loses a committed command. Publishing the committed state
// earlier would move routing back in time while Raft replays the log.
//
// If a leader truncates the log below the boot state's index, some commands in the boot state were
// never committed. The committed state then takes over as soon as it contains all the commands that
// survived the truncation.
type raftFSM struct {
	cfg       fsmConfig
	published atomic.Pointer[Applied]
	committed atomic.Pointer[Applied] // the state built from committed entries
	restores  atomic.Uint64
	saved     atomic.Uint64 // index of the last command in the newest snapshot
	excess    atomic.Int64  // logstore.Excess of the entries applied since limitLogSize last compacted the log

	applyMu       sync.Mutex // serializes state changes, including their callbacks
	servingBoot   bool       // whether the boot state is still published
	takeOverIndex uint64     // index at which the committed state replaces the boot state
	broken        error      // the error that halted the state machine

	mu     sync.Mutex // guards the fields below; held only briefly
	hashes [hashHistorySize]struct {
		index uint64
		hash  fsm.Hash
	}
	done    uint64 // last index whose callbacks have returned
	waiters []waiter
	failure error // copy of m.broken that WaitIndex can read without applyMu
}

type waiter struct {
	index uint64
	done  chan struct{}
}

func newRaftFSM(c fsmConfig) *raftFSM {
	m := &raftFSM{cfg: c}
	nothing := &Applied{At: time.Now(), State: fsm.New()}
	m.committed.Store(nothing)
	m.published.Store(nothing)
	if c.Boot.Index != 0 {
		m.published.Store(&c.Boot)
		m.servingBoot, m.takeOverIndex = true, c.Boot.Index
	}
	return m
}

// State returns the published state, which is used for routing.
func (m *raftFSM) State() Applied { return *m.published.Load() }

// Committed returns the committed state. It is older than the published state until it has caught
// up with the boot state.
func (m *raftFSM) Committed() Applied { return *m.committed.Load() }

// Restores returns the number of snapshots restored, including the one at startup.
func (m *raftFSM) Restores() uint64 { return m.restores.Load() }

// HashAt returns the state hash after the command at index, provided that the index was applied
// here and is among the last hashHistorySize indexes.
func (m *raftFSM) HashAt(index uint64) (fsm.Hash, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.hashes[index%hashHistorySize]
	return h.hash, index != 0 && h.index == index
}

// Hashes returns every hash that HashAt knows, by index.
func (m *raftFSM) Hashes() map[uint64]fsm.Hash {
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

// WaitIndex blocks until the committed state has reached index, through the entry itself or a
// snapshot, and the callbacks have returned. index must be that of a command. WaitIndex returns an
// error if ctx is done or the state machine has halted.
func (m *raftFSM) WaitIndex(ctx context.Context, index uint64) error {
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
		m.removeWaiter(w)
		return fmt.Errorf("wait for index %d: %w", index, ctx.Err())
	}
}

func (m *raftFSM) removeWaiter(w waiter) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.waiters = slices.DeleteFunc(m.waiters, func(o waiter) bool { return o == w })
}

// Apply implements raft.FSM. It returns a []fsm.Result, or an error if this binary cannot apply the
// entry.
func (m *raftFSM) Apply(l *raft.Log) any {
	m.applyMu.Lock()
	defer m.applyMu.Unlock()
	if m.broken != nil {
		return m.broken
	}
	e, err := decodeLog(l)
	if err != nil {
		m.halt(err)
		return err
	}
	was := m.Committed()
	now, results, err := was.applyEntry(l.Index, l.Term, e)
	if err != nil {
		m.halt(err)
		return err
	}
	if m.cfg.BeforeCommit != nil {
		m.cfg.BeforeCommit(e)
	}
	m.commit(&now)
	m.excess.Add(logstore.Excess(l))
	if m.cfg.OnCommit != nil {
		m.cfg.OnCommit(was, now, e, results)
	}
	if m.servingBoot {
		m.takeOver()
	} else {
		m.published.Store(&now)
		if m.cfg.OnApply != nil {
			m.cfg.OnApply(now, e, results)
		}
	}
	m.markApplied(now.Index)
	return results
}

func decodeLog(l *raft.Log) (fsm.Entry, error) {
	e, err := fsm.DecodeEntry(l.Data)
	if err != nil {
		return e, fmt.Errorf("read entry %d of term %d: %w", l.Index, l.Term, err)
	}
	return e, nil
}

// applyEntry applies e, the entry at the given index and term, to a.State and returns the resulting
// state.
func (a Applied) applyEntry(index, term uint64, e fsm.Entry) (Applied, []fsm.Result, error) {
	state, results, err := fsm.Apply(a.State, planted.Entry(e))
	if err != nil {
		return a, nil, fmt.Errorf("apply entry %d of term %d: %w", index, term, err)
	}
	return Applied{Index: index, Term: term, At: time.Now(), State: state}, results, nil
}

// Restore implements raft.FSM. The state is unchanged unless the whole snapshot could be read.
func (m *raftFSM) Restore(r io.ReadCloser) error {
	defer r.Close()
	m.applyMu.Lock()
	defer m.applyMu.Unlock()
	if m.broken != nil {
		return m.broken
	}
	now, err := readSnapshot(r)
	if err != nil {
		if errors.Is(err, fsm.ErrSchema) {
			m.halt(err)
		}
		return err
	}
	m.restores.Add(1)
	m.saved.Store(now.Index)
	m.commit(&now)
	if m.cfg.OnRestore != nil {
		m.cfg.OnRestore(now)
	}
	if m.servingBoot {
		m.takeOver()
	} else {
		m.publishReset(now)
	}
	m.markApplied(now.Index)
	return nil
}

// onTruncate is called after the end of the log has been deleted. The arguments are the index of
// the first deleted entry and the index of the last remaining command.
func (m *raftFSM) onTruncate(from, command uint64) {
	m.applyMu.Lock()
	defer m.applyMu.Unlock()
	if m.servingBoot && from <= m.takeOverIndex {
		m.takeOverIndex = command
		m.takeOver()
	}
}

// takeOver replaces the boot state with the committed state once the committed state has reached
// takeOverIndex. If the two states are equal, OnReset is not called.
func (m *raftFSM) takeOver() {
	now := *m.committed.Load()
	if now.Index < m.takeOverIndex {
		return
	}
	m.servingBoot = false
	if boot := m.published.Load(); boot.Index == now.Index && boot.State.Hash() == now.State.Hash() {
		m.published.Store(&now)
		return
	}
	m.publishReset(now)
}

func (m *raftFSM) publishReset(a Applied) {
	m.published.Store(&a)
	if m.cfg.OnReset != nil {
		m.cfg.OnReset(a)
	}
}

// commit replaces the committed state. It records the hash first, so that HashAt knows the index of
// every state that Committed has returned.
func (m *raftFSM) commit(a *Applied) {
	hash := a.State.Hash()
	m.mu.Lock()
	slot := &m.hashes[a.Index%hashHistorySize]
	slot.index, slot.hash = a.Index, hash
	m.mu.Unlock()
	m.committed.Store(a)
}

// markApplied wakes the goroutines that wait for index or an earlier one.
func (m *raftFSM) markApplied(index uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.done = index
	m.waiters = slices.DeleteFunc(m.waiters, func(w waiter) bool {
		if w.index > index {
			return false
		}
		close(w.done)
		return true
	})
}

// halt permanently stops applying entries. Skipping an entry that this binary cannot apply would
// make the state diverge from the other replicas.
func (m *raftFSM) halt(err error) {
	m.broken = err
	m.mu.Lock()
	m.failure = err
	for _, w := range m.waiters {
		close(w.done)
	}
	m.waiters = nil
	m.mu.Unlock()
	if m.cfg.Fatal != nil {
		m.cfg.Fatal(err)
	}
}

// Snapshot implements raft.FSM. The state is immutable, so nothing is copied.
//
// After a snapshot from the leader has been installed, the log is empty and hashicorp/raft keeps
// requesting a local snapshot. Snapshot returns ErrNothingNewToSnapshot in that case, instead of
// writing the same state repeatedly.
func (m *raftFSM) Snapshot() (raft.FSMSnapshot, error) {
	m.applyMu.Lock()
	defer m.applyMu.Unlock()
	if m.broken != nil {
		return nil, m.broken
	}
	now := *m.committed.Load()
	if now.Index == m.saved.Load() {
		return nil, raft.ErrNothingNewToSnapshot
	}
	return savedSnapshot{fsmSnapshot{now}, m}, nil
}

// StoreConfiguration implements raft.ConfigurationStore. It stores nothing, but without it
// hashicorp/raft does not pass configuration entries to the FSM goroutine, and cannot take a
// snapshot while the newest entry is a membership change.
func (*raftFSM) StoreConfiguration(uint64, raft.Configuration) {}
