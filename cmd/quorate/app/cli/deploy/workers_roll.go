package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/deploy/roll"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
)

// roller holds the flags of `workers roll`, and connects the deployment with the admin API, the
// operator's command and the terminal.
type roller struct {
	roll.Options
	g        *cmdutil.Globals
	selector string
	drain    drainer // the settings of each drain
	script   rollScript
	force    bool
	abandon  bool

	hasDrained bool
	readiness  map[string][]byte // the last API response about each updated worker
}

// WorkersRollCommand returns `quorate workers roll`.
func WorkersRollCommand(g *cmdutil.Globals) *cobra.Command {
	r := &roller{g: g, drain: drainer{g: g, hinted: true}, readiness: map[string][]byte{}}
	c := &cobra.Command{
		Use:        "roll --context APPLICATION -- COMMAND [ARG...]",
		SuggestFor: []string{"roll"},
		Short:      "Deploy a new version to one worker after another",
		Long: `For each worker of the application: drain it, hold it while COMMAND runs, wait
until its applications are back and healthy, and release it. The roll continues
only while the updated workers serve their users as well as the others. The last
available worker of an application is never drained.

COMMAND runs without a shell, and gets the variables QUORATE_WORKER,
QUORATE_WORKER_HOST, QUORATE_WORKER_PORT and QUORATE_CONTEXT. It should not
return before the old version has stopped.

At the first failure, the roll stops and the exit code is 1. It prints the
commands to continue, to go back and to give up. If the workers replicate their
sessions, --idle 0s moves the users instead of waiting for them.`,
		Example: `  quorate workers roll --context /shop -- ./deploy.sh shop-2.4.war
  quorate workers roll --context shop.example/ --deadline 4h -- ./deploy.sh
  quorate workers roll --context /shop --resume -- ./deploy.sh`,
		Args: r.validateArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := r.run(cmd.Context(), invocationOf(cmd, args)); err != nil {
				return r.describeError(cmd.Context(), err)
			}
			return nil
		},
	}
	f := c.Flags()
	f.StringVar(&r.selector, "context", "", "the `APPLICATION`, such as /shop or shop.example/")
	f.StringVar(&r.Balancer, "balancer", "", "balancer `NAME`, if several have the application")
	f.StringVar(&r.ToBalancer, "to-balancer", "", "COMMAND moves each worker to the balancer `NAME`")
	f.StringVar(&r.Domain, "domain", "", "only the workers of the domain `NAME`")
	f.StringSliceVar(&r.Options.Workers, "worker", nil, "only the workers with these `NAMES`")
	f.IntVar(&r.Parallel, "parallel", 1, "take up to `N` workers at a time")
	f.IntVar(&r.Keep, "keep", 1, "keep at least `N` workers available")
	f.StringSliceVar(&r.Expendable, "allow-outage", nil, "context `PATHS` of the applications to which --keep does not apply")
	f.BoolVar(&r.OnlyContext, "only-context", false, "drain only the application, because COMMAND does not restart the worker")
	r.drain.addDurationFlags(c, "drain-timeout")
	f.BoolVar(&r.force, "force", false, "continue after --drain-timeout; the remaining sessions fail over")
	f.DurationVar(&r.script.timeout, "command-timeout", 0, "maximum time for each run of COMMAND (default: none)")
	f.DurationVar(&r.Timeout, "timeout", 5*time.Minute, "maximum time to wait for a worker after COMMAND, or after a crash")
	f.DurationVar(&r.Settle, "settle", 15*time.Second, "how long a worker must stay healthy before it is released, and after that")
	f.DurationVar(&r.Observe, "observe", 0, "maximum time to wait for 200 requests after a release (default: 4 times --settle)")
	f.DurationVar(&r.DoubtTimeout, "doubt-timeout", 30*time.Minute, "maximum time to wait while the new version is in doubt")
	f.DurationVar(&r.Deadline, "deadline", 0, "maximum time for the whole roll (default: none)")
	f.BoolVar(&r.Resume, "resume", false, "continue an earlier run that has stopped")
	f.BoolVar(&r.StartOver, "start-over", false, "like --resume, but also run COMMAND for the workers that are already updated")
	f.BoolVar(&r.SkipJudgement, "skip-judgement", false, "continue even if the new version seems to harm its users")
	f.BoolVar(&r.abandon, "abandon", false, "end an earlier run, and release the workers that it has only drained")
	f.BoolVar(&r.drain.dryRun, "dry-run", false, "list the workers without changing anything")
	c.MarkFlagsMutuallyExclusive("domain", "worker")
	c.MarkFlagsMutuallyExclusive("abandon", "resume", "start-over")
	c.MarkFlagsMutuallyExclusive("abandon", "dry-run")
	c.MarkFlagsMutuallyExclusive("to-balancer", "only-context")
	g.AddClientFlags(c)
	return c
}

