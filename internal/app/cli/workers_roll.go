package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/endpoint"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/spf13/cobra"
)

// A roll is a rolling deployment.
type roll struct {
	g           *globals
	drain       drainer       // the settings of each drain
	ready       readinessWait // its path is the application's
	application appid.ID
	workers     []string
	parallel    int
	onlyContext bool
	resume      bool
	force       bool
	command     []string
	id          int // distinguishes this run from one that resumes it
}

func workersRollCommand(g *globals) *cobra.Command {
	r := &roll{g: g, id: rand.IntN(1_000_000), drain: drainer{g: g, hinted: true}, ready: readinessWait{g: g, ifReleased: true}}
	c := &cobra.Command{
		Use:   "roll --context APPLICATION -- COMMAND [ARG...]",
		Short: "Deploy a new version to one worker after another",
		Long: `For each worker of the application: drain it, run COMMAND, wait until the
application is back and healthy, and release the worker. The last available
worker of an application is never drained.

COMMAND runs without a shell, and gets the variables QUORATE_WORKER,
QUORATE_WORKER_HOST, QUORATE_WORKER_PORT and QUORATE_CONTEXT. It should not
return before the old version has stopped.

At the first failure, the worker stays drained and the exit code is 1. To
continue after a failure or an interruption, repeat the command with --resume.`,
		Example: `  quorate workers roll --context /shop -- ./deploy.sh shop-2.4.war
  quorate workers roll --context shop.example/ --parallel 2 -- ./deploy.sh
  quorate workers roll --context /shop --resume -- ./deploy.sh`,
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case r.ready.path == "" || cmd.ArgsLenAtDash() != 0 || len(args) == 0:
				return errors.New("specify --context APPLICATION, and then the command after --")
			case r.parallel < 1 || r.drain.Keep < 1:
				return errors.New("--parallel and --keep must be at least 1")
			case r.ready.timeout <= 0 || r.ready.settle < 0:
				return errors.New("--timeout must be positive, and --settle must not be negative")
			case cmd.Flags().Changed("domain") && r.drain.domain == "" || cmd.Flags().Changed("worker") && len(r.workers) == 0:
				return errors.New("--domain and --worker must not be empty")
			}
			return r.drain.checkDurations(cmd, "drain-timeout")
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := exec.LookPath(args[0]); err != nil {
				return usageError{fmt.Errorf("workers roll: %w", err)}
			}
			r.command, r.application = args, appid.Parse(r.ready.path)
			r.ready.path = string(r.application.Path)
			return r.run(cmd.Context())
		},
	}
	f := c.Flags()
	f.StringVar(&r.ready.path, "context", "", "the `APPLICATION`, such as /shop or shop.example/")
	f.StringVar(&r.drain.domain, "domain", "", "only the workers of the domain `NAME`")
	f.StringSliceVar(&r.workers, "worker", nil, "only the workers with these `NAMES`")
	f.IntVar(&r.parallel, "parallel", 1, "take up to `N` workers at a time")
	f.IntVar(&r.drain.Keep, "keep", 1, "keep at least `N` workers available")
	f.BoolVar(&r.onlyContext, "only-context", false, "drain only the application, because COMMAND does not restart the worker")
	r.drain.addDurationFlags(c, "drain-timeout")
	f.BoolVar(&r.force, "force", false, "continue after --drain-timeout; the remaining sessions fail over")
	f.DurationVar(&r.ready.timeout, "timeout", 5*time.Minute, "maximum time to wait for a worker after COMMAND")
	f.DurationVar(&r.ready.settle, "settle", 15*time.Second, "how long a worker must stay healthy before it is released")
	f.BoolVar(&r.resume, "resume", false, "continue with the workers that an earlier run has left drained")
	f.BoolVar(&r.drain.dryRun, "dry-run", false, "list the workers without changing anything")
	c.MarkFlagsMutuallyExclusive("domain", "worker")
	g.addClientFlags(c)
	return c
}

