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
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode/internal/logstore"
)

// resetAdvice returns instructions for starting over with an empty data directory.
func (c *Config) resetAdvice() string {
	empty := fmt.Sprintf("run `%s` and restart the replica", textfmt.MoveCommand(c.Dir, filepath.Clean(c.Dir)+"-damaged"))
	switch {
	case c.Listen == "":
		return empty + ". Workers re-register automatically, but you must reapply shared settings and holds"
	case len(c.Join) == 0:
		// Without cluster.join, the replica would bootstrap a separate cluster.
		return empty + ". If there are other replicas, set cluster.join first so that it joins as a new replica, then remove its old entry (quorate replicas remove)"
	}
	return empty + ". It joins as a new replica; then remove its old entry (quorate replicas remove)"
}

// withAdvice adds recovery instructions to a startup error. It returns err unchanged if another
// process has locked the data directory or a newer binary wrote the log.
func (c *Config) withAdvice(err error) error {
	errno, isErrno := oserr.Errno(err)
	switch {
	case errors.Is(err, logstore.ErrInUse), errors.Is(err, fsm.ErrSchema):
		return err
	case isErrno && errno != syscall.ENOENT: // a system error, not corrupt data
		if cure := adviceForErrno(errno); cure != "" {
			return fmt.Errorf("%w: %s", err, cure)
		}
		return err
	case errors.Is(err, ErrLostIdentity):
		return fmt.Errorf("%w: restore replica.json, or %s", err, c.resetAdvice())
	}
	return fmt.Errorf("%w: %s", err, c.resetAdvice())
}

// CheckLog checks the log.db at path for corruption. The file must not be open elsewhere. If
// thorough is true, every entry is read. Some kinds of corruption crash the calling process; see
// Config.CheckLog.
func CheckLog(path string, thorough bool) error { return logstore.Check(path, thorough) }

// CheckLogAlone is like CheckLog, but also limits the memory of the process. Call it only in a
// process that is dedicated to the check.
func CheckLogAlone(path string, thorough bool) error { return logstore.CheckAlone(path, thorough) }

// A bootState is the state that a replica rebuilds from its own disk before Raft starts.
type bootState struct {
	Applied         // the state after all local entries; Index is 0 if there are no commands
	Entries  int    // number of commands replayed from the log
	Last     uint64 // last index of the log or of the snapshot, whichever is higher
	Snapshot string // ID of the restored snapshot, or ""

	FormedWith uint16 // see formationVersion; 0 if the log no longer has that entry
}

// loadBootState restores the newest snapshot and applies every entry of the local log, committed or
// not. It must be called before raft.NewRaft.
//
// Invariant: the boot state contains every write that this replica has acknowledged. Raft does not
// persist the commit index and applies nothing until a leader is elected, so a replica that
// restarts alone could otherwise not route any traffic. See docs/decisions/0001-boot-state.md.
//
// After an error the replica must not start: either an entry or a snapshot has a schema version
// that this binary does not support (fsm.ErrSchema), or a file is corrupt.
func loadBootState(s *logstore.Store) (bootState, error) {
	b, err := loadBootSnapshot(s)
	if err != nil {
		return bootState{}, fmt.Errorf("boot state: %w", err)
	}
	if _, last := s.Range(); last > b.Last {
		if err := b.replayLog(s, last); err != nil {
			return bootState{}, fmt.Errorf("boot state: %w", err)
		}
	}
	return b, nil
}

// replayLog applies the entries up to and including the given index. Decoding an entry takes about
// as long as applying it, so the two steps run concurrently.
func (b *bootState) replayLog(s *logstore.Store, last uint64) error {
	const chunkBytes = 16 << 10 // of encoded entries; decoded rules are many times larger
	type command struct {
		index, term uint64
		entry       fsm.Entry
	}
	read := make(chan []command, 4)
	g, ctx := errgroup.WithContext(context.Background())
	g.Go(func() error {
		defer close(read)
		for i := b.Last + 1; i <= last; {
			var commands []command
			for size := 0; i <= last && size < chunkBytes; i++ {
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
				size += len(l.Data)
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
				b.FormedWith = max(b.FormedWith, formationVersion(c.entry))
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

// loadBootSnapshot restores the newest readable snapshot, which is also the one that Raft will
// choose. If the newest snapshot is corrupt, an older one is acceptable only if the log contains
// all the entries in between.
func loadBootSnapshot(s *logstore.Store) (bootState, error) {
	list, err := s.Snapshots.List()
	if err != nil {
		return bootState{}, fmt.Errorf("list snapshots: %w", err)
	}
	first, last := s.Range()
	begin := bootState{At: time.Now(), State: fsm.New()}
	var damage error
	for _, meta := range list {
		a, err := openSnapshot(s.Snapshots, meta.ID)
		if errors.Is(err, fsm.ErrSchema) {
			return bootState{}, err
		}
		if err != nil {
			damage = errors.Join(damage, err)
			continue
		}
		begin = bootState{Applied: a, Last: meta.Index, Snapshot: meta.ID}
		break
	}
	logStartsLate := first > begin.Last+1
	canReplay := begin.Snapshot != "" && !logStartsLate
	switch {
	case damage != nil && (!canReplay || last < list[0].Index):
		return bootState{}, fmt.Errorf("%w: %w; the Raft log (entries %d to %d) does not go back far enough", ErrDamaged, damage, first, last)
	case last != 0 && logStartsLate:
		return bootState{}, fmt.Errorf("%w: entries %d to %d are neither in a snapshot nor in the Raft log", ErrDamaged, begin.Last+1, first-1)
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
