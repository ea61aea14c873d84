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

// drainer holds the flags and state of the drain command.
type drainer struct {
	holdTarget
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
		Args:              d.validateArgs(1),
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
			if d.client, err = g.newClient(); err != nil {
				return err
			}
			d.worker = strings.Join(args, "") // at most one argument; none means all workers
			return d.run(cmd.Context())
		},
	}
	d.addFlags(g, c)
	d.addPageFlags(c)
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
	d.warnIfLastWorker(ctx, d.g, "")
	if d.noWait {
		return d.printResult(raw, "%s is draining%s, %s in flight.", d, ifConfirmed(now, ": no new sessions"), textfmt.Plural(now.InFlight, "request", "requests"))
	}
	began := time.Now()
	if raw, err = d.waitUntilDrained(ctx, raw, now); err != nil {
		return err
	}
	took := textfmt.Duration(time.Since(began))
	if raw == nil {
		return d.printResult(nil, "%s unregistered after %s and receives no requests.", d, took)
	}
	if d.then == "hold" {
		if raw, _, err = d.send(ctx, d.g, d.client, "hold"); err != nil {
			return err
		}
		return d.printResult(raw, "%s drained after %s and is now held.", d, took)
	}
	return d.printResult(raw, "%s drained after %s: idle for %s, no requests in flight.", d, took, textfmt.Duration(d.idle))
}

// printResult prints the raw API response with -o json, and the formatted message otherwise. The
// response is nil if the worker has unregistered; the drain still applies when the worker registers
// again.
func (d *drainer) printResult(raw []byte, format string, args ...any) error {
	if d.g.output == "json" {
		if raw == nil {
			raw = []byte("null\n")
		}
		_, err := d.g.stdout.Write(raw)
		return err
	}
	_, err := fmt.Fprintf(d.g.stdout, format+"\nTo release: %s\n", append(args, d.releaseCommandLine())...)
	return err
}

// waitUntilDrained polls every second until the worker is drained, and returns the last response.
// It keeps polling after an error, because the drain continues regardless. It returns nil, nil if
// the worker has unregistered.
func (d *drainer) waitUntilDrained(ctx context.Context, raw []byte, now admin.Drain) ([]byte, error) {
	p := textfmt.NewProgress(d.g.stderr)
	defer p.End()
	end := time.Now().Add(d.timeout)
	path := d.apiPath("drain", url.Values{"context": {d.Path}})
	missing := now.Unconfirmed
	var err error
	printed := false
	for {
		var apiErr *apiError
		switch {
		case errors.As(err, &apiErr) && apiErr.code == http.StatusNotFound:
			return nil, nil
		case err == nil && now.Hold == nil:
			return nil, fmt.Errorf("drain %s: released before the drain completed", d)
		case err == nil && now.Over(d.idle):
			return raw, nil
		}
		if err == nil && !slices.Equal(now.Unconfirmed, missing) {
			missing = now.Unconfirmed
			p.End()
			d.warnUnconfirmed(d.g, missing)
		}
		left := time.Until(end)
		if left <= 0 {
			return nil, textfmt.WithHint(fmt.Errorf("drain %s: not drained after %s: %s", d, textfmt.Duration(d.timeout), d.describeProgress(now, err)),
				fmt.Sprintf("The drain continues. Repeat the command to keep waiting, or cancel the drain with `%s`", d.releaseCommandLine()))
		}
		// Print this hint on its own line, because the progress line is redrawn and must fit the
		// terminal.
		if !printed {
			fmt.Fprintf(d.g.stderr, "Ctrl-C only stops waiting: %s keeps draining until you run `%s`.\n", d, d.releaseCommandLine())
			printed = true
		}
		p.Say("waiting for %s: %s, %s left", d, d.describeProgress(now, err), textfmt.Duration(left))
		select {
		case <-ctx.Done():
			return nil, textfmt.WithHint(fmt.Errorf("drain %s: %w", d, ctx.Err()), fmt.Sprintf("The drain continues until you run `%s`", d.releaseCommandLine()))
		case <-time.After(min(time.Second, left)):
		}
		now = admin.Drain{}
		raw, err = d.client.getJSON(ctx, path, &now)
	}
}

func (d *drainer) describeProgress(now admin.Drain, err error) string {
	switch {
	case err != nil:
		return err.Error()
	case now.InFlight > 0:
		return textfmt.Plural(now.InFlight, "request", "requests") + " in flight"
	}
	return fmt.Sprintf("idle for %s of %s", textfmt.Duration(time.Duration(now.Idle*float64(time.Second))), textfmt.Duration(d.idle))
}

// workerStopAdvice returns a sentence on whether a draining or held worker can be stopped now.
func workerStopAdvice(now admin.Drain) string {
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
