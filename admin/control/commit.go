package control

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode"
)

// plan returns the change that the commands make to the state of the call.
func (c *Call) plan(kind whatif.Kind, commands ...fsm.Command) *whatif.Change {
	return &whatif.Change{Kind: kind, Before: c.state, Commands: commands, Health: observedHealth{c.Control}}
}

// withReason sets the reason that the history shows for the commands.
func withReason(reason string, commands ...fsm.Command) []fsm.Command {
	for i := range commands {
		commands[i].Reason = reason
	}
	return commands
}

// Commit commits commands that need no checks, and returns the index of their entry.
func (c *Call) Commit(reason string, commands ...fsm.Command) (uint64, error) {
	done, err := c.commit(c.plan(0, withReason(reason, commands...)...))
	return done.index, err
}

// An outcome is the result of a change that was not refused.
type outcome struct {
	whatif.Assessment
	index uint64 // 0 for a dry run
}

// commit takes a change through all steps: the caller's permission, the checks, and the Raft log.
func (c *Call) commit(change *whatif.Change) (done outcome, err error) {
	if err := c.checkScope(c.state, change.Commands); err != nil {
		return done, err
	}
	c.sign(change.Commands)
	done.Assessment, err = change.Assess()
	if err != nil || change.DryRun {
		return done, err
	}
	if len(change.Commands) > 1 && change.Rejection() != nil { // the other commands must not take effect
		return done, change.Rejection()
	}
	if c.by.Role == api.RoleDeploy {
		c.deployMu.Lock()
		defer c.deployMu.Unlock()
		if err := c.checkShare(change.Commands); err != nil {
			return done, err
		}
	}
	done.index, err = c.propose(change.Commands)
	return done, err
}

// sign marks the commands as the caller's.
func (c *Call) sign(commands []fsm.Command) {
	for i := range commands {
		command := &commands[i]
		command.Origin = fsm.FromOperator
		command.Replica = c.Replica
		command.Source = c.by.Source
		command.By = c.by.Name
		if c.by.Role == api.RoleDeploy {
			c.state.MarkForTeam(command)
		}
	}
}

// errConflict means that the guard of a change did not hold, so nothing was changed; see fsm.State.Guard.
var errConflict = &api.Refused{Detail: fsm.GuardFailed}

// propose appends the commands to the Raft log, in one entry if they fit. It returns once this replica has applied
// them. After an error, the index is that of the last entry that was committed, or 0.
func (c *Call) propose(commands []fsm.Command) (index uint64, err error) {
	if len(commands) == 0 {
		return 0, nil
	}
	for _, entry := range fsm.Parts(commands) {
		next, err := c.proposeEntry(entry)
		index = max(index, next)
		if err != nil {
			return index, err
		}
	}
	return index, nil
}

func (c *Call) proposeEntry(entry []fsm.Command) (uint64, error) {
	if len(entry) == 1 { // it gets no entry if it changes nothing, so the state may not record its result
		result, index, err := c.Raft.Propose(c.ctx, entry[0])
		switch {
		case err != nil:
			return 0, explainRaftError(err)
		case result.Mess == fsm.GuardFailed:
			return 0, errConflict
		case result.Code != fsm.OK:
			return 0, &api.Refused{Detail: result.Mess}
		}
		return index, nil
	}
	for i := range entry {
		rand.Read(entry[i].ID[:])
	}
	index, err := c.Raft.ProposeAll(c.ctx, entry)
	if errors.Is(err, raftnode.ErrGuardFailed) {
		return 0, errConflict
	} else if err != nil {
		return 0, explainRaftError(err)
	}
	return index, checkAccepted(c.Raft.State().State, entry)
}

// checkAccepted returns an error if any command of an entry that s has just applied was rejected. A plan has no such
// commands, so another change was committed after the planning.
func checkAccepted(s *fsm.State, entry []fsm.Command) error {
	for _, c := range entry {
		if rejection, known := s.Rejection(c.ID); rejection != "" || !known {
			what := strings.Join(textfmt.NonEmpty(c.Op.String(), string(c.Route), string(c.Context)), " ")
			return &api.Refused{Detail: fmt.Sprintf("the state changed at the same time (%s: %s)", what, cmp.Or(rejection, "the result is unknown"))}
		}
	}
	return nil
}

// maxAttempts limits how often a guarded change is planned again because of concurrent changes.
const maxAttempts = 10

// untilNoConflict repeats an attempt to commit a guarded change, each time on the latest state.
func (c *Call) untilNoConflict(attempt func() error) error {
	c.settingsMu.Lock()
	defer c.settingsMu.Unlock()
	for n := 1; ; n++ {
		if err := c.begin(); err != nil { // the wait for the lock does not count
			return err
		}
		err := attempt()
		if !errors.Is(err, errConflict) || n == maxAttempts {
			return err
		}
	}
}
