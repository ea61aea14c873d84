package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/spf13/cobra"
)

// drainer has the flags of the command drain.
type drainer struct {
	intent
	idle, timeout time.Duration
	then          string
	noWait        bool
	g             *globals
	client        *apiClient
}

func drainCommand(g *globals) *cobra.Command {
	d := &drainer{g: g}
	c := &cobra.Command{
		Use:     "drain [WORKER]",
		Short:   "Stop new sessions on a worker and wait until it is idle",
		GroupID: groupChange,
		Long: `Existing sessions keep using the worker. It is drained when no request is in
flight and no replica has sent it one for --idle. After --timeout the command
exits with 1. The drain stays in effect until "quorate release", even if the
worker restarts.

Warning: sessions that pause for longer than --idle are lost when you stop the
worker, unless the application replicates them. To keep every session, set
--idle to the session timeout (30m by default in Tomcat) and raise --timeout.`,
		Example: `  quorate drain app-3 --reason "kernel update"
  quorate drain app-3 --idle 30m --timeout 8h --then hold
  quorate drain app-3 --context /shop --no-wait
  quorate drain --context /shop --then hold --page sorry.html`,
		Args:              d.args(1),
		ValidArgsFunction: g.completeWorkers,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if d.then != "" && d.then != "hold" {
				return usageError{fmt.Errorf("--then: %q: must be hold", d.then)}
			}
			if d.then != "" && d.noWait {
				return usageError{errors.New("--then cannot be used with --no-wait; use `quorate hold` instead")}
			}
			if d.idle < 0 || d.timeout <= 0 {
				return usageError{errors.New("--idle must not be negative, and --timeout must be positive")}
			}
			if d.client, err = g.client(); err != nil {
				return err
			}
			d.worker = strings.Join(args, "") // one, or none: all workers
			return d.run(cmd.Context())
		},
	}
	d.flags(g, c)
	d.pages(c)
	c.Flags().DurationVar(&d.idle, "idle", admin.DrainedAfter, "time without requests after which the worker is considered drained")
	c.Flags().DurationVar(&d.timeout, "timeout", 30*time.Minute, "maximum time to wait")
	c.Flags().StringVar(&d.then, "then", "", "once drained, `hold` the worker or application")
	c.Flags().BoolVar(&d.noWait, "no-wait", false, "start the drain and return immediately")
	c.RegisterFlagCompletionFunc("then", cobra.FixedCompletions([]string{"hold"}, cobra.ShellCompDirectiveNoFileComp))
	return c
}

func (d *drainer) run(ctx context.Context) error {
	raw, now, err := d.send(ctx, d.g, d.client, "drain")
	if err != nil {
		return err
	}
	d.warnOfLast(ctx, d.g, "")
	if d.noWait {
		return d.done(raw, "%s is draining%s, %s in flight.", d, ifSure(now, ": no new sessions"), textfmt.Plural(now.InFlight, "request", "requests"))
	}
	began := time.Now()
	if raw, err = d.wait(ctx, raw, now); err != nil {
		return err
	}
	took := textfmt.Duration(time.Since(began))
	if raw == nil {
		return d.done(nil, "%s unregistered after %s and receives no requests.", d, took)
	}
	if d.then == "hold" {
		if raw, _, err = d.send(ctx, d.g, d.client, "hold"); err != nil {
			return err
		}
		return d.done(raw, "%s drained after %s and is now held.", d, took)
	}
	return d.done(raw, "%s drained after %s: idle for %s, no requests in flight.", d, took, textfmt.Duration(d.idle))
}

// done prints the answer of the API, or a sentence. raw is nil if the worker is not registered any more. It
// still drains when it is back.
func (d *drainer) done(raw []byte, format string, args ...any) error {
	if d.g.output == "json" {
		if raw == nil {
			raw = []byte("null\n")
		}
		_, err := d.g.stdout.Write(raw)
		return err
	}
	_, err := fmt.Fprintf(d.g.stdout, format+"\nTo release: %s\n", append(args, d.release())...)
	return err
}

// wait asks every second until the worker is drained. If the replica does not answer, wait
// asks again, because the worker drains all the same. The result is nil if the worker has left
// by itself.
func (d *drainer) wait(ctx context.Context, raw []byte, now admin.Drain) ([]byte, error) {
	p := textfmt.NewProgress(d.g.stderr)
	defer p.End()
	end := time.Now().Add(d.timeout)
	path := d.address("drain", url.Values{"context": {d.Path}})
	missing := now.Unconfirmed
	var err error
	told := false
	for {
		var no *refusal
		switch {
		case errors.As(err, &no) && no.code == http.StatusNotFound:
			return nil, nil
		case err == nil && now.Hold == nil:
			return nil, fmt.Errorf("drain %s: released before the drain completed", d)
		case err == nil && now.Over(d.idle):
			return raw, nil
		}
		if err == nil && !slices.Equal(now.Unconfirmed, missing) {
			missing = now.Unconfirmed
			p.End()
			d.warn(d.g, missing)
		}
		left := time.Until(end)
		if left <= 0 {
			return nil, textfmt.WithHint(fmt.Errorf("drain %s: not drained after %s: %s", d, textfmt.Duration(d.timeout), d.waitsFor(now, err)),
				fmt.Sprintf("The drain continues. Repeat the command to keep waiting, or cancel the drain with `%s`", d.release()))
		}
		if !told { // a line of its own: one that is written again and again must not be wider than the terminal
			fmt.Fprintf(d.g.stderr, "Ctrl-C only stops waiting: %s keeps draining until you run `%s`.\n", d, d.release())
			told = true
		}
		p.Say("waiting for %s: %s, %s left", d, d.waitsFor(now, err), textfmt.Duration(left))
		select {
		case <-ctx.Done():
			return nil, textfmt.WithHint(fmt.Errorf("drain %s: %w", d, ctx.Err()), fmt.Sprintf("The drain continues until you run `%s`", d.release()))
		case <-time.After(min(time.Second, left)):
		}
		now = admin.Drain{}
		raw, err = d.client.getJSON(ctx, path, &now)
	}
}

func (d *drainer) waitsFor(now admin.Drain, err error) string {
	switch {
	case err != nil:
		return err.Error()
	case now.InFlight > 0:
		return textfmt.Plural(now.InFlight, "request", "requests") + " in flight"
	}
	return fmt.Sprintf("idle for %s of %s", textfmt.Duration(time.Duration(now.Idle*float64(time.Second))), textfmt.Duration(d.idle))
}

// mayStop says whether a worker that operators drain or hold can be stopped now.
func mayStop(now admin.Drain) string {
	idle := time.Duration(now.Idle * float64(time.Second))
	switch {
	case len(now.Unconfirmed) > 0:
		return "Do not stop the worker yet: " + strings.Join(now.Unconfirmed, ", ") + " may still send requests to it."
	case now.InFlight > 0:
		return "Do not stop the worker yet: " + textfmt.Plural(now.InFlight, "request", "requests") + " in flight."
	case now.Hold.Mode == "hold":
		return "No requests are in flight: the worker can be stopped now."
	case now.Over(admin.DrainedAfter):
		return "Drained: the worker can be stopped now. Idle for " + textfmt.Duration(idle) + "."
	}
	return fmt.Sprintf("Idle for %s. After %s the worker is considered drained and can be stopped.", textfmt.Duration(idle), textfmt.Duration(admin.DrainedAfter))
}
