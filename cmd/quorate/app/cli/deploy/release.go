package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/eligibility"
)

// releaser holds the flags of the release command.
type releaser struct {
	holdTarget
	wait    bool
	waitFor string
	awaited holdTarget // the application of --wait-for or --context, if any
	timeout time.Duration
	g       *cmdutil.Globals
}

// ReleaseCommand returns `quorate release`.
func ReleaseCommand(g *cmdutil.Globals) *cobra.Command {
	r := &releaser{g: g}
	c := &cobra.Command{
		Use:        "release [WORKER...]",
		SuggestFor: []string{"undrain", "unhold", "enable", "resume", "uncordon", "activate"},
		Short:      "Return a drained or held worker or application to service",
		GroupID:    cmdutil.GroupChange,
		Long: `Routing again follows the state that the worker reports, so a context that the
worker has disabled stays disabled. A version that a rollout has replaced or
rolled back stays out of service; see quorate rollout set-live. --zone keeps the
drains and holds that an operator has set without --zone.

With --wait, the command returns when the worker accepts new sessions on every
replica and has passed its health checks. It exits with 1 after --timeout, or if
the worker gets no new sessions because its version is not live. For --wait-for,
such a version only has to be registered, on a worker that responds to a probe.`,
		Example: `  quorate release app-3 app-4 --wait-for /shop
  quorate release --domain blue --context /shop --dry-run
  quorate release --zone dc1 --wait
  quorate release --context shop.example/`,
		Args: r.validateArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := r.checkWaitFlags(cmd, args); err != nil {
				return exit.Usage(err)
			}
			return r.run(cmd.Context(), args)
		},
	}
	r.addFlags(g, c)
	c.Flags().BoolVar(&r.wait, "wait", false, "wait until the worker accepts new sessions on every replica")
	c.Flags().StringVar(&r.waitFor, "wait-for", "", "like --wait, but for one `APPLICATION` of the released worker")
	c.Flags().DurationVar(&r.timeout, "timeout", 5*time.Minute, "maximum time to wait")
	c.MarkFlagsMutuallyExclusive("dry-run", "wait")
	c.MarkFlagsMutuallyExclusive("dry-run", "wait-for")
	return c
}

// checkWaitFlags validates the flags, and sets r.awaited.
func (r *releaser) checkWaitFlags(cmd *cobra.Command, args []string) error {
	r.awaited = holdTarget{Path: r.Path, Alias: r.Alias}
	if cmd.Flags().Changed("wait-for") {
		if r.waitFor == "" || r.Path != "" {
			return errors.New("--wait-for must not be empty, and cannot be used with --context; use --wait with --context")
		}
		r.wait, r.awaited.Path = true, r.waitFor
		if err := cmdutil.SplitSelector(&r.awaited.Path, &r.awaited.Alias); err != nil {
			return err
		}
	}
	canWait := (len(args) > 0 || r.group.name() != "") && r.timeout > 0
	hasUnusedTimeout := !r.wait && cmd.Flags().Changed("timeout")
	if (r.wait && !canWait) || hasUnusedTimeout {
		return errors.New("--wait requires a WORKER, --domain or --zone, and --timeout requires --wait and must be positive")
	}
	return nil
}

func (r *releaser) run(ctx context.Context, args []string) error {
	workers, err := r.selectWorkers(ctx, r.g, args, true)
	if err != nil {
		return err
	}
	if err := r.awaited.resolvePath(ctx, r.g); err != nil {
		return err
	}
	r.ForZone = r.group.zone != ""
	r.WorkerOnly = r.group.zone != "" && r.Path == "" // an application's own drain outlasts the maintenance of a zone
	if err := r.checkPermission(ctx, r.g, releaseIntent, workers); err != nil {
		return err
	}
	if r.wait {
		return r.releaseAndWait(ctx, workers)
	}
	if r.dryRun {
		return r.previewEach(ctx, workers)
	}
	return r.releaseAndReport(ctx, workers)
}

// A releasedWorker is the response to the release of one worker, or of an application on all workers.
type releasedWorker struct {
	name string
	raw  []byte
	kept losingVersions
}

