package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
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
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
)

// drainer holds the flags and state of the drain command.
type drainer struct {
	holdTarget
	idle, timeout time.Duration
	idleGiven     bool // --idle was specified, which can be 0
	then          string
	noWait        bool
	hinted        bool     // the user knows that Ctrl-C does not end the drain
	explained     bool     // the user knows why the wait is long
	hasWaited     bool     // waitUntilDrained has found the drain incomplete
	workers       []string // all that the command drains
	g             *cmdutil.Globals
}

// DrainCommand returns `quorate drain`.
func DrainCommand(g *cmdutil.Globals) *cobra.Command {
	d := &drainer{g: g}
	c := &cobra.Command{
		Use:        "drain [WORKER...]",
		SuggestFor: []string{"disable", "cordon"},
		Short:      "Stop new sessions on a worker and wait until it is idle",
		GroupID:    cmdutil.GroupChange,
		Long: `Existing sessions keep using the worker. It is drained when no request is in
flight and no replica has sent it one for --idle. After --timeout the command
exits with 1. The drain stays in effect until "quorate release", even if the
worker restarts. --zone also warns if the quorum depends on the zone's replicas.

By default, --idle is the longest session timeout of the applications. That is
session_timeout in shared.applications, or 30m for one that has shown sessions.
Without sessions, it is 1m, and for TCP 2s. --idle is stored with the drain:
repeat the command with another value to change it, also for waiting commands.

Warning: users who pause for longer than --idle lose their sessions when you
stop the worker, unless the application replicates them.`,
		Example: `  quorate drain app-3 --reason "kernel update"
  quorate drain app-3 --idle 1h --timeout 8h --then hold
  quorate drain --zone dc1 --context /shop --keep 1 --no-wait
  quorate drain --context /shop --then hold --page sorry.html`,
		Args: d.validateArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if d.then != "" && d.then != "hold" {
				return exit.Usagef("--then: %q: must be hold", d.then)
			}
			if d.then != "" && d.noWait {
				return exit.Usagef("--then cannot be used with --no-wait; use `quorate hold` instead")
			}
			if err := d.checkDurations(cmd, "timeout"); err != nil {
				return err
			}
			return d.run(cmd.Context(), args)
		},
	}
	d.addFlags(g, c)
	d.addWithdrawalFlags(c)
	d.addDurationFlags(c, "timeout")
	c.Flags().StringVar(&d.then, "then", "", "once drained, `hold` the worker or application")
	c.Flags().BoolVar(&d.noWait, "no-wait", false, "start the drain and return immediately")
	return c
}

// addDurationFlags adds --idle, and the flag with the given name for the timeout.
func (d *drainer) addDurationFlags(c *cobra.Command, timeout string) {
	c.Flags().DurationVar(&d.idle, "idle", 0, "time without requests after which the worker is considered drained (default: session_timeout; else 30m with sessions, 1m without)")
	c.Flags().DurationVar(&d.timeout, timeout, 0, "maximum time to wait for a drain (default: 4 times --idle, and at least 30m)")
}

func (d *drainer) checkDurations(c *cobra.Command, timeout string) error {
	d.idleGiven = c.Flags().Changed("idle")
	if d.idle < 0 || (d.timeout <= 0 && c.Flags().Changed(timeout)) {
		return exit.Usage(errors.New("--idle must not be negative, and --" + timeout + " must be positive"))
	}
	if d.idleGiven {
		d.IdleSeconds = max(d.idle.Seconds(), api.NoIdle)
	}
	return nil
}

// limits returns the required idle time and the maximum time to wait. Both can change during the drain.
func (d *drainer) limits(now api.Drain) (idle, timeout time.Duration) {
	idle = now.RequiredIdle()
	if _, isStored := now.Hold.StoredIdle(); d.idleGiven && !isStored { // as for a hold
		idle = d.idle
	}
	return idle, cmp.Or(d.timeout, max(30*time.Minute, 4*min(idle, math.MaxInt64/4)))
}

// sessionSuffix returns the session count as the continuation of a sentence, or "" if there is none.
func sessionSuffix(now api.Drain) string {
	if now.Sessions == nil {
		return ""
	}
	return "; " + now.Sessions.String()
}

// run drains all selected workers, and then waits for them.
func (d *drainer) run(ctx context.Context, args []string) error {
	var started []*startedDrain
	err := d.withdrawEach(ctx, d.g, drainIntent, args, func() error {
		raw, now, err := d.send(ctx, d.g, drainIntent)
		if err != nil {
			return err
		}
		d.warnIfLastWorker(ctx, d.g, "")
		if names := describeNames(now); names != "" {
			fmt.Fprintf(d.g.Stderr, "Draining %s.%s\n", d, names)
		}
		hold := d.findRemainingHold(ctx)
		if hold != nil && d.then != "hold" {
			d.g.PrintWarning(d.describeRemainingHold())
		}
		if hold != nil && d.noWait {
			return d.PrintResult(raw, "%s stays held, %s.", d, now.DescribeInFlight())
		}
		if d.noWait {
			return d.PrintResult(raw, "%s is draining%s, %s%s.", d, ifConfirmed(now, ": no "+now.NewTraffic()), now.DescribeInFlight(), sessionSuffix(now))
		}
		if started == nil {
			d.printSessionWarning(now)
		}
		one := &startedDrain{drainer: *d, began: time.Now(), raw: raw, now: now}
		one.Keep, one.Without = 0, nil // the worker is already out of service when --then holds it
		started = append(started, one)
		return nil
	})
	if err != nil {
		return err
	}
	var workers []string
	for _, one := range started {
		workers = append(workers, one.Worker)
	}
	for _, one := range started {
		one.workers = workers
	}
	if d.then != "hold" {
		return finishTogether(ctx, started)
	}
	// A held worker cannot become busy again, so it need not wait for the others.
	for _, one := range started {
		err = finishTogether(ctx, []*startedDrain{one})
		if err != nil {
			return err
		}
	}
	return nil
}