func (r *roll) run(ctx context.Context) error {
	queue, err := r.plan(ctx)
	if err != nil {
		return fmt.Errorf("workers roll: %w", err)
	}
	if r.drain.dryRun {
		if err := r.previewQueue(ctx, queue); err != nil {
			return fmt.Errorf("workers roll: %w", err)
		}
		raw, _ := json.Marshal(map[string][]string{"workers": namesOf(queue)})
		return r.g.printResult(append(raw, '\n'), "Dry run. %s would be deployed to %s.", r.application, strings.Join(namesOf(queue), ", "))
	}
	began, done := time.Now(), 0
	for done < len(queue) {
		batch, err := r.drainBatch(ctx, queue[done:], done == 0)
		if err == nil {
			r.printProgress("[%d/%d] %s: draining", done+1, len(queue), strings.Join(namesOf(batch), ", "))
			err = r.deployBatch(ctx, batch)
		}
		if errors.Is(err, errDisturbed) {
			return textfmt.WithHint(fmt.Errorf("workers roll: %w", err), "Run `quorate status` to see the drains and holds")
		} else if err != nil {
			return textfmt.WithHint(fmt.Errorf("workers roll: %w", err), r.adviceAfterFailure(queue))
		}
		done += len(batch)
	}
	r.printProgress("Deployed %s to %s in %s.", r.application, textfmt.Plural(done, "worker", "workers"), textfmt.Duration(time.Since(began)))
	return nil
}

// previewQueue sends the dry run of each worker's next change, without printing its effect. This
// checks --keep, and that a quorum confirms the state of the replica.
func (r *roll) previewQueue(ctx context.Context, queue []*rollWorker) error {
	for _, w := range queue {
		d, op := r.drainerOf(w), drainIntent
		d.dryRun = false
		if w.drained {
			d.Keep, op = 0, releaseIntent
		}
		if err := d.preview(ctx, r.g, op); err != nil {
			return err
		}
	}
	return nil
}

// printProgress prints a line of progress.
func (r *roll) printProgress(format string, args ...any) {
	fmt.Fprintf(r.g.stderr, format+"\n", args...)
}

// drainerOf returns the drainer for a worker.
func (r *roll) drainerOf(w *rollWorker) *drainer {
	d := r.drain
	if d.worker = w.name; r.onlyContext {
		d.Path, d.Alias = r.ready.path, w.alias
	}
	return &d
}

// rollPatience is how long a change is retried, for example during an election.
const rollPatience = time.Minute

// send sends a drain or release. It retries after transient errors and, if patient is set, after a refusal.
// If the change has failed but an attempt may have applied it, the error is an uncertainChangeError.
func (r *roll) send(ctx context.Context, d *drainer, op *intent, patient bool) (raw []byte, now admin.Drain, err error) {
	began, uncertain := time.Now(), false
	for attempt := 1; ; attempt++ {
		raw, now, err = d.send(ctx, r.g, op)
		if err == nil {
			return raw, now, nil
		}
		uncertain = uncertain || isTransient(err) && endpoint.CodeOf(err) != endpoint.NoQuorum
		mayPass := isTransient(err) || patient && statusCodeOf(err) == http.StatusConflict
		if !mayPass || time.Since(began) > rollPatience {
			break
		}
		if attempt == 1 && isTransient(err) {
			r.printProgress("%s: %v; retrying for up to %s", d.worker, err, textfmt.Duration(rollPatience))
		}
		if syncutil.Sleep(ctx, time.Second) != nil {
			break
		}
	}
	if uncertain {
		err = uncertainChangeError{err}
	}
	return nil, now, err
}

// An uncertainChangeError is the error of a change that an attempt may nevertheless have applied.
type uncertainChangeError struct{ error }

func (e uncertainChangeError) Unwrap() error { return e.error }

// checkUndisturbed returns an error if an operator or another run has drained, held or released the worker.
// This run must neither deploy to it nor release it.
func (r *roll) checkUndisturbed(ctx context.Context, w *rollWorker) error {
	now, _, err := r.drainerOf(w).progress(ctx, r.g)
	if err != nil {
		return nil // the following request reports a lasting error
	}
	if h := now.Hold; h == nil && !w.drained || h != nil && w.drained && h.Mode == "drain" && h.Reason == w.marker {
		return nil
	}
	return errDisturbed
}

var errDisturbed = errors.New("another command has changed its drain or hold")