// releaseEach releases the workers until the first error. The result omits those whose own hold outlasts the
// release of their zone. With --wait, an unknown worker may still be starting, and is no error.
func (r *releaser) releaseEach(ctx context.Context, workers []string) (released []releasedWorker, err error) {
	var kept []string
	var status api.Status
	if r.ForZone {
		status, _, _ = api.GetStatus.Call(ctx, r.g.Client, api.AtRequest{})
	}
	for _, r.Worker = range workers {
		raw, now, err := r.send(ctx, r.g, releaseIntent)
		switch {
		case r.wait && client.StatusCodeOf(err) == http.StatusNotFound:
			r.g.PrintWarning(err.Error() + "; waiting for it to register")
		case err != nil:
			return released, err
		case r.ForZone && r.isHoldOfTarget(now.Hold, &status):
			r.g.PrintWarning(r.Worker + " stays out of service: " + view.HoldNote(now.Hold))
			kept = append(kept, r.Worker)
			continue
		}
		released = append(released, releasedWorker{r.Worker, raw, losingVersions(now.Losing)})
	}
	if kept == nil {
		return released, nil
	}
	command := textfmt.Command("quorate", "release").Operands(kept...).Flag("--context", r.Path).Flag("--alias", r.Alias)
	advice := fmt.Sprintf("these drains and holds were not set for the zone. To end them, run `%s`", command)
	if released == nil {
		return nil, errors.New("no worker was released: " + advice)
	}
	r.g.PrintWarning(advice)
	return released, nil
}

// isHoldOfTarget reports whether a hold, which can be nil, is that of the target itself. For an application
// without a hold, the response to a release has that of the whole worker.
func (r *releaser) isHoldOfTarget(h *api.Hold, before *api.Status) bool {
	if h == nil || r.Path == "" {
		return h != nil
	}
	return !slices.ContainsFunc(before.Workers.Holds, func(i api.Intent) bool {
		return i.Route == r.Worker && i.Context == "" && i.Hold.Since.Equal(h.Since)
	})
}

// releaseAndReport releases the workers until the first error, and prints the new status of each. It
// lists the cluster's workers only twice, because a zone can have thousands.
func (r *releaser) releaseAndReport(ctx context.Context, workers []string) error {
	before, listErr := r.g.Client.Workers(ctx)
	released, releaseErr := r.releaseEach(ctx, workers)
	if len(released) == 0 {
		return releaseErr
	}
	after := r.g.KnownWorkers(ctx)
	for _, w := range released {
		r.Worker = w.name
		earlier, kept := r.HoldsIn(&before), ""
		if r.Path == "" {
			kept = w.kept.describe()
		} else if notLive := w.kept.notLiveOf(&r.holdTarget); len(notLive) > 0 && slices.ContainsFunc(earlier, r.releaseCovers) {
			kept = notLive.describe()
		} else if len(notLive) > 0 { // the command has had no effect
			releaseErr = cmp.Or(releaseErr, notLive.errorFor(w.name))
			continue
		}
		done, more := r.describeRelease(earlier, listErr == nil)
		if err := r.g.PrintResult(w.raw, "%s %s: %s.%s%s", r, done, r.describeService(after), more, kept); err != nil {
			return err
		}
	}
	return releaseErr
}

// losingVersions are the applications of a worker that stay out of service after its release.
type losingVersions []api.LosingVersion

// notLiveOf returns those that the target's --context selects, and that no release can return to service.
func (k losingVersions) notLiveOf(i *holdTarget) losingVersions {
	return slices.DeleteFunc(slices.Clone(k), func(v api.LosingVersion) bool {
		isOtherSite := i.Alias != "" && v.Alias != "" && !strings.EqualFold(i.Alias, v.Alias)
		return v.Context != i.Path || isOtherSite
	})
}

// errorFor returns the error of a release that was meant to return the first version to service on a worker.
func (k losingVersions) errorFor(worker string, moreHints ...string) error {
	v := k[0]
	hint := "Start a rollout to that worker, or make its version live at once with `" + v.Command + "`"
	return textfmt.WithHint(fmt.Errorf("release: %s%s gets no new sessions on %s, because %s", v.Alias, v.Context, worker, v.Reason),
		strings.Join(append([]string{hint}, moreHints...), "\n"))
}

