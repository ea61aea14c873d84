package raftnode

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/raftnode/internal/logstore"
)

// startOver says what to do if the data directory is of no use any more.
func (c *Config) startOver() string {
	empty := fmt.Sprintf("run `%s` and restart the replica", textfmt.Command("mv").Operands(c.Dir, filepath.Clean(c.Dir)+"-damaged"))
	switch {
	case c.Listen == "":
		return empty + ". Workers re-register automatically, but you must reapply shared settings and holds"
	case len(c.Join) == 0:
		// It would form a cluster of its own.
		return empty + ". If there are other replicas, set cluster.join first so that it joins as a new replica, then remove its old entry (quorate replicas remove)"
	}
	return empty + ". It joins as a new replica; then remove its old entry (quorate replicas remove)"
}

// unusable adds what to do to an error that was met at the start. It adds nothing if another process uses the
// directory, or if a newer program wrote the log.
func (c *Config) unusable(err error) error {
	errno, isErrno := errors.AsType[syscall.Errno](err)
	switch {
	case errors.Is(err, logstore.ErrInUse), errors.Is(err, fsm.ErrSchema):
		return err
	case isErrno && errno != syscall.ENOENT: // not about the content of the directory
		if cure := cureOf(errno); cure != "" {
			return fmt.Errorf("%w: %s", err, cure)
		}
		return err
	case errors.Is(err, ErrLostIdentity):
		return fmt.Errorf("%w: restore replica.json, or %s", err, c.startOver())
	}
	return fmt.Errorf("%w: %s", err, c.startOver())
}

// CheckLog looks for damage in a log.db that nobody has open. Thorough reads every entry.
// Some kinds of damage end the process that looks; see Config.CheckLog.
func CheckLog(path string, thorough bool) error { return logstore.Check(path, thorough) }

// CheckLogAlone is CheckLog for a process that does nothing else: it limits the process's memory.
func CheckLogAlone(path string, thorough bool) error { return logstore.CheckAlone(path, thorough) }

// boot is what a replica knows before raft runs.
type boot struct {
	Applied         // the state after every entry of the own log; Index 0: there is no command
	Entries  int    // applied from the log
	Last     uint64 // last index of the log, or of the snapshot if that reaches further
	Snapshot string // the snapshot it began with, "" without one
}

// bootState restores the newest snapshot and applies every entry of the own log, committed or
// not. So it has everything that was acknowledged here, even if this replica did not know yet
// that it was committed. The replica routes by this state from its first packet on; see
// docs/decisions/0001-boot-state.md. It must be called before raft.NewRaft.
//
// After an error this replica must not start. Either an entry or a snapshot has a schema version
// that this program does not know (fsm.ErrSchema), or a file is damaged.
func bootState(s *logstore.Store) (boot, error) {
	b, err := bootSnapshot(s)
	if err != nil {
		return boot{}, fmt.Errorf("boot state: %w", err)
	}
	if _, last := s.Range(); last > b.Last {
		if err := b.replay(s, last); err != nil {
			return boot{}, fmt.Errorf("boot state: %w", err)
		}
	}
	return b, nil
}

// replay applies the entries up to last. Reading an entry takes as long as applying it, so two
// goroutines do this at the same time.
func (b *boot) replay(s *logstore.Store, last uint64) error {
	const chunk = 256
	type command struct {
		index, term uint64
		entry       fsm.Entry
	}
	read := make(chan []command, 4)
	g, ctx := errgroup.WithContext(context.Background())
	g.Go(func() error {
		defer close(read)
		for from := b.Last + 1; from <= last; from += chunk {
			var commands []command
			for i := from; i <= min(last, from+chunk-1); i++ {
				var l raft.Log
				if err := s.GetLog(i, &l); err != nil {
					return fmt.Errorf("read Raft log entry %d: %w", i, err)
				}
				if l.Type != raft.LogCommand {
					continue
				}
				e, err := decodeLog(&l)
				if err != nil {
					return err
				}
				commands = append(commands, command{l.Index, l.Term, e})
			}
			select {
			case read <- commands:
			case <-ctx.Done():
				return nil
			}
		}
		return nil
	})
	g.Go(func() (err error) {
		replay := fsm.NewReplay(b.State)
		for commands := range read {
			for _, c := range commands {
				if err := replay.Apply(c.entry); err != nil {
					return fmt.Errorf("apply entry %d of term %d: %w", c.index, c.term, err)
				}
				b.Index, b.Term = c.index, c.term
				b.Entries++
			}
		}
		b.At = time.Now()
		b.State, err = replay.State()
		return err
	})
	err := g.Wait()
	b.Last = last
	return err
}

// bootSnapshot restores the newest snapshot that can be read, as raft will do. One that is older
// than the newest is of use only if the log continues from there.
func bootSnapshot(s *logstore.Store) (boot, error) {
	list, err := s.Snapshots.List()
	if err != nil {
		return boot{}, fmt.Errorf("list snapshots: %w", err)
	}
	first, last := s.Range()
	begin := boot{Applied: Applied{At: time.Now(), State: fsm.New()}}
	var damage error
	for _, meta := range list {
		a, err := openSnapshot(s.Snapshots, meta.ID)
		if errors.Is(err, fsm.ErrSchema) {
			return boot{}, err
		}
		if err != nil {
			damage = errors.Join(damage, err)
			continue
		}
		begin = boot{Applied: a, Last: meta.Index, Snapshot: meta.ID}
		break
	}
	switch {
	case damage != nil && (begin.Snapshot == "" || first > begin.Last+1 || last < list[0].Index):
		return boot{}, fmt.Errorf("%w: %w; the Raft log (entries %d to %d) does not go back far enough", ErrDamaged, damage, first, last)
	case last != 0 && first > begin.Last+1:
		return boot{}, fmt.Errorf("%w: entries %d to %d are neither in a snapshot nor in the Raft log", ErrDamaged, begin.Last+1, first-1)
	}
	return begin, nil
}

func openSnapshot(snapshots raft.SnapshotStore, id string) (Applied, error) {
	_, r, err := snapshots.Open(id)
	if err != nil {
		return Applied{}, fmt.Errorf("snapshot %s: %w", id, err)
	}
	defer r.Close()
	a, err := readSnapshot(r)
	if err != nil {
		return Applied{}, fmt.Errorf("snapshot %s: %w", id, err)
	}
	return a, nil
}