// drainBatch drains the first workers of the queue, as many as --parallel and --keep allow, and returns them.
func (r *roll) drainBatch(ctx context.Context, queue []*rollWorker, isFirst bool) (batch []*rollWorker, err error) {
	drain := func(w *rollWorker, rest []*rollWorker, patient bool) (err error) {
		d := r.drainerOf(w)
		d.Reason = r.marker(w, rest)
		if err := r.checkUndisturbed(ctx, w); err != nil {
			return err
		}
		wasDrained := w.drained
		w.raw, w.status, err = r.send(ctx, d, drainIntent, patient)
		_, uncertain := errors.AsType[uncertainChangeError](err)
		w.began, w.drained = time.Now(), wasDrained || err == nil || uncertain
		if err == nil {
			w.marker = d.Reason
		}
		if wasDrained && statusCodeOf(err) == http.StatusNotFound {
			return nil // the worker has not come back since the earlier run
		}
		return err
	}
	for i, w := range queue[:min(len(queue), r.parallel)] {
		// The other replicas can take a moment to report that the previous worker is back.
		err := drain(w, queue[i+1:], i == 0 && !isFirst)
		if i > 0 && statusCodeOf(err) == http.StatusConflict {
			break
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", w.name, err)
		}
		batch = queue[:i+1]
	}
	for _, w := range batch[:len(batch)-1] { // their markers still name a worker of the batch
		if err := drain(w, queue[len(batch):], false); err != nil {
			return nil, fmt.Errorf("%s: %w", w.name, err)
		}
	}
	if isFirst && batch[0].raw != nil {
		r.drain.printSessionWarning(batch[0].status)
	}
	return batch, nil
}

// deployBatch takes drained workers through the remaining steps. A failure of one does not stop the others.
func (r *roll) deployBatch(ctx context.Context, batch []*rollWorker) error {
	for _, w := range batch {
		if w.raw == nil {
			continue
		}
		if _, err := r.drainerOf(w).waitUntilDrained(ctx, w.began, w.raw, &w.status); r.force && errors.Is(err, errNotDrained) {
			r.printProgress("%v", err)
		} else if err != nil {
			return err
		}
		if err := r.checkUndisturbed(ctx, w); err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
	}
	r.printProgress("%s: running %s", strings.Join(namesOf(batch), ", "), textfmt.Command(r.command...))
	failures, output := make([]error, len(batch)), r.commandOutput()
	var running sync.WaitGroup
	for i, w := range batch {
		running.Go(func() { failures[i] = r.runCommand(ctx, w, output) })
	}
	running.Wait()
	started := map[string]*rollWorker{}
	for i, w := range batch {
		if failures[i] == nil {
			started[w.name] = w
		}
	}
	err := r.ready.run(ctx, slices.SortedFunc(maps.Keys(started), textfmt.Natural), func(name string, raw []byte) error {
		w := started[name]
		d := r.drainerOf(w)
		d.Keep, d.WorkerOnly = 0, true
		err := r.checkUndisturbed(ctx, w)
		if err == nil {
			_, _, err = r.send(ctx, d, releaseIntent, false)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		w.drained, w.done = false, true
		return r.g.printResult(raw, "%s is back in service after %s.", name, textfmt.Duration(time.Since(w.began)))
	})
	return errors.Join(append(failures, err)...)
}

// commandOutput returns the writer for the output of the commands, which is standard error.
func (r *roll) commandOutput() io.Writer {
	if f, ok := textfmt.File(r.g.stderr); ok {
		return f
	}
	return &lockedWriter{w: r.g.stderr}
}

type lockedWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (l *lockedWriter) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(b)
}

func (r *roll) runCommand(ctx context.Context, w *rollWorker, output io.Writer) error {
	c := exec.CommandContext(ctx, r.command[0], r.command[1:]...)
	c.Env = append(os.Environ(), "QUORATE_WORKER="+w.name, "QUORATE_WORKER_HOST="+w.host, "QUORATE_WORKER_PORT="+strconv.Itoa(w.port), "QUORATE_CONTEXT="+r.ready.path)
	c.Stdout, c.Stderr = output, output
	c.Cancel, c.WaitDelay = func() error { return c.Process.Signal(os.Interrupt) }, 10*time.Second
	// ErrWaitDelay means that a server which the command has started still has the output open.
	if err := c.Run(); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return fmt.Errorf("%s: %s: %w", w.name, r.command[0], cmp.Or(ctx.Err(), err))
	}
	return nil
}

// adviceAfterFailure describes the state of the workers, and how to continue.
func (r *roll) adviceAfterFailure(queue []*rollWorker) (advice string) {
	var done, drained, left []string
	for _, w := range queue {
		switch {
		case w.done:
			done = append(done, w.name)
		case w.drained:
			drained = append(drained, w.name)
		default:
			left = append(left, w.name)
		}
	}
	if done != nil {
		advice = "Already deployed: " + textfmt.Some(done, 10) + ".\n"
	}
	switch {
	case drained != nil:
		return advice + "Still drained: " + strings.Join(drained, ", ") + ". To continue, repeat the command with --resume"
	case done != nil:
		return advice + "To continue, repeat the command with --worker " + textfmt.Word(strings.Join(left, ","))
	case !r.onlyContext:
		return "Nothing was changed. If the command does not restart the workers, --only-context leaves their other applications in service"
	}
	return "Nothing was changed"
}