// commandForAll returns a subcommand for all targets of the drain.
func (d *drainer) commandForAll(name string) textfmt.CommandLine {
	if len(d.workers) < 2 {
		return d.CommandLine(name)
	}
	return textfmt.Command("quorate", name).Operands(d.workers...).Flag("--context", d.Path).Flag("--alias", d.Alias)
}

// findRemainingHold returns a hold that covers the whole target despite its drain, or nil. The response to the
// drain has only the target's own drain or hold.
func (d *drainer) findRemainingHold(ctx context.Context) (hold *api.Hold) {
	if d.Path == "" {
		return nil // a worker has only one drain or hold
	}
	list, err := d.g.Client.Workers(ctx)
	if err != nil {
		return nil // the drain itself has succeeded
	}
	isHeld := func(h *api.Hold) bool { return h != nil && h.Mode == fsm.HoldAll.String() }
	for _, w := range list.Workers {
		if d.Worker != "" && w.Route != d.Worker {
			continue
		}
		for _, c := range w.Contexts {
			isSelected := c.Path == d.Path && (d.Alias == "" || d.application().Selects(c.Aliases, fsm.Path(c.Path)))
			switch {
			case !isSelected:
			case isHeld(w.Hold):
				hold = w.Hold
			case isHeld(c.Hold):
				hold = c.Hold
			default:
				return nil
			}
		}
	}
	return hold
}

// describeRemainingHold explains a hold that takes precedence over the drain, and how to end it.
func (d *drainer) describeRemainingHold() string {
	return d.String() + " stays held, so its sessions cannot reach it: another hold covers it. Find that hold with `quorate status`, release it, and repeat the drain"
}

// A startedDrain is the drain of one worker or application, with the last response about it.
type startedDrain struct {
	drainer
	began time.Time
	raw   []byte // nil if the worker has unregistered
	now   api.Drain
}