// describe returns further lines with the applications that stay out of service.
func (k losingVersions) describe() (lines string) {
	for _, v := range k {
		lines += fmt.Sprintf("\n%s%s gets no new sessions there until a rollout includes it: %s.", v.Alias, v.Context, v.Reason)
	}
	return lines
}

// describeRelease says what the release has done, given the earlier drains and holds if they are known.
// The second result has further lines.
func (i *holdTarget) describeRelease(earlier []view.Target, known bool) (done, more string) {
	ended := slices.DeleteFunc(slices.Clone(earlier), func(x view.Target) bool { return !i.releaseCovers(x) })
	switch {
	case known && len(ended) == 0:
		return "was not held or draining", i.describeOthers("Held or draining", earlier)
	case i.WorkerOnly:
		return "released", i.describeOthers("Still held or draining", earlier)
	}
	more = i.describeOthers("Also released", ended)
	if i.Worker == "" {
		otherNames := slices.DeleteFunc(slices.Clone(earlier), func(x view.Target) bool { return x.Path != i.Path || i.releaseCovers(x) })
		more += i.describeOthers("Still held or draining", otherNames)
	}
	return "released", more
}

// describeService says whether the target accepts new sessions.
func (i *holdTarget) describeService(workers []api.Worker) string {
	if i.Worker != "" {
		if at := slices.IndexFunc(workers, func(w api.Worker) bool { return w.Route == i.Worker }); at >= 0 {
			return i.describeServiceOn(&workers[at])
		}
		return "it is not currently registered"
	}
	usable := 0
	workers = i.ofSite(workers)
	for _, path := range append([]string{i.Path}, i.outerContexts...) {
		usable = max(usable, countUsableWorkers(workers, appid.ID{Host: i.application().Host, Path: fsm.Path(path)}))
	}
	for _, row := range view.ApplicationsOf(i.outerWorkers(workers)) {
		usable = max(usable, row.Usable)
	}
	return textfmt.Plural(usable, "worker accepts", "workers accept") + " new sessions"
}

// describeServiceOn is describeService for a registered worker, which can be usable only for other applications.
func (i *holdTarget) describeServiceOn(w *api.Worker) string {
	if i.Path == "" || !w.Usable {
		return w.Why
	}
	obstacle := ""
	for _, c := range w.Contexts {
		switch {
		case !i.application().Selects(c.Aliases, fsm.Path(c.Path)):
		case c.Hold != nil && c.Hold.AllWorkers:
			obstacle = "the application is still held or draining on all workers"
		case !c.Obstacles.IsAvailable():
			obstacle = c.Obstacles.WhyNot(eligibility.Obstacles.IsAvailable)
		default:
			return w.Why
		}
	}
	return cmp.Or(obstacle, w.Why)
}

func countUsableWorkers(workers []api.Worker, id appid.ID) (usable int) {
	serving := workersOf(workers, id)
	for _, x := range view.ApplicationsOf(workers) {
		if serving[x.Workers[0].Route] && id.Selects(x.Aliases, fsm.Path(x.Path)) {
			usable += x.Usable
		}
	}
	return usable
}

// releaseCovers reports whether releasing i also ends the drain or hold x. Releasing a worker
// covers all its contexts unless WorkerOnly is set, and a release without an alias covers all
// aliases. The API does not report the alias of a hold on a single worker, so such a hold matches any
// alias unless HoldsIn has found that it is another site's.
func (i *holdTarget) releaseCovers(x view.Target) bool {
	includesAllContexts := i.Worker != "" && i.Path == "" && !i.WorkerOnly
	coversPath := x.Path == i.Path || includesAllContexts
	isAliasUnknown := x.Worker != "" && x.Alias == ""
	coversAlias := i.Alias == "" || isAliasUnknown || strings.EqualFold(x.Alias, i.Alias) || slices.Contains(i.names, x.Alias)
	return x.Worker == i.Worker && coversPath && coversAlias
}

// describeOthers returns a further line that starts with label and lists the targets other than i. It
// returns "" if there are none.
func (i *holdTarget) describeOthers(label string, list []view.Target) string {
	var names []string
	for _, x := range list {
		if x.String() != i.String() {
			names = append(names, x.String())
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "\n" + label + ": " + textfmt.Some(slices.Compact(names), 5) + "."
}
