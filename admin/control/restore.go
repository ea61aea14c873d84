package control

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/raftnode"
)

// backup returns a function that writes the state, and an upper bound on the state's age, which is
// 0 if a quorum has confirmed it.
func (o operator) backup(ctx context.Context) (func(io.Writer) error, time.Duration, error) {
	_, age, err := o.read(ctx) // this read brings the local state up to date with every acknowledged change
	return o.replica.State().Write, age, err
}

// restore replaces the state with a backup by proposing ordinary commands, in one entry if they fit
// (docs/decisions/0043-restore.md).
func (o operator) restore(ctx context.Context, backup io.Reader, by, source string, dry bool) (api.Restored, error) {
	old, err := raftnode.ReadApplied(backup)
	if err != nil {
		return api.Restored{}, api.InvalidRequestError{Err: fmt.Errorf("not a backup: %w", err)}
	}
	o.replica.AskPresent(ctx) // a worker may have registered through another replica since its last report
	now, _, err := o.read(ctx)
	if err != nil {
		return api.Restored{}, err
	}
	if err := checkBackupSupported(now, old.State); err != nil {
		return api.Restored{}, api.InvalidRequestError{Err: err}
	}
	plan := now.PlanRestore(old.State, runningTest(now, o.replica.Members(), o.reachabilityTest(), time.Now()))
	if plan.Refusal != "" {
		return api.Restored{}, &api.Refused{Detail: plan.Refusal}
	}
	restored := now.PreviewAll(plan.Commands)
	out := api.Restored{Changes: append(plan.Changes, describeRestoredACME(plan.Commands, o.acme)...), Skipped: plan.Skipped,
		Diff: sharedsettings.Diff(now, restored, fsm.OrdinaryValues), Impact: o.impact(now, restored)}
	if dry || len(out.Changes) == 0 {
		return out, nil
	}
	for i := range plan.Commands {
		c := &plan.Commands[i]
		c.Replica = cmp.Or(c.Replica, o.name)
		c.Source = cmp.Or(c.Source, source)
		c.By = cmp.Or(c.By, by)
		if c.Op == fsm.OpSettings {
			c.Reason = cmp.Or(c.Reason, "restore")
		}
		rand.Read(c.ID[:])
	}
	for i, entry := range fsm.Parts(plan.Commands) {
		out.Index, err = o.replica.ProposeAll(ctx, entry)
		switch {
		case err == nil:
			err = checkAccepted(o.replica.State().State, entry)
		case i > 0:
			err = rewordedError{"the backup was restored only in part, because the cluster stopped accepting changes. Run `quorate status` for details, then restore it again", err}
		default:
			err = explainProposeError(err)
		}
		if err != nil {
			return out, err
		}
	}
	return out, nil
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

// checkAccepted returns an error if any command of an entry that s has just applied was rejected. The
// plan of a restore has no such commands, so another change was committed after the planning.
func checkAccepted(s *fsm.State, entry []fsm.Command) error {
	for _, c := range entry {
		if rejection, known := s.Rejection(c.ID); rejection != "" || !known {
			what := strings.Join(textfmt.NonEmpty(c.Op.String(), string(c.Route), string(c.Context)), " ")
			return &api.Refused{Detail: fmt.Sprintf("the backup was restored only in part, because the state changed at the same time (%s: %s). Restore it again",
				what, cmp.Or(rejection, "the result is unknown"))}
		}
	}
	return nil
}