// finishTogether waits until all drains are complete at the same time, and prints the results. A worker
// can become busy again while the command waits for another, so each wait makes it check the others again.
func finishTogether(ctx context.Context, drains []*startedDrain) (err error) {
	for i, idleInARow := 0, 0; idleInARow < len(drains); i = (i + 1) % len(drains) {
		d := drains[i]
		d.hasWaited = false
		d.raw, err = d.waitUntilDrained(ctx, d.began, d.raw, &d.now)
		if err != nil {
			return err
		}
		if d.hasWaited {
			idleInARow = 0
		}
		idleInARow++
	}
	for _, d := range drains {
		err = d.finish(ctx)
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *drainer) printSessionWarning(now api.Drain) {
	idle, _ := d.limits(now)
	if warning := now.SessionWarning(idle); warning != "" {
		fmt.Fprintf(d.g.Stderr, "Note: %s.\n", textfmt.Plain(warning))
	}
}

// explainLongWait says once why a drain takes longer than one without sessions, unless the user has asked for that.
func (d *drainer) explainLongWait(p *textfmt.Progress, now api.Drain) {
	idle, _ := d.limits(now)
	if d.explained || idle <= api.DrainedAfter || (d.idleGiven && idle == d.idle) {
		return
	}
	advice := "set session_timeout in shared.applications, or use --idle"
	if _, isStored := now.Hold.StoredIdle(); isStored || len(now.UntimedSessions) == 0 {
		advice = "use --idle"
	}
	d.explained = true
	p.End()
	fmt.Fprintf(d.g.Stderr, "%s must be idle for %s, because %s.\nFor a shorter wait, %s, as in `%s`.\n", d, textfmt.Duration(idle),
		textfmt.Plain(now.IdleReason()), advice, d.commandForAll("drain").Flag("--idle", "1m"))
}

// finish applies --then to a drain that is complete, and prints the result.
func (d *startedDrain) finish(ctx context.Context) (err error) {
	raw, now := d.raw, d.now
	took := textfmt.Duration(time.Since(d.began))
	if raw == nil {
		return d.PrintResult(nil, "%s unregistered after %s and receives no %s.", d, took, now.Traffic())
	}
	if d.then == "hold" {
		if raw, _, err = d.send(ctx, d.g, holdIntent); err != nil {
			return err
		}
		return d.PrintResult(raw, "%s drained after %s and is now held%s.", d, took, sessionSuffix(now))
	}
	if now.TCP {
		return d.PrintResult(raw, "%s drained after %s: no open connections.", d, took)
	}
	idle, _ := d.limits(now)
	return d.PrintResult(raw, "%s drained after %s: idle for %s, no requests in flight%s.", d, took, textfmt.Duration(idle), sessionSuffix(now))
}

// PrintResult prints the raw API response with -o json, and the formatted message otherwise. The
// response is nil if the worker has unregistered; the drain still applies when the worker registers
// again.
func (d *drainer) PrintResult(raw []byte, format string, args ...any) error {
	if raw == nil {
		raw = []byte("null\n")
	}
	return d.g.PrintResult(raw, format+"\nTo release: %s", append(args, d.ReleaseCommandLine())...)
}

var errNotDrained = errors.New("not drained")

// waitUntilDrained polls every second until the worker is drained, and returns the last response,
// which it also decodes into now. It keeps polling after an error, because the drain continues
// regardless. It returns nil, nil if the worker has unregistered.
func (d *drainer) waitUntilDrained(ctx context.Context, began time.Time, raw []byte, now *api.Drain) ([]byte, error) {
	p := textfmt.NewProgress(d.g.Stderr)
	defer p.End()
	missing := now.Unconfirmed
	var err error
	poll := func() {
		var next api.Drain
		next, raw, err = d.progress(ctx, d.g)
		if err != nil {
			return
		}
		if d.Worker == "" && len(next.Partitioned) == 0 { // the expiry of the other side's workers ends only the evidence
			next.Partitioned = slices.DeleteFunc(now.Partitioned, func(name string) bool { return !slices.Contains(next.Silent, name) })
		}
		*now = next
	}
	if time.Since(began) > time.Second { // the command has waited for another worker in the meantime
		poll()
	}
	for nextReport := 10 * time.Second; ; {
		idle, timeout := d.limits(*now)
		switch {
		case client.StatusCodeOf(err) == http.StatusNotFound && len(now.Partitioned) > 0:
			return nil, textfmt.WithHint(fmt.Errorf("drain %s: %w: it was removed, but %s", d, errNotDrained, d.describeProgress(*now, nil)),
				"The drain applies again when the worker registers. Repeat the command after the partition has ended")
		case client.StatusCodeOf(err) == http.StatusNotFound:
			return nil, nil
		case err == nil && now.Hold == nil:
			return nil, fmt.Errorf("drain %s: released before the drain completed", d)
		case err == nil && now.Over(idle):
			return raw, nil
		}
		if err == nil && !slices.Equal(now.Unconfirmed, missing) {
			missing = now.Unconfirmed
			p.End()
			d.g.WarnTargetUnconfirmed(d.Target, missing)
		}
		left := timeout - time.Since(began)
		if left <= 0 {
			hint := fmt.Sprintf("The drain continues. Repeat the command to keep waiting, or cancel the drain with `%s`", d.commandForAll("release"))
			if len(now.Partitioned) > 0 {
				hint += ". If the replica is permanently lost, run `quorate replicas remove " + textfmt.Word(cmdutil.RemovalName(ctx, d.g, now.Partitioned[0])) + "`"
			}
			return nil, textfmt.WithHint(fmt.Errorf("drain %s: %w after %s: %s%s", d, errNotDrained, textfmt.Duration(timeout), d.describeProgress(*now, err), view.DescribeClients(*now, idle)), hint)
		}
		d.explainLongWait(p, *now)
		// Print this hint on its own line, because the progress line is redrawn and must fit the
		// terminal.
		if !d.hinted {
			fmt.Fprintf(d.g.Stderr, "Ctrl-C only stops waiting: %s keeps draining until you run `%s`.\n", d, d.commandForAll("release"))
			d.hinted = true
		}
		if clients := view.DescribeClients(*now, idle); clients != "" && time.Since(began) >= nextReport {
			p.End()
			fmt.Fprintf(d.g.Stderr, "%s is not drained yet.%s\n", d, clients)
			nextReport = 4 * time.Since(began)
		}
		p.Say("waiting for %s: %s; giving up in %s", d, d.describeProgress(*now, err), textfmt.Duration(left))
		d.hasWaited = true
		if syncutil.Sleep(ctx, min(time.Second, left)) != nil {
			return nil, textfmt.WithHint(fmt.Errorf("drain %s: %w", d, ctx.Err()), fmt.Sprintf("The drain continues until you run `%s`", d.commandForAll("release")))
		}
		poll()
	}
}

func (d *drainer) describeProgress(now api.Drain, err error) string {
	switch {
	case err != nil:
		return err.Error()
	case len(now.Partitioned) > 0:
		return strings.Join(now.Partitioned, ", ") + " may be partitioned and still send " + now.Traffic()
	case now.InFlight > 0:
		return now.DescribeInFlight() + sessionSuffix(now)
	}
	idle, _ := d.limits(now)
	return fmt.Sprintf("idle for %s of %s%s", textfmt.Duration(time.Duration(now.Idle*float64(time.Second))), textfmt.Duration(idle), sessionSuffix(now))
}
