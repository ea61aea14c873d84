package control

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/raftnode"
)

// Backup returns a function that writes the latest state, and an upper bound on the state's age, which is 0 if a
// quorum has confirmed it.
func (c *Call) Backup() (write func(io.Writer) error, age time.Duration) {
	_, age = c.Raft.ReadLatest(c.ctx) // brings the local state up to date with every acknowledged change
	return c.Raft.State().Write, age
}

// Restore replaces the state with a backup by proposing ordinary commands, in one entry if they fit
// (docs/decisions/0043-restore.md). The commands keep their authors.
func (c *Call) Restore(backup io.Reader, isDryRun bool) (out api.Restored, err error) {
	old, err := raftnode.ReadApplied(backup)
	if err != nil {
		return out, api.InvalidRequestError{Err: fmt.Errorf("not a backup: %w", err)}
	}
	c.Raft.AskPresent(c.ctx) // a worker may have registered through another replica since its last report
	now, _ := c.Raft.ReadLatest(c.ctx)
	if err := checkBackupSupported(now, old.State); err != nil {
		return out, api.InvalidRequestError{Err: err}
	}
	view := c.Observer.View() // once, because the plan asks repeatedly and needs consistent results
	plan := now.PlanRestore(old.State, runningTest(now, c.Raft.Members(), view.IsReachable, time.Now()))
	if plan.Refusal != "" {
		return out, endpoint.Errorf(endpoint.IncompleteRestore, "%s", plan.Refusal)
	}
	restored := now.PreviewAll(plan.Commands)
	out = api.Restored{
		Changes:     append(append([]string{}, plan.Changes...), describeRestoredACME(plan.Commands, c.Keyring())...),
		Skipped:     append([]string{}, plan.Skipped...),
		Diff:        sharedsettings.Diff(now, restored, fsm.OrdinaryValues),
		Impact:      whatif.Between(now, restored, view).Impact(),
		Unconfirmed: []string{},
	}
	if isDryRun || len(out.Changes) == 0 {
		return out, nil
	}
	for i := range plan.Commands {
		command := &plan.Commands[i]
		command.Replica = cmp.Or(command.Replica, c.Replica)
		command.Source = cmp.Or(command.Source, c.by.Source)
		command.By = cmp.Or(command.By, c.by.Name)
		if command.Op == fsm.OpSettings {
			command.Reason = cmp.Or(command.Reason, "restore")
		}
	}
	out.Index, err = c.propose(plan.Commands)
	if err != nil {
		return out, explainFailedRestore(err, out.Index)
	}
	out.Unconfirmed = c.Unconfirmed(out.Index)
	return out, nil
}

// explainFailedRestore rewords the error of propose, whose index shows whether anything was committed.
func explainFailedRestore(err error, index uint64) error {
	if _, isRefused := errors.AsType[*api.Refused](err); isRefused {
		return endpoint.Errorf(endpoint.IncompleteRestore, "the backup was restored only in part, because %v. Restore it again", err)
	}
	if index > 0 {
		return endpoint.Errorf(endpoint.Unavailable, "the backup was restored only in part, because the cluster stopped accepting changes. Run `quorate status` for details, then restore it again")
	}
	return err
}

// checkBackupSupported returns an error if the backup has settings that some replicas do
// not support. Without them, the rest of the backup would route requests differently.
func checkBackupSupported(now, backup *fsm.State) error {
	if why := now.NotYet(&fsm.Command{Op: fsm.OpSettings, Settings: backup.Settings()}); why != "" {
		return errors.New("the settings in the backup cannot be restored: " + why)
	}
	return nil
}

// maxFirstStatusWait is how long a worker that has registered counts as running without any other sign.
const maxFirstStatusWait = 15 * time.Second

// runningTest returns a function that reports whether a registered worker is running. Reachability
// is not enough, because a worker that has restarted counts as unreachable until its first STATUS.
func runningTest(s *fsm.State, members []raftnode.Member, reachable func(fsm.JVMRoute) bool, now time.Time) func(fsm.JVMRoute) bool {
	heard := map[fsm.JVMRoute]bool{}
	for _, m := range members {
		for _, h := range m.Report.Heard {
			last := mcmp.Heard{Ago: time.Duration(h.Age)*time.Millisecond + m.ReportAge, Period: time.Duration(h.Period) * time.Millisecond}
			heard[h.Route] = heard[h.Route] || !last.Silent()
		}
	}
	return func(r fsm.JVMRoute) bool {
		n := s.Node(r)
		justRegistered := n.New && now.Sub(time.UnixMilli(n.Since)) < maxFirstStatusWait // the replica that heard it may have failed
		return heard[r] || justRegistered || reachable(r)
	}
}

// describeRestoredACME describes the account and the certificates among the commands of a restore.
func describeRestoredACME(cmds []fsm.Command, keyring Keyring) (lines []string) {
	for _, c := range cmds {
		if c.Op != fsm.OpACME {
			continue
		}
		line, consequence := "+ certificate of "+c.ACME.Host, "ordered"
		if c.ACME.Host == "" {
			line, consequence = "+ ACME account", "registered"
		}
		if !keyring.Has(c.ACME.Key) {
			line += ": its key is encrypted with another secret, so it will be " + consequence + " again"
		}
		lines = append(lines, line)
	}
	return lines
}