func (r *roller) validateArgs(cmd *cobra.Command, args []string) error {
	r.Application = appid.Parse(r.selector)
	r.ToBalancer = fsm.Lower(r.ToBalancer)
	if !cmd.Flags().Changed("observe") {
		r.Observe = 4 * r.Settle
	}
	hasCommand := cmd.ArgsLenAtDash() == 0 && len(args) > 0
	switch {
	case r.selector == "" || (!hasCommand && !r.abandon):
		return errors.New("specify --context APPLICATION, and then the command after --")
	case r.Parallel < 1 || r.Keep < 1:
		return errors.New("--parallel and --keep must be at least 1")
	case r.Timeout <= 0 || r.DoubtTimeout <= 0:
		return errors.New("--timeout and --doubt-timeout must be positive")
	case min(r.Settle, r.Observe, r.Deadline, r.script.timeout) < 0:
		return errors.New("--settle, --observe, --deadline and --command-timeout must not be negative")
	case cmd.Flags().Changed("domain") && r.Domain == "",
		cmd.Flags().Changed("worker") && len(r.Options.Workers) == 0:
		return errors.New("--domain and --worker must not be empty")
	case cmd.Flags().Changed("balancer") && r.Balancer == "":
		return errors.New("--balancer must not be empty")
	case cmd.Flags().Changed("to-balancer") && r.ToBalancer == "":
		return errors.New("--to-balancer must not be empty")
	}
	for _, path := range r.Expendable {
		if !strings.HasPrefix(path, "/") {
			return fmt.Errorf("--allow-outage: %q: must be a context path, such as /manager", path)
		}
	}
	return r.drain.checkDurations(cmd, "drain-timeout")
}

// invocationOf returns the flags that the operator has specified, and the script.
func invocationOf(cmd *cobra.Command, script []string) roll.Invocation {
	in := roll.Invocation{ClientFlags: cmdutil.ConnectionOf(cmd).Words(), Script: script}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		words := []string{"--" + f.Name, f.Value.String()}
		switch list, isList := f.Value.(pflag.SliceValue); {
		case isList:
			words[1] = strings.Join(list.GetSlice(), ",")
		case f.NoOptDefVal != "":
			words = []string{strings.TrimSuffix(words[0]+"="+words[1], "=true")}
		}
		if f.Name == "output" {
			in.ClientFlags = append(in.ClientFlags, words...)
		} else if !slices.Contains(roll.DerivedFlags, f.Name) && !slices.Contains(cmdutil.ConnectionFlags, f.Name) {
			in.Flags = append(in.Flags, words...)
		}
	})
	return in
}

func (r *roller) run(ctx context.Context, in roll.Invocation) error {
	id, balancer, err := r.g.ResolveSite(ctx, r.Application, r.Balancer)
	if err != nil {
		return err
	}
	r.Application.Path = id.Path
	if balancer != r.ToBalancer { // otherwise, the workers have yet to join the site
		r.Application, r.Balancer = id, balancer
	}
	d := &roll.Deployment{Options: r.Options, Invocation: in, Cluster: newRollCluster(r), Output: r}
	if r.abandon {
		return r.abandonRun(ctx, d)
	}
	if _, err := exec.LookPath(in.Script[0]); err != nil {
		return exit.Usage(err)
	}
	r.script.command, r.script.output = in.Script, commandOutput(r.g.Stderr)
	d.Script, d.Artifacts = r.script.digests()
	if r.drain.dryRun {
		names, err := d.Preview(ctx)
		if err != nil {
			return err
		}
		raw, _ := json.Marshal(map[string][]string{"workers": names})
		return r.g.PrintResult(append(raw, '\n'), "Dry run. %s would be deployed to %s.", r.title(d), strings.Join(names, ", "))
	}
	began := time.Now()
	result, err := d.Run(ctx)
	if err != nil {
		return err
	}
	r.Printf("Deployed %s to %s in %s.", r.title(d), textfmt.Plural(result.Updated, "worker", "workers"), textfmt.Duration(time.Since(began)))
	if d.ToBalancer != "" {
		r.Printf("The workers are now in the balancer %s.", d.ToBalancer)
	}
	switch {
	case r.SkipJudgement:
		r.Printf("The new version was not judged (--skip-judgement).")
	case result.Requests == nil:
	case result.Requests.Requests == 0:
		r.Printf("The new version has had no requests, so it was not judged by real traffic.")
	default:
		r.Printf("New version: %s.", result.Requests)
	}
	return nil
}

// title names the application in messages.
func (r *roller) title(d *roll.Deployment) string {
	return appid.InBalancer(r.Application.String(), d.Balancer)
}

func (r *roller) abandonRun(ctx context.Context, d *roll.Deployment) error {
	withdrawn, advice, err := d.Abandon(ctx)
	if err != nil {
		return err
	}
	raw, _ := json.Marshal(map[string][]string{"workers": append([]string{}, withdrawn...)})
	message := "The rolling deployment of " + r.title(d) + " is abandoned."
	if withdrawn != nil {
		message += " Still out of service, with a harmful or unknown version: " + strings.Join(withdrawn, ", ") + ".\n" + strings.TrimSpace(advice)
	}
	return r.g.PrintResult(append(raw, '\n'), "%s", message)
}

// describeError adds the name of the command to an error, and the known applications if it names none.
func (r *roller) describeError(ctx context.Context, err error) error {
	if errors.Is(err, roll.ErrNoWorker) {
		if unknown := cmdutil.CheckApplicationExists(r.g.KnownWorkers(ctx), r.Application); unknown != nil {
			err = unknown
		}
	}
	wrapped := fmt.Errorf("workers roll: %w", err)
	if _, isAmbiguous := errors.AsType[roll.SelectorError](err); isAmbiguous {
		return exit.Usage(wrapped)
	}
	return wrapped
}

// Printf implements roll.Output.
func (r *roller) Printf(format string, args ...any) { fmt.Fprintf(r.g.Stderr, format+"\n", args...) }

// Updated implements roll.Output.
func (r *roller) Updated(worker string, took time.Duration, note string) error {
	if note != "" {
		return r.g.PrintResult(r.readiness[worker], "%s is updated after %s, but %s.", worker, textfmt.Duration(took), note)
	}
	return r.g.PrintResult(r.readiness[worker], "%s is back in service after %s.", worker, textfmt.Duration(took))
}
